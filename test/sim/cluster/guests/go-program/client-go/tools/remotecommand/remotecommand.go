// Package remotecommand has the names and layouts of client-go that drydock relies on.
package remotecommand

import (
	"context"
	"errors"
	"io"
	"net/url"
)

type StreamOptions struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Tty            bool
	Sizes          any
}

type Executor interface {
	StreamWithContext(context.Context, StreamOptions) error
}

type spdyStreamExecutor struct {
	_, _   any
	method string
	url    *url.URL
}

type wsStreamExecutor struct {
	_, _        any
	method, url string
}

type errorDecoderV4 struct{}

func Executors(target *url.URL) []Executor {
	return []Executor{&spdyStreamExecutor{method: "POST", url: target}, &wsStreamExecutor{method: "GET", url: target.String()}}
}

func (*spdyStreamExecutor) StreamWithContext(context.Context, StreamOptions) error {
	return new(errorDecoderV4).decode(nil)
}

func (*wsStreamExecutor) StreamWithContext(context.Context, StreamOptions) error { return nil }

//go:noinline
func (*errorDecoderV4) decode(status []byte) error { return errors.New("decoded " + string(status)) }

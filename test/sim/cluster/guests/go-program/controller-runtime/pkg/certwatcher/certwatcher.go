// Package certwatcher has the signatures of controller-runtime's package. Like it, it fails on js/wasm.
package certwatcher

import (
	"context"
	"errors"
)

type CertWatcher struct{}

//go:noinline
func New(certPath, keyPath string) (*CertWatcher, error) {
	return nil, errors.New("cannot watch " + certPath + " and " + keyPath)
}

//go:noinline
func (*CertWatcher) Start(context.Context) error {
	return errors.New("cannot watch")
}

// This file is added to the main package. It passes requests to the program's own http.Server, on connections in
// memory that bypass the listener and so its TLS. The host's side is sim/cluster/guests/go/go-servers.ts.

package main

import (
	drydockBuffers "bufio"
	drydockIO "io"
	drydockNet "net"
	drydockHTTP "net/http"
	drydockStrings "strings"
	drydockJS "syscall/js"
	drydockUnsafe "unsafe"
)

// The host copies the arguments of each call of http.Server.Serve here, and then calls drydockServed.
var drydockServeCalls [16]struct {
	server   *drydockHTTP.Server
	listener drydockNet.Listener
}

var drydockServers = map[int]*drydockHTTP.Server{}

// A drydockListener returns one connection, and is then closed.
type drydockListener struct {
	conn drydockNet.Conn
	port int
}

func (l *drydockListener) Addr() drydockNet.Addr { return &drydockNet.TCPAddr{Port: l.port} }
func (l *drydockListener) Close() error          { return nil }
func (l *drydockListener) Accept() (drydockNet.Conn, error) {
	conn := l.conn
	if l.conn = nil; conn == nil {
		return nil, drydockNet.ErrClosed
	}
	return drydockConn{conn}, nil
}

type drydockConn struct{ drydockNet.Conn }

// Handlers expect an IP address and a port.
func (drydockConn) RemoteAddr() drydockNet.Addr {
	return &drydockNet.TCPAddr{IP: drydockNet.IPv4(192, 0, 2, 1), Port: 49152}
}

//go:linkname drydockCloseSocket net.(*TCPListener).close
func drydockCloseSocket(*drydockNet.TCPListener) error

// TCPListener.Close is redirected to this function (sim/cluster/guests/go/hooks.ts).
func drydockCloseListener(l *drydockNet.TCPListener) error {
	if l == nil {
		return drydockNet.ErrClosed
	}
	err := drydockCloseSocket(l)
	if address, ok := l.Addr().(*drydockNet.TCPAddr); ok && err == nil {
		drydockJS.Global().Call("drydockClosed", address.Port)
	}
	return err
}

func drydockServed(args []drydockJS.Value) {
	call := drydockServeCalls[args[0].Int()]
	if address, ok := call.listener.Addr().(*drydockNet.TCPAddr); ok {
		drydockServers[address.Port] = call.server
		args[1].Invoke(address.Port)
	}
}

// The argument is an `Exchange`.
func drydockExchange(args []drydockJS.Value) {
	exchange, port := args[0], args[0].Get("port").Int()
	client, server := drydockNet.Pipe()
	abort := drydockFunc(func([]drydockJS.Value) { client.Close() })
	exchange.Set("abort", abort)
	defer abort.Release()
	defer client.Close()
	go func() {
		listener := &drydockListener{server, port}
		if drydockServers[port].Serve(listener); listener.conn != nil {
			server.Close()
		}
	}()
	request := make([]byte, exchange.Get("request").Length())
	drydockJS.CopyBytesToGo(request, exchange.Get("request"))
	go client.Write(request)
	reader, sent := drydockBuffers.NewReader(client), &drydockHTTP.Request{Method: exchange.Get("method").String()}
	response, err := drydockHTTP.ReadResponse(reader, sent)
	for err == nil && response.StatusCode < 200 {
		response, err = drydockHTTP.ReadResponse(reader, sent)
	}
	var body []byte
	if err == nil {
		body, err = drydockIO.ReadAll(response.Body)
	}
	exchange.Delete("abort")
	if err != nil {
		exchange.Call("reset")
		return
	}
	headers, bytes := map[string]interface{}{}, drydockJS.Global().Get("Uint8Array").New(len(body))
	for name, values := range response.Header {
		headers[drydockStrings.ToLower(name)] = drydockStrings.Join(values, ", ")
	}
	drydockJS.CopyBytesToJS(bytes, body)
	exchange.Call("respond", response.StatusCode, headers, bytes)
}

func drydockFunc(run func([]drydockJS.Value)) drydockJS.Func {
	return drydockJS.FuncOf(func(_ drydockJS.Value, args []drydockJS.Value) interface{} {
		go run(args)
		return nil
	})
}

func init() {
	drydockRedirected = append(drydockRedirected, drydockCloseListener)
	var own drydockNet.Listener = &drydockListener{}
	drydockJS.Global().Call("drydockRegisterServers", drydockFunc(drydockServed), drydockFunc(drydockExchange),
		uintptr(drydockUnsafe.Pointer(&drydockServeCalls)), *(*uintptr)(drydockUnsafe.Pointer(&own)))
}

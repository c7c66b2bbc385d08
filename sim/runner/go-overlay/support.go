// An overlay adds this file to the main package. It registers `Support` (sim/cluster/guests/go/go-process.ts).

package main

import (
	drydockContext "context"
	drydockHTTP "net/http"
	drydockOS "os"
	_ "os/signal"
	drydockSyscall "syscall"
	drydockJS "syscall/js"
	drydockUnsafe "unsafe"
)

//go:linkname drydockDeliver os/signal.process
func drydockDeliver(drydockOS.Signal)

func init() {
	var t drydockHTTP.Transport
	terminate := drydockJS.FuncOf(func(drydockJS.Value, []drydockJS.Value) interface{} {
		drydockDeliver(drydockSyscall.SIGTERM)
		return nil
	})
	followContext := drydockJS.FuncOf(func(_ drydockJS.Value, args []drydockJS.Value) interface{} {
		request := (*drydockHTTP.Request)(drydockUnsafe.Pointer(uintptr(args[0].Int())))
		if request.URL.String() == args[1].String() {
			drydockContext.AfterFunc(request.Context(), func() { args[2].Invoke() })
		}
		return nil
	})
	drydockJS.Global().Call("drydockRegister", terminate, followContext,
		drydockUnsafe.Offsetof(t.Dial), drydockUnsafe.Offsetof(t.DialContext),
		drydockUnsafe.Offsetof(t.DialTLS), drydockUnsafe.Offsetof(t.DialTLSContext))
}

// A guest that needs no download. Its first argument selects what it does.
package main

import (
	"bufio"
	"context"
	cryptorand "crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"math/rand"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"strings"
	"syscall"
	"time"

	"k8s.io/client-go/tools/remotecommand"
	"sigs.k8s.io/controller-runtime/pkg/certwatcher"
)

const account = "/var/run/secrets/kubernetes.io/serviceaccount"

var configMaps = "https://" + os.Getenv("KUBERNETES_SERVICE_HOST") + ":443/api/v1/namespaces/default/configmaps"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func work(client *http.Client) {
	must(net.Listen("tcp", "localhost:8081"))
	_, err := os.ReadFile(account + "/missing")
	fmt.Println("files:", string(must(os.ReadFile(account+"/namespace"))), len(must(os.ReadDir(account))), os.IsNotExist(err))
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	started := time.Now()
	watch := must(client.Do(must(http.NewRequestWithContext(ctx, "GET", configMaps+"?watch=true", nil))))
	body := fmt.Sprintf(`{"metadata": {"name": "random-%d"}}`, rand.Int31())
	fmt.Println("created:", must(client.Post(configMaps, "application/json", strings.NewReader(body))).Status)
	lines := bufio.NewScanner(watch.Body)
	for lines.Scan() {
		if strings.Contains(lines.Text(), "random-") {
			fmt.Println("watched:", body)
		}
	}
	fmt.Println("timed out:", started.Year(), time.Since(started).Round(time.Second), lines.Err() != nil)
}

// serveWebhook denies every AdmissionReview, and makes the one read that shows that a controller has started.
func serveWebhook() {
	fmt.Println("watching:", must(certwatcher.New("tls.crt", "tls.key")).Start(context.Background()))
	must(http.Get(configMaps))
	// Like a controller that issues its own certificate, it listens late.
	time.Sleep(4 * time.Second)
	go http.Serve(must(net.Listen("tcp", ":8081")), http.NotFoundHandler())
	go http.Serve(must(net.Listen("tcp", ":9443")), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review struct{ Request struct{ UID, Name string } }
		json.NewDecoder(r.Body).Decode(&review)
		time.Sleep(time.Millisecond)
		fmt.Fprintf(w, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"uid": %q, "status": {"message": "%s at %s"}}}`,
			review.Request.UID, review.Request.Name, r.URL.Path)
	}))
}

// serveWeb passes on the status of the Service db until it is `brokenAfter` old. Its path `broken` then fails.
func serveWeb(broken string) {
	const brokenAfter = 3 * time.Second
	start := time.Now()
	server := &http.Server{Addr: os.Getenv("ADDRESS"), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Println("served:", r.URL, r.Header.Get("X-Own"))
		switch {
		case r.URL.Path == broken && time.Since(start) > brokenAfter:
			if os.Getenv("PANIC") != "" {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(500)
		case r.URL.Path == "/":
			time.Sleep(300 * time.Millisecond)
			response, err := http.Get("http://db/")
			if err != nil {
				w.WriteHeader(502)
				return
			}
			w.WriteHeader(response.StatusCode)
		}
	})}
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	go server.ListenAndServe()
	if broken == "close" {
		time.AfterFunc(brokenAfter, func() { server.Close() })
	}
	<-stop.Done()
	fmt.Println("closed:", server.Shutdown(context.Background()))
	os.Exit(0)
}

// report prints the error of a call.
func report(results ...any) {
	fmt.Println("result:", results[len(results)-1])
}

func useTemporaryFiles() {
	fmt.Println("found:", len(must(os.ReadDir(os.TempDir()))))
	must(0, os.MkdirAll("/tmp/server/certs", 0o700))
	file := must(os.CreateTemp("", "key"))
	must(file.WriteString("abc"))
	must(file.WriteAt([]byte("X"), 1))
	must(0, os.Rename(file.Name(), "/tmp/server/certs/key"))
	must(0, os.Rename("/tmp/server", "/tmp/moved"))
	must(0, os.Chdir("/tmp/moved/certs"))
	must(must(os.OpenFile("key", os.O_APPEND|os.O_WRONLY, 0)).WriteString("d"))
	fmt.Println("read:", string(must(os.ReadFile("key"))), must(file.Stat()).Mode(), os.IsExist(os.Mkdir("key", 0)), os.Remove("/tmp/moved") != nil)
	must(os.MkdirTemp("", "kept"))
	fmt.Println("removed:", os.RemoveAll("/tmp/moved"), len(must(os.ReadDir("/tmp"))))
}

func main() {
	switch os.Args[1] {
	case "work":
		work(http.DefaultClient)
	case "dialer":
		work(&http.Client{Transport: &http.Transport{DialContext: (&net.Dialer{}).DialContext}})
	case "signal":
		ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		<-ctx.Done()
		os.Exit(7)
	case "get":
		report(http.Get("http://example.invalid/a"))
	case "no-host":
		report(http.Get("http:///a"))
	case "no-scheme":
		report(http.Get("/a"))
	case "no-port":
		report(net.Dial("tcp", "db"))
	case "fill":
		report(must(os.Create("/tmp/large")).Truncate(1 << 30))
	case "tmp":
		useTemporaryFiles()
	case "dial":
		report(net.Dial("tcp", "example.invalid:5432"))
	case "refused":
		for _, address := range []string{os.Getenv("KUBERNETES_SERVICE_HOST") + ":443", "db.default.svc:5432"} {
			_, err := net.Dial("tcp", address)
			fmt.Println("dialed:", err)
		}
	case "scripted":
		time.Sleep(6 * time.Second)
		target := strings.Replace(configMaps, "configmaps", "pods/db-0/exec?stdout=true&command=dbctl&command=role", 1)
		for _, executor := range remotecommand.Executors(must(url.Parse(target))) {
			var output strings.Builder
			err := executor.StreamWithContext(context.Background(), remotecommand.StreamOptions{Stdout: &output})
			fmt.Println("ran:", output.String(), err)
		}
		fmt.Println("posted:", must(http.Post("http://db/promote", "", nil)).Status)
	case "web":
		serveWeb(os.Args[2])
	case "webhook":
		serveWebhook()
	case "lookup":
		report(net.LookupHost("example.invalid"))
	case "resolve":
		_, err := net.LookupHost("db.default.svc.cluster.local")
		fmt.Println("resolved:", err)
		_, err = net.LookupIP("db.default.svc")
		fmt.Println("resolved:", err)
	case "key":
		key := must(rsa.GenerateKey(cryptorand.Reader, 1024))
		fmt.Println("generated:", key.Validate(), key.Primes[0].ProbablyPrime(1), key.Primes[1].ProbablyPrime(1))
	case "read":
		report(os.ReadFile("/opt/example/settings"))
	case "write":
		report(os.WriteFile("/opt/example/state", nil, 0o600))
	case "datagram":
		report(must(net.ListenPacket("udp", "127.0.0.1:0")).WriteTo(nil, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 21500}))
	case "chdir":
		report(os.Chdir("/opt"))
	case "startup":
		user.Current()
		os.ReadFile(".env")
		os.WriteFile(os.DevNull, []byte("discarded: yes\n"), 0o600)
		os.WriteFile("/dev/termination-log", []byte("written: yes\n"), 0o600)
		os.ReadFile("/etc/group")
	case "exec":
		report(exec.Command("example-tool").Run())
	case "panic":
		var counts map[string]int
		counts["a"]++
	case "grow":
		for kept := [][]byte{}; ; {
			kept = append(kept, make([]byte, 1<<20))
		}
	case "spin":
		for {
		}
	}
	time.Sleep(time.Hour)
}

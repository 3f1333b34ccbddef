// The forwarder offers the node SDK server's ports on localhost, and keeps a game's health and watch streams open while that
// server restarts. It knows paths and message boundaries, and decodes no message.
//
//	forwarder HOST PORT...
//
// It is a program of its own because net/http would double the size of the runner, which is copied into Pods.
package main

import (
	"context"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
)

// The node SDK server's own limits.
const (
	maxHeaderBytes       = 16 << 10
	maxConcurrentStreams = 100
)

func main() {
	// The default lets the heap grow to 4 MB before the first collection.
	debug.SetGCPercent(25)
	// Returns the memory of large messages before the container reaches its limit, which can be 16 MiB.
	debug.SetMemoryLimit(10 << 20)
	runtime.GOMAXPROCS(1)
	log.SetFlags(0)
	log.SetPrefix("stadion-forwarder: ")
	if len(os.Args) < 3 {
		log.Fatal("usage: forwarder HOST PORT...")
	}
	running, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	var shared forwarder
	for _, number := range os.Args[2:] {
		p := &port{forwarder: &shared, address: net.JoinHostPort(os.Args[1], number)}
		for _, host := range []string{"127.0.0.1", "::1"} {
			listener, err := listen(net.JoinHostPort(host, number))
			if err == nil {
				go func() { log.Fatal(p.serve(listener)) }()
			} else if host != "::1" { // Not every Pod has IPv6.
				log.Print(err)
				os.Exit(127)
			}
		}
	}
	<-running.Done()
}

// listen is tuned for games that open a connection for each call. Each connection inherits the options.
func listen(address string) (net.Listener, error) {
	config := net.ListenConfig{
		KeepAlive: -1,
		Control: func(_, _ string, raw syscall.RawConn) error {
			return raw.Control(func(fd uintptr) {
				// For the arrivalReader.
				_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TIMESTAMPNS, 1)
			})
		},
	}
	config.SetMultipathTCP(false)
	return config.Listen(context.Background(), "tcp", address)
}

type linkKey struct{}

// serve passes the listener's calls to the SDK server, in the protocol that they arrive in.
func (p *port) serve(listener net.Listener) error {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	server := http.Server{
		Handler:        http.HandlerFunc(route),
		Protocols:      &protocols,
		MaxHeaderBytes: maxHeaderBytes,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams:          maxConcurrentStreams,
			MaxReadFrameSize:              16 << 10,
			MaxReceiveBufferPerConnection: 64 << 10,
			MaxReceiveBufferPerStream:     64 << 10,
		},
		ConnContext: func(ctx context.Context, game net.Conn) context.Context {
			return context.WithValue(ctx, linkKey{}, game)
		},
	}
	return server.Serve(linkListener{listener, p})
}

func route(w http.ResponseWriter, r *http.Request) {
	c := r.Context().Value(linkKey{}).(*link).begin(w, r)
	defer c.end()
	c.link.mayPipeline.Store(false)
	var err error
	switch path := r.URL.Path; {
	case !c.isAdmitted:
		err = errTooManyCalls
	case path == "/agones.dev.sdk.SDK/Health", path == healthPath && r.ContentLength < 0:
		err = c.health()
	case path == "/agones.dev.sdk.SDK/WatchGameServer", path == "/watch/gameserver" && !c.isWebSocket():
		err = c.watch()
	default:
		c.link.mayPipeline.Store(!c.isGRPC() && !c.isWebSocket())
		err = c.unary()
	}
	if err != nil {
		c.fail(err)
	}
}

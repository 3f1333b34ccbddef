package main

// The harness: a game, the forwarder and a scripted SDK server, on connections in memory and in virtual time.
// Each action returns once everything that it causes has happened, so a test can also check what has not.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

type protocol string

const (
	grpc protocol = "gRPC"
	rest protocol = "REST"
)

type pod struct {
	*testing.T
	server    *sdkServer
	forwarder forwarder
	listeners map[protocol]memoryListener
	log       recording
}

// inPod starts with an SDK server that serves run 1, and a game that has made a call in it. No goroutine may outlast the game.
func inPod(t *testing.T, test func(*pod)) {
	// Virtual time stands still while a loop spins.
	defer time.AfterFunc(4*patience, func() { panic(t.Name() + " hangs") }).Stop()
	synctest.Test(t, func(t *testing.T) {
		p := &pod{T: t, server: &sdkServer{}, listeners: map[protocol]memoryListener{}}
		dialContext = p.server.dial
		log.SetOutput(&p.log)
		gameSide := newServer(route)
		gameSide.ConnContext = func(ctx context.Context, game net.Conn) context.Context {
			return context.WithValue(ctx, linkKey{}, game.(*memoryLink).link)
		}
		ports := map[protocol]*port{}
		for name, address := range map[protocol]string{grpc: "sdk:9357", rest: "sdk:9358"} {
			p.listeners[name], ports[name] = make(memoryListener), &port{forwarder: &p.forwarder, address: address}
			go gameSide.Serve(memoryLinks{p.listeners[name], ports[name]})
		}
		t.Cleanup(func() {
			dialContext = dialer.DialContext
			log.SetOutput(io.Discard)
		})
		t.Cleanup(func() {
			_ = gameSide.Close()
			p.server.crash()
			synctest.Sleep(2 * time.Minute)
		})
		p.restartAs("1")
		test(p)
	})
}

func inEachProtocol(t *testing.T, test func(*pod, *game)) {
	for _, name := range []protocol{grpc, rest} {
		t.Run(string(name), func(t *testing.T) { inPod(t, func(p *pod) { test(p, p.game(name)) }) })
	}
}

// restartAs replaces the SDK server, lets the forwarder learn its run, and forgets the requests so far.
func (p *pod) restartAs(run string) {
	p.server.crash()
	p.server.start(run)
	g := p.game(rest)
	g.call("Ready")
	g.exit()
	p.server.update(func() { p.server.requests, p.server.dials = nil, 0 })
}

func (p *pod) expect(what string, got, want any) {
	p.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		p.Fatalf("%s: got %.300q, want %.300q", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

// expectCalls checks the names of all calls that have reached an SDK server, in order.
func (p *pod) expectCalls(want ...string) {
	p.Helper()
	var names []string
	for _, r := range p.server.received() {
		names = append(names, r.Header.Get("Name"))
	}
	p.expect("calls at the SDK server", names, want)
}

// A game is one client, which keeps its connections open.
type game struct {
	pod       *pod
	protocol  protocol
	transport *http.Transport
	ctx       context.Context
	cancel    func()
}

func (p *pod) game(name protocol) *game {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(name == grpc)
	protocols.SetHTTP1(name == rest)
	g := &game{pod: p, protocol: name}
	g.ctx, g.cancel = context.WithCancel(p.Context())
	g.transport = &http.Transport{
		Protocols:          &protocols,
		DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return p.listeners[name].dial(), nil
		},
	}
	return g
}

func (g *game) exit() {
	g.cancel()
	synctest.Wait()
	g.transport.CloseIdleConnections()
	synctest.Wait()
}

var restRoutes = map[string]string{
	"Ready":           "POST /ready",
	"Allocate":        "POST /allocate",
	"Shutdown":        "POST /shutdown",
	"SetLabel":        "PUT /metadata/label",
	"GetGameServer":   "GET /gameserver",
	"Health":          "POST /health",
	"WatchGameServer": "GET /watch/gameserver",
	"Report":          "POST /stadion/runner",
}

// request takes the name of an SDK method, which may be followed by a slash and a tag, or a route such as "GET /path".
func (g *game) request(name string, body io.Reader) *http.Request {
	method, _, _ := strings.Cut(name, "/")
	route := name
	if known, isMethod := restRoutes[method]; isMethod && g.protocol == grpc {
		route = "POST /agones.dev.sdk.SDK/" + method
	} else if isMethod {
		route = known
	}
	verb, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequest(verb, "http://localhost"+path, body)
	if err != nil {
		g.pod.Fatal(err)
	}
	r.Header.Set("Name", name)
	return r
}

func (g *game) call(name string) *result { return g.callWith(name, "") }

func (g *game) callWith(name, body string) *result {
	return g.send(g.request(name, strings.NewReader(body)))
}

// stream leaves the request open.
func (g *game) stream(name string) *result {
	body, writer := io.Pipe()
	context.AfterFunc(g.ctx, func() { _ = writer.CloseWithError(net.ErrClosed) })
	r := g.send(g.request(name, body))
	r.request = writer
	return r
}

func (g *game) send(request *http.Request) *result {
	ctx, cancel := context.WithCancel(g.ctx)
	r := &result{cancel: cancel}
	go func() {
		response, err := g.transport.RoundTrip(request.WithContext(ctx))
		if err == nil {
			_, err = io.Copy(&r.body, response.Body)
			_ = response.Body.Close()
		}
		r.body.Lock()
		defer r.body.Unlock()
		r.response, r.err = response, err
	}()
	synctest.Wait()
	return r
}

// message frames a text as one message of a stream.
func (g *game) message(text string) string {
	if size := len(text); g.protocol == grpc {
		return string([]byte{0, byte(size >> 24), byte(size >> 16), byte(size >> 8), byte(size)}) + text
	}
	return text + "\n"
}

// A result is a call as the game sees it.
type result struct {
	request  *io.PipeWriter
	cancel   func()
	body     recording
	response *http.Response
	err      error
}

func (r *result) write(text string) {
	_, _ = io.WriteString(r.request, text)
	synctest.Wait()
}

func (r *result) endRequest() {
	_ = r.request.Close()
	synctest.Wait()
}

func (r *result) leave() {
	r.cancel()
	synctest.Wait()
}

var outcomes = map[string]string{
	"200 0": "ok", "200 3": "invalid", "200 4": "too late", "200 7": "denied", "200 8": "exhausted", "200 14": "unavailable",
	"REST 200 0": "ok", "REST 400 3": "invalid", "REST 504 4": "too late", "REST 403 7": "denied", "REST 429 8": "exhausted",
	"REST 503 14": "unavailable",
}

// String is "open", "broken", or a word for the status that is the same in both protocols.
func (r *result) String() string {
	body := r.body.String()
	r.body.Lock()
	defer r.body.Unlock()
	if r.err != nil {
		return "broken"
	} else if r.response == nil {
		return "open"
	}
	code := cmp.Or(r.response.Header.Get("Grpc-Status"), r.response.Trailer.Get("Grpc-Status"))
	status := fmt.Sprint(r.response.StatusCode, " ", code)
	if r.response.ProtoMajor == 1 {
		var failure struct{ Code int }
		_ = json.Unmarshal([]byte(body), &failure)
		status = fmt.Sprint("REST ", r.response.StatusCode, " ", failure.Code)
	}
	return cmp.Or(outcomes[status], status)
}

// socket opens a connection to the REST port, sends the text, and records what comes back.
func (p *pod) socket(text string) (net.Conn, *recording) {
	connection, received := p.listeners[rest].dial(), &recording{}
	go func() {
		_, _ = io.Copy(received, connection)
		_, _ = io.WriteString(received, "(closed)")
	}()
	_, _ = io.WriteString(connection, text)
	synctest.Wait()
	return connection, received
}

type recording struct {
	sync.Mutex
	bytes bytes.Buffer
}

func (r *recording) Write(part []byte) (int, error) {
	r.Lock()
	defer r.Unlock()
	return r.bytes.Write(part)
}

func (r *recording) String() string {
	r.Lock()
	defer r.Unlock()
	return r.bytes.String()
}

type memoryListener chan net.Conn

func (m memoryListener) Addr() net.Addr { return &net.TCPAddr{} }

func (m memoryListener) Close() error {
	close(m)
	return nil
}

func (m memoryListener) Accept() (net.Conn, error) {
	if connection, isOpen := <-m; isOpen {
		return connection, nil
	}
	return nil, net.ErrClosed
}

// dial returns a connection that buffers like a socket.
func (m memoryListener) dial() net.Conn {
	client, clientSide := net.Pipe()
	server, serverSide := net.Pipe()
	carry := func(to, from net.Conn) {
		parts := make(chan []byte, 64)
		go func() {
			defer to.Close()
			for part := range parts {
				_, _ = to.Write(part)
			}
		}()
		defer close(parts)
		for part := make([]byte, 2048); ; {
			count, err := from.Read(part)
			if err != nil {
				return
			}
			parts <- bytes.Clone(part[:count])
		}
	}
	go carry(serverSide, clientSide)
	go carry(clientSide, serverSide)
	m <- server
	return client
}

// memoryLinks stands in for linkListener, which needs sockets.
type memoryLinks struct {
	memoryListener
	port *port
}

func (m memoryLinks) Accept() (net.Conn, error) {
	game, err := m.memoryListener.Accept()
	if err != nil {
		return nil, err
	}
	l := &link{TCPConn: &net.TCPConn{}, port: m.port, connecting: make(chan struct{}, 1)}
	l.reader = newOrderedReader(stampedReader{game, &l.arrivals})
	l.forwarder.add(l)
	return &memoryLink{game, l}, nil
}

type memoryLink struct {
	net.Conn
	link *link
}

func (m *memoryLink) Read(into []byte) (int, error) { return m.link.Read(into) }

func (m *memoryLink) Close() error {
	_ = m.link.Close()
	return m.Conn.Close()
}

type stampedReader struct {
	io.Reader
	arrivals *arrivalReader
}

func (s stampedReader) Read(into []byte) (int, error) {
	count, err := s.Reader.Read(into)
	if now := time.Now(); count > 0 {
		s.arrivals.arrived.Store(&now)
	}
	return count, err
}

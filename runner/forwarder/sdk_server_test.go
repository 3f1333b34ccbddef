package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing/synctest"
	"time"
)

// An sdkServer records requests. It responds to each complete one with success, unless it is manual or the request is a watch.
// It spells out the protocol's names, which running Pods depend on.
type sdkServer struct {
	sync.Mutex
	http     *http.Server
	listener memoryListener
	run      string
	isManual bool
	// How long it takes to connect, and then to be told the run.
	dialTime, runTime time.Duration
	// Delays one read.
	nextReadTime time.Duration
	requests     []*request
	dials        int
	connections  map[net.Conn]bool
}

// A servedConnection belongs to one run. Its requests are recorded in the order in which they were sent.
type servedConnection struct {
	net.Conn
	reader *orderedReader
	run    string
	server *sdkServer
}

func (c *servedConnection) Read(into []byte) (int, error) {
	count, err := c.reader.Read(into)
	var readTime time.Duration
	c.server.update(func() { readTime, c.server.nextReadTime = c.server.nextReadTime, 0 })
	time.Sleep(readTime)
	return count, err
}

type servedListener struct {
	memoryListener
	server *sdkServer
}

func (l servedListener) Accept() (net.Conn, error) {
	connection, err := l.memoryListener.Accept()
	if err != nil {
		return nil, err
	}
	l.server.Lock()
	defer l.server.Unlock()
	return &servedConnection{connection, newOrderedReader(connection), l.server.run, l.server}, nil
}

type connectionKey struct{}

func (s *sdkServer) update(change func()) {
	s.Lock()
	defer s.Unlock()
	change()
}

// start takes the run to name, which is empty for a release that names none.
func (s *sdkServer) start(run string) {
	s.Lock()
	defer s.Unlock()
	s.run, s.isManual, s.listener, s.connections = run, false, make(memoryListener), map[net.Conn]bool{}
	s.http = newServer(s.handle)
	s.http.ConnContext = func(ctx context.Context, connection net.Conn) context.Context {
		return context.WithValue(ctx, connectionKey{}, connection)
	}
	s.http.ConnState = func(connection net.Conn, state http.ConnState) {
		s.update(func() {
			if s.connections[connection] = true; state == http.StateClosed {
				delete(s.connections, connection)
			}
		})
	}
	go s.http.Serve(servedListener{s.listener, s})
}

// startManual starts a server that leaves each response to the test.
func (s *sdkServer) startManual(run string) {
	s.start(run)
	s.beManual()
}

func (s *sdkServer) beManual() { s.update(func() { s.isManual = true }) }

func (s *sdkServer) crash() {
	var running *http.Server
	s.update(func() { running, s.http = s.http, nil })
	if running != nil {
		_ = running.Close()
	}
	synctest.Wait()
}

// restart is a crash and an outage of a second. The forwarder then has another second to find the next server.
func (s *sdkServer) restart(run string) {
	s.crash()
	synctest.Sleep(time.Second)
	s.start(run)
	synctest.Sleep(time.Second)
}

func (s *sdkServer) dial(context.Context, string, string) (net.Conn, error) {
	s.Lock()
	isUp, listener, dialTime := s.http != nil, s.listener, s.dialTime
	if s.dials++; s.dials > 5000 {
		panic("the forwarder connects without a pause")
	}
	s.Unlock()
	if !isUp {
		return nil, syscall.ECONNREFUSED
	}
	time.Sleep(dialTime)
	return listener.dial(), nil
}

func (s *sdkServer) received() (requests []*request) {
	s.update(func() { requests = slices.Clone(s.requests) })
	return requests
}

func (s *sdkServer) last() *request {
	requests := s.received()
	return requests[len(requests)-1]
}

func (s *sdkServer) dialCount() (count int) {
	s.update(func() { count = s.dials })
	return count
}

func (s *sdkServer) openConnections() (count int) {
	s.update(func() { count = len(s.connections) })
	return count
}

func (s *sdkServer) handle(w http.ResponseWriter, incoming *http.Request) {
	connection := incoming.Context().Value(connectionKey{}).(*servedConnection)
	r := &request{Request: incoming, w: w, run: connection.run, steps: make(chan func() bool)}
	s.Lock()
	isManual, runTime := s.isManual, s.runTime
	if r.URL.Path != "/stadion/run" {
		s.requests = append(s.requests, r)
	}
	s.Unlock()
	connection.reader.allowNext()
	if r.URL.Path == "/stadion/run" {
		time.Sleep(runTime)
		if r.run != "" {
			w.Header().Set("Stadion-Run", r.run)
		}
		w.WriteHeader(http.StatusNoContent)
		return
	}
	_ = http.NewResponseController(w).EnableFullDuplex()
	isWatch := r.URL.Path == "/watch/gameserver" || r.URL.Path == "/agones.dev.sdk.SDK/WatchGameServer"
	isRead := make(chan error, 1)
	go func() {
		if _, err := io.Copy(&r.body, r.Body); !isManual && !isWatch {
			isRead <- err
		}
	}()
	for {
		select {
		case step := <-r.steps:
			if isLast := step(); isLast {
				return
			}
		case err := <-isRead:
			if err == nil {
				r.succeed("{}")
			}
			return
		case <-r.Context().Done():
			return
		}
	}
}

// A request is a call as the SDK server sees it.
type request struct {
	*http.Request
	w     http.ResponseWriter
	run   string
	body  recording
	steps chan func() (isLast bool)
}

func (r *request) do(isLast bool, step func()) {
	select {
	case r.steps <- func() bool { step(); return isLast }:
	case <-r.Context().Done():
	}
	synctest.Wait()
}

func (r *request) isOpen() bool { return r.Context().Err() == nil }

func (r *request) held() string { return r.Header.Get("Stadion-Held-Ms") }

func (r *request) succeed(body string) {
	_, _ = io.WriteString(r.w, body)
	if r.ProtoMajor == 2 {
		r.w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	}
}

func (r *request) respond(body string) { r.do(true, func() { r.succeed(body) }) }

// write leaves the response open.
func (r *request) write(part string) {
	r.do(false, func() {
		_, _ = io.WriteString(r.w, part)
		_ = http.NewResponseController(r.w).Flush()
	})
}

func (r *request) fail(code, status int, message string) {
	r.do(true, func() {
		if r.ProtoMajor == 2 {
			r.w.Header().Set("Grpc-Status", fmt.Sprint(code))
			r.w.Header().Set("Grpc-Message", message)
			return
		}
		body := fmt.Sprintf(`{"code":%d,"message":%q}`, code, message)
		r.w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		r.w.WriteHeader(status)
		_, _ = io.WriteString(r.w, body)
		_ = http.NewResponseController(r.w).Flush()
	})
}

func (r *request) refuseAsStopping() { r.fail(14, 503, "the SDK server is stopping") }

func (r *request) deny() { r.fail(7, 403, "not a game Pod") }

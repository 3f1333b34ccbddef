package main

// These tests use real sockets, and wait only for conditions.

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const readyRequest = "POST /ready HTTP/1.1\r\nHost: localhost\r\n\r\n"

// forward starts a forwarder in front of the handler, and returns it with its address.
func forward(t *testing.T, handler http.HandlerFunc) (*forwarder, string) {
	p := &port{forwarder: &forwarder{}, address: serveSDK(t, "127.0.0.1:0", handler)}
	listener := must(listen("127.0.0.1:0"))
	go p.serve(listener)
	t.Cleanup(func() {
		_ = listener.Close()
		eventually(t, "all connections are forgotten", func() bool { return p.forwarder.has(0, 0) })
		eventually(t, "the last ping has been sent", func() bool {
			p.forwarder.Lock()
			defer p.forwarder.Unlock()
			return !p.pinger.isBusy
		})
	})
	return p.forwarder, listener.Addr().String()
}

func (f *forwarder) has(connections, calls int) bool {
	f.Lock()
	defer f.Unlock()
	return len(f.links) == connections && f.calls == calls
}

func isClosed(socket net.Conn) bool {
	_, err := socket.Read(make([]byte, 1))
	return err == io.EOF
}

func TestLeakedConnectionsAreClosedBeforeThoseThatTheGameUses(t *testing.T) {
	f, address := forward(t, func(http.ResponseWriter, *http.Request) {})
	used := connect(t, address)
	var leaked []net.Conn
	for range 127 {
		leaked = append(leaked, connect(t, address))
	}
	// A silent connection must be accepted at once, or it would count as newer than the game's last call.
	eventually(t, "all are accepted", func() bool { return f.has(128, 0) })
	for _, oldest := range leaked[:3] {
		if status := statusOf(used, readyRequest); status != "200" {
			t.Fatalf("the game's own connection: %s", status)
		}
		eventually(t, "the call has ended", func() bool { return f.has(128, 0) })
		if status := statusOf(connect(t, address), readyRequest); status != "200" {
			t.Fatalf("a new connection: %s", status)
		}
		if !isClosed(oldest) {
			t.Fatal("the oldest leaked connection is still open")
		}
	}
	if status := statusOf(leaked[3], readyRequest); status != "200" {
		t.Errorf("a connection within the limit: %s", status)
	}
}

func TestASilentConnectionIsAcceptedBeforeALaterOneThatCalls(t *testing.T) {
	listener := must(listen("127.0.0.1:0"))
	defer listener.Close()
	silent := connect(t, listener.Addr().String())
	_, _ = io.WriteString(connect(t, listener.Addr().String()), readyRequest)
	first := must(listener.Accept())
	defer first.Close()
	if first.RemoteAddr().String() != silent.LocalAddr().String() {
		t.Error("the later connection was accepted first")
	}
}

// accepted returns both ends of a connection that nothing serves.
func accepted(t *testing.T) (net.Conn, *link) {
	listener := linkListener{must(listen("127.0.0.1:0")), &port{forwarder: &forwarder{}}}
	defer listener.Close()
	socket := connect(t, listener.Addr().String())
	l := must(listener.Accept()).(*link)
	t.Cleanup(func() { _ = l.Close() })
	return socket, l
}

// full returns a forwarder at its limit, in which all other connections have a call open.
func full(links ...*link) *forwarder {
	for len(links) < 128 {
		links = append(links, &link{calls: 1, hasCalled: true})
	}
	return &forwarder{links: links}
}

func TestWhichConnectionMakesRoom(t *testing.T) {
	for name, each := range map[string]struct {
		hasSent, isRead, hasCalled, isOld, isKept bool
	}{
		"a silent new one is closed":                      {},
		"one whose first request is unread is waited for": {hasSent: true, isKept: true},
		"one whose first request is read is waited for":   {hasSent: true, isRead: true, isKept: true},
		"one that never completes its request is closed":  {hasSent: true, isRead: true, isOld: true},
		"one that has made its call is closed":            {hasSent: true, isRead: true, hasCalled: true},
	} {
		t.Run(name, func(t *testing.T) {
			socket, oldest := accepted(t)
			if each.hasSent {
				_, _ = io.WriteString(socket, readyRequest)
				eventually(t, "the request has arrived", oldest.arrivals.hasData)
			}
			if each.isRead {
				if got := must(io.ReadAll(io.LimitReader(&oldest.arrivals, int64(len(readyRequest))))); string(got) != readyRequest {
					t.Fatalf("read %q", got)
				}
			}
			if each.hasCalled {
				oldest.begin(nil, nil).end()
			}
			age := 100 * time.Millisecond
			if each.isOld {
				age = 2 * time.Second
			}
			var excess *link
			var isAdded bool
			eventually(t, "the test runs without a long pause", func() bool {
				start := time.Now()
				oldest.idleSince = start.Add(-age)
				inUse := &link{hasCalled: true, idleSince: start.Add(-age / 2)}
				excess, isAdded = full(inUse, oldest).add(&link{})
				return time.Since(start) < 500*time.Millisecond
			})
			if isAdded == each.isKept || (excess == nil) != each.isKept || excess != nil && excess != oldest {
				t.Errorf("added the new one: %v, closed one: %v, closed the oldest: %v", isAdded, excess != nil, excess == oldest)
			}
		})
	}
}

func TestANewConnectionIsClosedIfAllOthersHaveACallOpen(t *testing.T) {
	f := full()
	listener := linkListener{must(listen("127.0.0.1:0")), &port{forwarder: f}}
	defer listener.Close()
	next := make(chan net.Conn, 1)
	go func() {
		l, _ := listener.Accept()
		next <- l
	}()
	if !isClosed(connect(t, listener.Addr().String())) {
		t.Fatal("the 129th connection is open")
	}
	f.Lock()
	f.links = f.links[1:]
	f.Unlock()
	socket := connect(t, listener.Addr().String())
	l := <-next
	defer l.Close()
	if l.RemoteAddr().String() != socket.LocalAddr().String() || !f.has(128, 0) {
		t.Error("the next connection did not get the free place")
	}
}

func TestANewConnectionWaitsWhileTheOldestSendsItsFirstRequest(t *testing.T) {
	socket, oldest := accepted(t)
	_, _ = io.WriteString(socket, "POST ")
	eventually(t, "the request has arrived", oldest.arrivals.hasData)
	f := full(oldest)
	oldest.port = &port{forwarder: f}
	listener := linkListener{must(listen("127.0.0.1:0")), oldest.port}
	defer listener.Close()
	connect(t, listener.Addr().String())
	start := time.Now()
	oldest.idleSince = start.Add(-900 * time.Millisecond)
	l := must(listener.Accept()).(*link)
	defer l.Close()
	if waited := time.Since(start); waited < 100*time.Millisecond || slices.Contains(f.links, oldest) || !slices.Contains(f.links, l) {
		t.Errorf("after %v, the new connection has not replaced the oldest in its turn", waited)
	}
}

func TestARequestIsDatedByItsArrivalAndNotByItsRead(t *testing.T) {
	socket, l := accepted(t)
	// The kernel turns time stamps on in the background.
	eventually(t, "a request has the time of its arrival", func() bool {
		before := time.Now()
		_, _ = io.WriteString(socket, "x")
		after := time.Now()
		time.Sleep(time.Millisecond)
		must(l.arrivals.Read(make([]byte, 1)))
		return !l.arrivals.last().Before(before) && !l.arrivals.last().After(after)
	})
}

func TestPipelinedCallsOfAGameThatHasExitedAreAllDelivered(t *testing.T) {
	var delivered atomic.Int32
	f, address := forward(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			delivered.Add(1)
		}
	})
	pings := strings.Repeat("POST /health HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", 2)
	for attempt, isPaused := 0, true; isPaused && attempt < 20; attempt++ {
		delivered.Store(0)
		start := time.Now()
		socket := connect(t, address)
		eventually(t, "it is accepted", func() bool { return f.has(1, 0) })
		_, _ = io.WriteString(socket, pings+strings.Repeat(readyRequest, 5))
		_ = socket.Close()
		eventually(t, "it is closed", func() bool { return f.has(0, 0) })
		// A call without a caller has little time, which an overloaded machine can miss.
		isPaused = delivered.Load() != 5 && time.Since(start) >= 250*time.Millisecond
	}
	if count := delivered.Load(); count != 5 {
		t.Errorf("%d of 5 calls were delivered", count)
	}
}

func TestAConnectionToTheServerIsProbedSoThatAVanishedServerIsNoticed(t *testing.T) {
	u := must(dial(t.Context(), serveSDK(t, "127.0.0.1:0", nil), false))
	defer u.Close()
	_ = must(u.Conn.(*net.TCPConn).SyscallConn()).Control(func(fd uintptr) {
		const tcpUserTimeout = 18
		isProbed := must(syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)) == 1
		idleSeconds := must(syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE))
		timeoutMs := must(syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout))
		if !isProbed || idleSeconds >= 10 || timeoutMs < 5000 || timeoutMs > 15_000 {
			t.Errorf("probed: %v, after %d s, with a timeout of %d ms", isProbed, idleSeconds, timeoutMs)
		}
	})
}

func TestOnlyTheValueOfAHostHeaderIsMasked(t *testing.T) {
	const request = "PUT /host:a HTTP/1.1\r\nHOST: %s\r\nX-Host: a\r\nHostname: a\r\n\r\n{\"host:\":1}"
	for size := 1; size < 20; size++ {
		var mask hostMask
		text := fmt.Appendf(nil, request, "http://a/")
		for part := range slices.Chunk(text, size) {
			mask.apply(part)
		}
		if want := strings.Replace(request, " %s", "----------", 1); string(text) != want {
			t.Fatalf("in parts of %d bytes: got %q, want %q", size, text, want)
		}
	}
}

func TestHeadersAreLimited(t *testing.T) {
	_, address := forward(t, func(http.ResponseWriter, *http.Request) {})
	for size, want := range map[int]string{15 << 10: "200", 21 << 10: "431"} {
		request := "POST /ready HTTP/1.1\r\nHost: a\r\nNote: " + strings.Repeat("x", size) + "\r\n\r\n"
		if got := statusOf(connect(t, address), request); got != want {
			t.Errorf("%d bytes: got %s, want %s", size, got, want)
		}
	}
}

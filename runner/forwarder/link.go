package main

import (
	"context"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// With maxBufferedBytes, these limits keep the forwarder within 16 MiB.
const (
	maxConnections = 128
	maxCalls       = 128
)

const (
	// Beyond this, an idle connection keeps none to the SDK server, whose own limit is lower.
	manyConnections = 16 - maxSpares
	// A new connection does not count as leaked for this long, because its request may still be unread.
	firstCallTime = time.Second
)

// A forwarder holds what all of a Pod's connections share. Its lock also guards the ports, the links and the queues.
type forwarder struct {
	sync.Mutex
	links []*link
	calls int
	// The run that the SDK server named last. The runner's reports keep it current.
	run string
	// Logs the current outage, if it lasts.
	outage *time.Timer
	budget budget
}

// A link is one of the game's connections. It outlives its connections to the SDK server.
type link struct {
	*net.TCPConn
	*port
	arrivals arrivalReader
	reader   *orderedReader
	host     hostMask
	// The last call was a unary one over HTTP/1.
	mayPipeline atomic.Bool
	// Holds a value while a call is connecting.
	connecting chan struct{}
	upstream   *upstream
	// The run in which the game connected.
	firstRun  string
	queue     queue
	hasCalled bool
	calls     int
	idleSince time.Time
	isClosed  bool
}

type linkListener struct {
	net.Listener
	port *port
}

func (listener linkListener) Accept() (net.Conn, error) {
	for {
		// Serves the last connection first. A batch of them would each need buffers and a stack at the same time.
		runtime.Gosched()
		game, err := listener.Listener.Accept()
		if err != nil {
			return nil, err
		}
		l := &link{TCPConn: game.(*net.TCPConn), port: listener.port, connecting: make(chan struct{}, 1)}
		if l.arrivals.raw, err = l.SyscallConn(); err != nil {
			return nil, err
		}
		l.reader = newOrderedReader(&l.arrivals)
		excess, isAdded := l.forwarder.add(l)
		for ; !isAdded; excess, isAdded = l.forwarder.add(l) {
			time.Sleep(firstCallTime / 20)
		}
		if excess != nil {
			_ = excess.Close()
		}
		if excess != l {
			return l, nil
		}
	}
}

// add returns the link that has been idle longest if there are now too many, so that leaked connections lock no game out.
// It adds nothing while that link's first request is still being read.
func (f *forwarder) add(l *link) (excess *link, isAdded bool) {
	f.Lock()
	defer f.Unlock()
	l.firstRun, l.idleSince = f.run, time.Now()
	if len(f.links) >= maxConnections {
		excess = l
		for _, other := range f.links {
			if other.calls == 0 && other.idleSince.Before(excess.idleSince) {
				excess = other
			}
		}
		if excess != l && !excess.hasCalled && time.Since(excess.idleSince) < firstCallTime && excess.arrivals.hasData() {
			return nil, false
		}
	}
	f.links = append(f.links, l)
	return excess, true
}

func (l *link) Close() error {
	f := l.forwarder
	f.Lock()
	f.links = slices.DeleteFunc(f.links, func(other *link) bool { return other == l })
	l.isClosed = true
	l.disconnectIfDone()
	f.Unlock()
	return l.TCPConn.Close()
}

// disconnectIfDone needs the lock.
func (l *link) disconnectIfDone() {
	if (l.isClosed || len(l.forwarder.links) > manyConnections) && l.calls == 0 && l.upstream != nil {
		l.upstream.retire()
	}
}

// connect returns the connection to the SDK server, and opens one if necessary.
func (l *link) connect(ctx context.Context, c *call) (*upstream, error) {
	select {
	case l.connecting <- struct{}{}:
		defer func() { <-l.connecting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	l.forwarder.Lock()
	u := l.upstream
	l.forwarder.Unlock()
	if u.isUsable() {
		return u, nil
	}
	u, err := c.open(ctx)
	if err == nil {
		l.forwarder.Lock()
		defer l.forwarder.Unlock()
		l.upstream = u
	}
	return u, err
}

// handOn gives the connection to the SDK server to a link that needs one. It needs the lock.
func (l *link) handOn(to *link) {
	if l.upstream.isUsable() && !to.upstream.isUsable() && len(to.connecting) == 0 {
		to.upstream, l.upstream = l.upstream, nil
	}
}

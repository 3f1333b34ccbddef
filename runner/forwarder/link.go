package main

import (
	"context"
	"log"
	"net"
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
	manyConnections = 16
	// A connection that takes longer than this has met an outage.
	promptDial = 250 * time.Millisecond
	// A shorter outage is not logged.
	quietOutage = 5 * time.Second
)

// A forwarder holds what all of a Pod's connections share. Its lock also guards the links, and their calls' places in the queue.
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
	reader    *orderedReader
	forwarder *forwarder
	address   string
	host      hostMask
	// The last call was a unary one over HTTP/1.
	mayPipeline atomic.Bool
	// Holds a value while a call is connecting.
	connecting chan struct{}
	upstream   *upstream
	// The run in which the game connected.
	firstRun string
	// Counts the failed and slow attempts to connect.
	delays int
	// The calls that may yet be sent or repeated, in their order of arrival.
	queue     []*call
	calls     int
	idleSince time.Time
	isClosed  bool
}

type linkListener struct {
	net.Listener
	forwarder *forwarder
	address   string
}

func (listener linkListener) Accept() (net.Conn, error) {
	for {
		game, err := listener.Listener.Accept()
		if err != nil {
			return nil, err
		}
		l := &link{
			TCPConn:    game.(*net.TCPConn),
			reader:     newOrderedReader(game),
			forwarder:  listener.forwarder,
			address:    listener.address,
			connecting: make(chan struct{}, 1),
			idleSince:  time.Now(),
		}
		excess := listener.forwarder.add(l)
		if excess != nil {
			_ = excess.Close()
		}
		if excess != l {
			return l, nil
		}
	}
}

// add returns the link that has been idle longest if there are now too many, so that leaked connections lock no game out.
func (f *forwarder) add(l *link) (excess *link) {
	f.Lock()
	defer f.Unlock()
	l.firstRun = f.run
	if f.links = append(f.links, l); len(f.links) <= maxConnections {
		return nil
	}
	excess = l
	for _, other := range f.links {
		if other.calls == 0 && other.idleSince.Before(excess.idleSince) {
			excess = other
		}
	}
	return excess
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
func (l *link) connect(ctx context.Context, isGRPC bool) (*upstream, error) {
	select {
	case l.connecting <- struct{}{}:
		defer func() { <-l.connecting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if l.upstream.isUsable() {
		return l.upstream, nil
	}
	started := time.Now()
	u, err := dial(ctx, l.address, isGRPC)
	isSlow := time.Since(started) >= promptDial
	if err == nil {
		err = u.askForRun(ctx)
	}

	f := l.forwarder
	f.Lock()
	defer f.Unlock()
	if err != nil || isSlow {
		l.delays++
	}
	if err != nil {
		if f.outage == nil && ctx.Err() == nil {
			f.outage = time.AfterFunc(quietOutage, func() { log.Printf("cannot reach the node SDK server: %v", err) })
		}
		return nil, err
	}
	if f.outage != nil && !f.outage.Stop() {
		log.Print("reached the node SDK server again")
	}
	f.outage, l.upstream = nil, u
	if u.run != refusedCaller {
		f.run = u.run
	}
	return u, nil
}

// next returns the first call that is not under way on a usable connection. It needs the lock.
func (l *link) next() *call {
	for _, c := range l.queue {
		if !c.sentOn.isUsable() {
			return c
		}
	}
	return nil
}

// wakeNext needs the lock.
func (l *link) wakeNext() {
	if c := l.next(); c != nil {
		select {
		case c.turn <- struct{}{}:
		default:
		}
	}
}

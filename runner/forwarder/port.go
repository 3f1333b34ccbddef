package main

import (
	"context"
	"log"
	"time"
)

const (
	// A connection that takes longer than this has met an outage.
	promptDial = 250 * time.Millisecond
	// A shorter outage is not logged.
	quietOutage = 5 * time.Second
	maxSpares   = 4
	// Beyond this, the oldest fails, so that a game that polls during an outage leaves room for its writes.
	maxHeldReads = 50
)

// A port holds what the connections to one of the forwarder's ports share.
type port struct {
	forwarder *forwarder
	// Of the SDK server.
	address string
	// The REST calls. They are apart, so that no read waits for a write.
	reads, writes queue
	pinger        pinger
	// Idle HTTP/1 connections for reads and pings, because a new one costs more than the call. A write never takes one: if its
	// server had just gone, the write could not be repeated.
	spares []*upstream
}

func (p *port) dropExcessReads() {
	p.forwarder.Lock()
	defer p.forwarder.Unlock()
	for len(p.reads.calls) > maxHeldReads {
		// A burst of reads is no reason to fail any.
		c := p.reads.next()
		if c == nil || !c.hasMetOutage() && time.Since(c.arrived) < time.Second {
			return
		}
		c.stopHolding(errUnreachable)
		p.reads.remove(c)
	}
}

// takeSpare returns nil if there is none.
func (p *port) takeSpare() *upstream {
	p.forwarder.Lock()
	defer p.forwarder.Unlock()
	for len(p.spares) > 0 {
		u := p.spares[len(p.spares)-1]
		p.spares = p.spares[:len(p.spares)-1]
		if u.isUsable() && u.run == p.forwarder.run {
			return u
		}
		u.retire()
	}
	return nil
}

func (p *port) keepSpare(u *upstream) {
	if !u.isUsable() {
		return
	}
	p.forwarder.Lock()
	defer p.forwarder.Unlock()
	if u.run == p.forwarder.run && len(p.spares) < maxSpares {
		p.spares = append(p.spares, u)
	} else {
		u.retire()
	}
}

func (p *port) closeSpares() {
	for u := p.takeSpare(); u != nil; u = p.takeSpare() {
		u.retire()
	}
}

// open returns a new connection to the SDK server.
func (c *call) open(ctx context.Context) (*upstream, error) {
	started := time.Now()
	u, err := dial(ctx, c.link.address, c.isGRPC())
	isSlow := time.Since(started) >= promptDial
	if err == nil {
		err = u.askForRun(ctx)
	}

	f := c.link.forwarder
	f.Lock()
	defer f.Unlock()
	if err != nil || isSlow {
		c.queue.noteDelay()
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
	f.outage = nil
	if u.run != refusedCaller {
		f.run = u.run
	}
	return u, nil
}

package main

import (
	"context"
	"slices"
	"time"
)

// How long a held call that has been sent keeps later ones waiting for its response.
const responseWait = 250 * time.Millisecond

// A queue holds the calls that may yet be sent or repeated, oldest first. Only the first unsent one tries to connect, so an
// outage costs the same CPU time however many are waiting. The forwarder's lock guards it.
//
// That also orders writes on new connections. The SDK server reads its connections in no fixed order, but it has read one write
// by the time that it names the run to the next.
//
// Each connection has a queue. A game can open a connection for each REST call, so those move on to a queue of their port.
type queue struct {
	calls []*call
	// Counts the failed and slow attempts to connect.
	delays int
}

// next returns the first call that is not under way on a usable connection.
func (q *queue) next() *call {
	for _, c := range q.calls {
		if !c.sentOn.isUsable() {
			return c
		}
	}
	return nil
}

func (q *queue) wakeNext() {
	if c := q.next(); c != nil {
		c.wake()
	}
}

func (q *queue) remove(c *call) {
	q.calls = slices.DeleteFunc(q.calls, func(other *call) bool { return other == c })
	q.wakeNext()
}

// noteDelay also wakes the calls whose callers have left, which are now dropped.
func (q *queue) noteDelay() {
	q.delays++
	for _, c := range q.calls {
		if c.hasCallerLeft() {
			c.wake()
		}
	}
}

// moveTo gives a complete request its place among those of other connections.
func (c *call) moveTo(q *queue) {
	madeAt := c.link.arrivals.last()
	c.link.forwarder.Lock()
	defer c.link.forwarder.Unlock()
	c.queue.remove(c)
	c.isLate = slices.ContainsFunc(q.calls, (*call).hasMetOutage)
	c.queue, c.delays, c.madeAt = q, q.delays, madeAt
	at := len(q.calls)
	for at > 0 && q.calls[at-1].madeAt.After(madeAt) {
		at--
	}
	q.calls = slices.Insert(q.calls, at, c)
}

// hasMetOutage needs the lock.
func (c *call) hasMetOutage() bool { return c.isRetry || c.queue.delays != c.delays }

// isHeld needs the lock.
func (c *call) isHeld() bool { return c.isLate || c.hasMetOutage() }

func (c *call) wake() {
	select {
	case c.turn <- struct{}{}:
	default:
	}
}

// awaitTurn keeps calls in order, because a game need not wait for their responses. It returns false if the call is to end.
func (c *call) awaitTurn(ctx context.Context) bool {
	for left := c.r.Context().Done(); ctx.Err() == nil; {
		c.link.forwarder.Lock()
		isNext := c.queue.next() == c || !slices.Contains(c.queue.calls, c)
		isAbandoned := c.hasMetOutage() && c.hasCallerLeft()
		c.link.forwarder.Unlock()
		if isNext || isAbandoned {
			return isNext && ctx.Err() == nil
		}
		select {
		case <-c.turn:
		case <-ctx.Done():
		case <-left:
			left = nil
		}
	}
	return false
}

// onWritten lets the next call go. On another connection, that call could overtake this one, so a backlog goes one at a time.
func (c *call) onWritten(u *upstream) {
	c.link.forwarder.Lock()
	isHeld := c.isHeld()
	c.link.forwarder.Unlock()
	if isHeld && !c.isGRPC() {
		time.AfterFunc(responseWait, func() {
			if u.isUsable() {
				c.markSent(u)
			}
		})
	} else {
		c.markSent(u)
	}
}

func (c *call) markSent(u *upstream) {
	c.link.forwarder.Lock()
	defer c.link.forwarder.Unlock()
	c.sentOn = u
	c.queue.wakeNext()
}

// leaveQueue lets later calls pass. It must come before any write to the game, which may not be reading.
func (c *call) leaveQueue() {
	c.link.forwarder.Lock()
	defer c.link.forwarder.Unlock()
	c.queue.remove(c)
}

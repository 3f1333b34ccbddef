package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	firstPause = 5 * time.Millisecond
	maxPause   = 500 * time.Millisecond
	// How long a call waits for an SDK server. An open stream waits for as long as its game does.
	holdTimeout = 30 * time.Second
)

// An attempt returns this error if the call is safe to repeat.
var errRetry = errors.New("try again")

// A call is one request of the game, across all attempts to deliver it. It has a stage and a standing.
//
// The stages, in order. An attempt that is safe to repeat returns the call to queued, where it keeps its place.
//
//	queued      It is in its queue, behind a call that has not been sent.
//	connecting  It is queue.next(). It gets a connection, and checks that connection's run.
//	sent        sentOn is usable, so the next call may connect.
//	responded   hasResponded is set, and it has left the queue. Only a watch is repeated after that.
//
// The standings, in order. A call never returns to an earlier one. isHeld means late or interrupted.
//
//	prompt       No outage has delayed it. It goes to whichever run its connection serves.
//	late         isLate: it joined its queue behind an interrupted call, or stands for merged pings. It goes only to its own
//	             run, and says how long it has waited. Over REST, the next call waits briefly for its response.
//	interrupted  hasMetOutage: an attempt of its own has failed (isRetry), or one in its queue has failed or been slow to
//	             connect (delays). It is treated as late, and is also dropped if its caller leaves.
type call struct {
	w    http.ResponseWriter
	r    *http.Request
	link *link
	// The only run that may receive the call. Empty if no server has named one.
	run   string
	queue *queue
	// The queue's delays when the call joined it.
	delays  int
	arrived time.Time
	// When the game completed the request. Set only in a port's queue.
	madeAt time.Time
	// The connection that carries the current attempt, once later calls may follow.
	sentOn *upstream
	turn   chan struct{}
	// Set only for a unary call.
	stopHolding context.CancelCauseFunc
	// The call uses the port's spare connections instead of its link's.
	borrows      bool
	isRetry      bool
	isLate       bool
	isStream     bool
	isAdmitted   bool
	hasResponded bool
}

func (l *link) begin(w http.ResponseWriter, r *http.Request) *call {
	f := l.forwarder
	defer l.reader.allowNext()
	f.Lock()
	defer f.Unlock()
	f.calls++
	l.calls++
	l.hasCalled = true
	c := &call{w: w, r: r, link: l, run: f.run, arrived: time.Now(), turn: make(chan struct{}, 1)}
	c.queue, c.delays = &l.queue, l.queue.delays
	if c.isAdmitted = f.calls <= maxCalls; c.isAdmitted {
		l.queue.calls = append(l.queue.calls, c)
	}
	return c
}

func (c *call) end() {
	c.leaveQueue()
	l := c.link
	l.forwarder.Lock()
	defer l.forwarder.Unlock()
	l.forwarder.calls--
	l.calls--
	l.idleSince = time.Now()
	// A backlog of writes would otherwise spend most of its time on connecting.
	if next := c.queue.next(); next != nil && c.queue == &l.writes && c.isHeld() && c.hasResponded {
		l.handOn(next.link)
	}
	l.disconnectIfDone()
}

func (c *call) isGRPC() bool { return c.r.ProtoMajor == 2 }

func (c *call) isWebSocket() bool { return strings.EqualFold(c.r.Header.Get("Upgrade"), "websocket") }

func (c *call) hasCallerLeft() bool { return c.r.Context().Err() != nil }

var timeoutUnits = map[byte]string{'H': "h", 'M': "m", 'S': "s", 'm': "ms", 'u': "us", 'n': "ns"}

// withDeadline applies the caller's deadline, which the server would count anew for each attempt.
func (c *call) withDeadline(ctx context.Context) (context.Context, func()) {
	if text := c.r.Header.Get("Grpc-Timeout"); text != "" {
		digits, unit := text[:len(text)-1], timeoutUnits[text[len(text)-1]]
		_, notDigits := strconv.ParseUint(digits, 10, 32)
		if timeout, err := time.ParseDuration(digits + unit); err == nil && notDigits == nil && unit != "" {
			return context.WithDeadlineCause(ctx, c.arrived.Add(timeout), errDeadline)
		}
	}
	return context.WithCancel(ctx)
}

// deliver calls attempt with a connection to the call's run, for as long as it returns errRetry.
func (c *call) deliver(ctx context.Context, attempt func(*upstream) error) error {
	for pause := firstPause; ; {
		if !c.awaitTurn(ctx) {
			return cmp.Or(context.Cause(ctx), errUnreachable)
		}
		u, isSpare, err := c.connect(ctx)
		started := time.Now()
		if err == nil {
			err = c.use(ctx, u, attempt)
		}
		// A spare connection may have closed before the call began, which is no outage.
		isStale := isSpare && (err == errRetry || err == errLost) && !c.hasResponded
		if err != errRetry && !isStale {
			return err
		}
		c.link.forwarder.Lock()
		if time.Since(started) > maxPause {
			pause = firstPause
		} else if u == nil && !c.isRetry {
			// The calls before this one have already made the quick attempts.
			pause = min(max(pause, time.Since(c.arrived)), maxPause)
		}
		c.sentOn, c.isRetry = nil, c.isRetry || !isStale
		c.queue.wakeNext()
		c.link.forwarder.Unlock()
		if isStale {
			continue
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.r.Context().Done():
			return errUnreachable
		case <-time.After(pause):
		}
		pause = min(2*pause, maxPause)
	}
}

func (c *call) connect(ctx context.Context) (u *upstream, isSpare bool, err error) {
	if !c.borrows {
		u, err = c.link.connect(ctx, c)
	} else if u = c.link.takeSpare(); u != nil {
		return u, true, nil
	} else {
		u, err = c.open(ctx)
	}
	if err != nil {
		return nil, false, errRetry
	}
	return u, false, nil
}

// use makes the attempt if the connection may carry the call.
func (c *call) use(ctx context.Context, u *upstream, attempt func(*upstream) error) error {
	if c.borrows {
		defer c.link.keepSpare(u)
	}
	// On a new connection, earlier calls may have to be repeated first.
	if !c.awaitTurn(ctx) {
		return errRetry
	}
	if err := c.checkRun(u); err != nil {
		return err
	}
	u.calls.Add(1)
	defer u.endCall()
	if !u.isUsable() {
		return errRetry
	}
	return attempt(u)
}

// checkRun keeps a call that has waited from a later run, and tells the server how long it has waited.
func (c *call) checkRun(u *upstream) error {
	c.link.forwarder.Lock()
	defer c.link.forwarder.Unlock()
	isOtherThan := func(run string) bool { return run != "" && run != u.run }
	switch {
	case u.run == refusedCaller && c.isStream && c.run != "":
		// The server has known this Pod, so its view of the node may be out of date.
		u.retire()
		return errRetry
	case u.run == refusedCaller:
		return nil
	case c.hasCallerLeft() && (c.hasMetOutage() || isOtherThan(c.link.firstRun)):
		return errUnreachable
	case c.isHeld() && isOtherThan(c.run):
		return errRunEnded
	}
	if c.isHeld() {
		c.r.Header.Set(heldHeader, strconv.FormatInt(time.Since(c.arrived).Milliseconds(), 10))
	}
	c.run = u.run
	return nil
}

// send makes one attempt. It fails with errRetry if the server cannot have processed the request, and otherwise with errLost.
func (c *call) send(ctx context.Context, u *upstream, body io.Reader) (*http.Response, error) {
	var mayBeSent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:      func(httptrace.GotConnInfo) { mayBeSent.Store(true) },
		WroteRequest: func(httptrace.WroteRequestInfo) { c.onWritten(u) },
	})
	request, err := http.NewRequestWithContext(ctx, c.r.Method, "http://"+u.address, body)
	if err != nil {
		return nil, err
	}
	request.URL.Path, request.URL.RawPath, request.URL.RawQuery = c.r.URL.Path, c.r.URL.RawPath, c.r.URL.RawQuery
	// An idle runner's report has an empty query, and the server needs its "?".
	request.URL.ForceQuery = c.r.URL.ForceQuery
	request.Header = c.r.Header.Clone()
	removeHopHeaders(request.Header)
	if c.isWebSocket() {
		// In lower case, because the transport would otherwise insist on a connection of its own.
		maps.Copy(request.Header, http.Header{"connection": {"Upgrade"}, "upgrade": {"websocket"}})
	}
	response, err := u.transport.RoundTrip(request)
	if err == nil {
		return response, nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	u.retire()
	if !mayBeSent.Load() || c.isGRPC() && errors.Is(err, errSecondDial) {
		return nil, errRetry
	}
	return nil, errLost
}

// retryIfLost is for calls that do no harm when repeated. Without a named run, a restart looks like the end of a run.
func (c *call) retryIfLost(err error) error {
	if err == errLost && c.run != "" {
		return errRetry
	}
	return err
}

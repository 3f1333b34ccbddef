package main

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"slices"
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

// A call is one request of the game, across all attempts to deliver it.
type call struct {
	w    http.ResponseWriter
	r    *http.Request
	link *link
	// The only run that may receive the call. Empty if no server has named one.
	run string
	// The link's delays when the call arrived.
	delays  int
	arrived time.Time
	// The connection that carries the current attempt, once the whole request is written.
	sentOn       *upstream
	turn         chan struct{}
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
	c := &call{w: w, r: r, link: l, run: f.run, delays: l.delays, arrived: time.Now(), turn: make(chan struct{}, 1)}
	if c.isAdmitted = f.calls <= maxCalls; c.isAdmitted {
		l.queue = append(l.queue, c)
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
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		u, err := c.connect(ctx, pause > firstPause)
		if err == nil {
			started := time.Now()
			err = use(u, attempt)
			if time.Since(started) > maxPause {
				pause = firstPause
			}
		}
		if err != errRetry {
			return err
		}
		c.markSent(nil)
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.r.Context().Done():
			return errUnreachable
		case <-time.After(pause):
		}
	}
}

func use(u *upstream, attempt func(*upstream) error) error {
	u.calls.Add(1)
	defer u.endCall()
	if !u.isUsable() {
		return errRetry
	}
	return attempt(u)
}

// connect waits for the call's turn, and returns a connection that may carry it.
func (c *call) connect(ctx context.Context, isRetry bool) (*upstream, error) {
	if !c.awaitTurn(ctx) {
		return nil, errRetry
	}
	u, err := c.link.connect(ctx, c.isGRPC())
	// On a new connection, earlier calls may have to be repeated first.
	if err != nil || !c.awaitTurn(ctx) {
		return nil, errRetry
	}
	c.link.forwarder.Lock()
	hasWaited := isRetry || c.link.delays != c.delays
	c.link.forwarder.Unlock()
	isOtherThan := func(run string) bool { return run != "" && run != u.run }
	switch {
	case u.run == refusedCaller && c.isStream && c.run != "":
		// The server has known this Pod, so its view of the node may be out of date.
		u.retire()
		return nil, errRetry
	case u.run == refusedCaller:
		return u, nil
	case c.hasCallerLeft() && (hasWaited || isOtherThan(c.link.firstRun)):
		return nil, errUnreachable
	case hasWaited && isOtherThan(c.run):
		return nil, errRunEnded
	}
	if hasWaited {
		c.r.Header.Set(heldHeader, strconv.FormatInt(time.Since(c.arrived).Milliseconds(), 10))
	}
	c.run = u.run
	return u, nil
}

// awaitTurn keeps the calls of a connection in order, because a game need not wait for their responses.
func (c *call) awaitTurn(ctx context.Context) bool {
	for l := c.link; ctx.Err() == nil; {
		l.forwarder.Lock()
		isNext := l.next() == c || !slices.Contains(l.queue, c)
		l.forwarder.Unlock()
		if isNext {
			return true
		}
		select {
		case <-c.turn:
		case <-ctx.Done():
		}
	}
	return false
}

func (c *call) markSent(u *upstream) {
	c.link.forwarder.Lock()
	defer c.link.forwarder.Unlock()
	c.sentOn = u
	c.link.wakeNext()
}

// leaveQueue lets later calls pass. It must come before any write to the game, which may not be reading.
func (c *call) leaveQueue() {
	l := c.link
	l.forwarder.Lock()
	defer l.forwarder.Unlock()
	l.queue = slices.DeleteFunc(l.queue, func(other *call) bool { return other == c })
	l.wakeNext()
}

// send makes one attempt. It fails with errRetry if the server cannot have processed the request, and otherwise with errLost.
func (c *call) send(ctx context.Context, u *upstream, body io.Reader) (*http.Response, error) {
	var mayBeSent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:      func(httptrace.GotConnInfo) { mayBeSent.Store(true) },
		WroteRequest: func(httptrace.WroteRequestInfo) { c.markSent(u) },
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

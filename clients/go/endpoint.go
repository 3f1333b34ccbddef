package allocator

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	firstAvoid      = 2 * time.Second
	maxAvoid        = 30 * time.Second
	recent          = 3 * time.Second
	recheckInterval = time.Second
	recheckLimit    = 2 * time.Second
	// skipTime is longer than the time between two failed checks, so that a busy client does not wait for a dead endpoint.
	skipTime = 5 * time.Second
	// A longer outage may have taken the cluster's matches with it.
	longOutage = 5 * time.Second
)

// endpoint is one URL of the client: what it supports, and whether it works.
type endpoint struct {
	url       string
	transport *transport
	// allocations leaves out refusals, because an allocator that cannot write still gives them.
	allocations activity
	// One failed lookup only pauses the lookups, because a distant or busy cluster can still give servers.
	lookupPause atomic.Pointer[lookupPause]
	// isSilent says that it has failed repeatedly since its last response.
	isSilent atomic.Bool

	mu sync.Mutex
	// features is from the header Stadion-Features. It is empty for Agones, and before the first response.
	features            []string
	down, isRechecking  bool
	avoid               time.Duration
	failedAt, recheckAt time.Time
	downSince           time.Time
}

const allocationPath = "/gameserverallocation"

func baseOf(url string) string {
	return strings.TrimSuffix(strings.TrimSuffix(url, "/"), allocationPath)
}

func newEndpoint(url string, c *credentials, addHeaders func(context.Context, http.Header)) *endpoint {
	return &endpoint{url: url, transport: &transport{url: baseOf(url), credentials: c, addHeaders: addHeaders}, avoid: firstAvoid}
}

func (e *endpoint) has(feature string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Contains(e.features, feature)
}

func (e *endpoint) hasKeys() bool { return e.has("idempotency-key") }

func (e *endpoint) isDown() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.down
}

func (e *endpoint) failedRecently() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.down && time.Since(e.failedAt) < recent
}

// isSkipped says that a call that has found its match elsewhere leaves it out. This expires, because an idle client runs no checks.
func (e *endpoint) isSkipped() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.isSilent.Load() && time.Since(e.failedAt) < skipTime
}

func (e *endpoint) isInLongOutage() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.down && time.Since(e.downSince) >= longOutage
}

func (e *endpoint) error(kind error, message string) *Error {
	return &Error{Kind: kind, Message: message, Endpoint: e.url}
}

func (e *endpoint) send(ctx context.Context, body []byte, path, call string, limit time.Duration) (*response, *transportError) {
	r, failure := e.transport.send(ctx, body, path, call, limit)
	if failure == nil && strings.HasPrefix(path, allocationPath) && r.status == 200 && r.body.GameServerName != "" {
		e.allocations.record()
	}
	if failure == nil && (r.status < 500 || r.status == 501) {
		e.isSilent.Store(false)
	}
	// A proxy's own error says nothing about the allocator behind it.
	if failure == nil && (r.features != "" || r.status == 200 || r.status == 501) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.features = strings.Fields(strings.ReplaceAll(r.features, ",", " "))
	}
	return r, failure
}

// probe learns the features, and leaves a connection that is known to work.
func (e *endpoint) probe(ctx context.Context, limit time.Duration) *Error {
	end := time.Now().Add(limit)
	r, failure := e.send(ctx, nil, allocationPath, "", limit)
	if mayBeStale := failure != nil && failure.wasConnected && !failure.isTimeout; mayBeStale {
		r, failure = e.send(ctx, nil, allocationPath, "", time.Until(end))
	}
	switch token, _ := e.transport.credentials.current(); {
	case failure == nil:
	case failure.isTLS:
		return e.error(ErrNotAuthorized, "TLS failed: "+failure.message)
	case failure.wasConnected && !failure.isTimeout && strings.HasPrefix(e.url, "https:") && token == "":
		// In TLS 1.3, this is all that a client sees of a refused certificate. A refused token gets a response.
		return e.error(ErrNotAuthorized, "disconnected after the TLS handshake; check the client certificate")
	default:
		return e.error(ErrUnavailable, failure.message)
	}
	// An allocator answers a GET with 501. A gateway that routes only POST answers 403, 404 or 405.
	if r.status != 401 && r.status != 429 && (r.status < 500 || r.status == 501) {
		return nil
	}
	if err := r.toError(e.url); !err.is(ErrOutcomeUnknown) {
		return err
	}
	return e.error(ErrUnavailable, fmt.Sprintf("unexpected response: HTTP %d", r.status))
}

func (e *endpoint) markUp() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.down, e.avoid = false, firstAvoid
}

// markDown makes calls try the endpoint last after a failed attempt, unless it still gives servers to other calls.
func (e *endpoint) markDown(attemptStarted time.Time) {
	if !e.allocations.hasStopped(attemptStarted) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failedAt = time.Now()
	if !e.down {
		e.downSince = e.failedAt
		e.down, e.recheckAt, e.avoid = true, e.failedAt.Add(e.avoid), min(2*e.avoid, maxAvoid)
	}
}

// recheck probes an endpoint that is down in the background, so that no player waits for the result.
func (e *endpoint) recheck() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.down || e.isRechecking || time.Now().Before(e.recheckAt) {
		return
	}
	e.isRechecking = true
	go func() {
		err := e.probe(context.Background(), recheckLimit)
		e.mu.Lock()
		defer e.mu.Unlock()
		e.isRechecking = false
		if err == nil {
			e.down = false
			return
		}
		e.failedAt = time.Now()
		e.recheckAt = e.failedAt.Add(recheckInterval)
		e.isSilent.Store(e.down)
	}()
}

// atOnce calls ask for all items concurrently, and returns the results in their order.
func atOnce[Item, T any](items []Item, ask func(Item) T) []T {
	results := make([]T, len(items))
	var running sync.WaitGroup
	for i, item := range items {
		running.Go(func() { results[i] = ask(item) })
	}
	running.Wait()
	return results
}

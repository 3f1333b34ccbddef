package allocator

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	lookupLimit = 500 * time.Millisecond
	lookupPause = 10 * time.Second
	// briefOutage is the time after which an outage may have taken the game with it, so that the players get another.
	briefOutage = 2 * time.Second
	notRunning  = -1
	// replacement is what each replacement adds to a server's generation.
	replacement = 2
)

// home is the one of several separate clusters that runs the match which a request names.
type home struct {
	endpoint *endpoint
	// staysUntil is the time until which a failure there does not send the call to another cluster.
	staysUntil time.Time
	// doubts lists the clusters whose server may have players, so that a failover must not make it count as leaked.
	doubts []*endpoint
}

// startAtHome finds the call's home. last is the endpoint that gave this process the match's server, or nil.
func (c *call) startAtHome(ctx context.Context, request Request, last *endpoint) {
	var labels map[string]string
	if len(request.Selectors) > 0 {
		labels = request.Selectors[0].MatchLabels
	}
	id := cmp.Or(request.MatchID, labels["match"])
	// A call with less time needs it all for the allocation. A context's deadline leaves a little less than its timeout.
	if id == "" || c.sameCluster || c.isMultiCluster || c.isWorld || len(c.open) < 2 || c.timeout.Round(lookupLimit/5) < 4*lookupLimit {
		return
	}
	match := encode(map[string]any{
		"namespace": c.body["namespace"], "fleet": cmp.Or(request.Fleet, labels[fleetLabel]), "matchId": id,
		"forwarded": map[string]bool{"cacheOnly": true},
	})
	started, highest := time.Now(), notRunning
	for _, e := range c.open {
		if isCanceled(ctx) || time.Since(started) > c.timeout/3 {
			break
		}
		generation, isKnown := c.home.generationAt(ctx, e, match)
		if isKnown && e == last {
			last = nil
		}
		if generation > highest {
			c.home.endpoint, highest = e, generation
		}
	}
	switch {
	case last != nil && highest < replacement:
		c.home = home{last, started.Add(min(briefOutage, c.timeout/3)), append(c.home.doubts, last)}
	case highest >= replacement*len(c.replaces): // A lower generation is a server that the request replaces.
		c.home.staysUntil = c.deadline
	}
	c.open = preferring(c.open, func(e *endpoint) bool { return e == c.home.endpoint })
}

func (c *call) staysAt(e *endpoint) bool {
	return e == c.home.endpoint && time.Now().Before(c.home.staysUntil) && slices.Contains(c.open, e) && !c.errors[e].is(ErrNoServer)
}

func (h *home) generationAt(ctx context.Context, e *endpoint, match []byte) (generation int, isKnown bool) {
	if e.hasKeys() && !e.has("current-server") {
		return notRunning, true
	}
	started, isCut := time.Now(), false
	// A missed match would get a second server, so a quick failure is tried once more.
	for _, limit := range []time.Duration{lookupLimit, lookupLimit / 2} {
		if failed := e.lookupFailedAt.Load(); failed != nil && (time.Since(*failed) < lookupPause || e.isDown()) {
			break
		}
		r, failure := e.send(ctx, match, "/matches/resolve", "", limit)
		if failure == nil && r.status < 500 && r.status != 429 {
			e.lookupFailedAt.Store(nil)
			if r.body.State != "Running" {
				return notRunning, true
			}
			return r.body.Generation, true
		}
		isCut = failure != nil && failure.wasConnected && !failure.isTimeout
		if time.Since(started) >= lookupLimit/2 && !isCanceled(ctx) {
			e.lookupFailedAt.Store(&started)
		}
	}
	// A cluster that takes requests and loses its responses is the one that leaks servers.
	if !isCut {
		h.doubts = append(h.doubts, e)
	}
	return notRunning, false
}

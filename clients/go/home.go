package allocator

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	// lookupLimit is enough for a new TLS connection with a round-trip time of 350 ms.
	lookupLimit    = 1500 * time.Millisecond
	minLookup      = 500 * time.Millisecond
	quickLookup    = 250 * time.Millisecond
	maxLookupPause = 10 * time.Second
	// A lookup takes more than a quarter of the timeout only if this much is left for the allocation.
	lookupReserve = 2500 * time.Millisecond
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
}

// lookupPause has the start of an endpoint's silence, and the time of the next lookup.
type lookupPause struct{ since, until time.Time }

// startAtHome finds the call's home. last is the endpoint that gave this process the match's server, or nil.
func (c *call) startAtHome(ctx context.Context, request Request, last *endpoint) {
	var labels map[string]string
	if len(request.Selectors) > 0 {
		labels = request.Selectors[0].MatchLabels
	}
	id := cmp.Or(request.MatchID, labels["match"])
	// A call with less time needs it all for the allocation. A context's deadline leaves a little less than its timeout.
	if id == "" || c.sameCluster || c.isMultiCluster || c.isWorld || len(c.open) < 2 || c.timeout.Round(minLookup/5) < 4*minLookup {
		return
	}
	match := encode(map[string]any{
		"namespace": c.body["namespace"], "fleet": cmp.Or(request.Fleet, labels[fleetLabel]), "matchId": id,
		"forwarded": map[string]bool{"cacheOnly": true},
	})
	started, generations := time.Now(), map[*endpoint]int{}
	var best responseBody
	var source *endpoint
	limit := min(lookupLimit, max(c.timeout/4, c.timeout-lookupReserve))
	replies := atOnce(c.open, func(e *endpoint) *responseBody { return lookUp(ctx, e, match, limit) })
	for i, e := range c.open {
		found := replies[i]
		if found == nil {
			continue
		}
		if e == last {
			last = nil
		}
		generations[e] = found.runningGeneration()
		if cmp.Or(generations[e]-best.runningGeneration(), cmp.Compare(found.StartedAt, best.StartedAt)) > 0 {
			best, source = *found, e
		}
	}
	switch highest := best.runningGeneration(); {
	case last != nil && highest < replacement:
		c.home = home{last, started.Add(min(briefOutage, c.timeout/3))}
	case slices.Contains(c.replaces, best.GameServerName): // Concurrent replacements agree only within a cluster.
		c.home.endpoint = source
	case highest != notRunning:
		c.home.endpoint = source
		// A replacement does not wait for a server that may only have leaked.
		isLost := func(each responseBody) bool { return slices.Contains(c.replaces, each.GameServerName) }
		if len(c.replaces) == 0 || highest > 0 || slices.ContainsFunc(best.Servers, isLost) {
			c.home.staysUntil = c.deadline
		}
		// These clusters would offer a server that no longer counts.
		c.open = slices.DeleteFunc(slices.Clone(c.open), func(e *endpoint) bool {
			generation, isKnown := generations[e]
			return isKnown && generation > notRunning && generation < highest
		})
	}
	c.open = preferring(c.open, func(e *endpoint) bool { return e == c.home.endpoint })
}

func (c *call) staysAt(e *endpoint) bool {
	return e == c.home.endpoint && time.Now().Before(c.home.staysUntil) && slices.Contains(c.open, e) && !c.errors[e].is(ErrNoServer)
}

func (b *responseBody) runningGeneration() int {
	if b.State != "Running" {
		return notRunning
	}
	return b.Generation
}

// lookUp returns nil if the cluster does not say.
func lookUp(ctx context.Context, e *endpoint, match []byte, limit time.Duration) *responseBody {
	started := time.Now()
	if pause := e.lookupPause.Load(); pause != nil && (started.Before(pause.until) || e.isDown()) {
		return nil
	}
	// A missed match would get a second server, so a failure is tried once more.
	for tries := 0; tries < 2 && time.Since(started) < limit-quickLookup; tries++ {
		r, failure := e.send(ctx, match, "/matches/resolve", "", limit-time.Since(started))
		if failure == nil && r.status < 500 && r.status != 429 {
			e.lookupPause.Store(nil)
			return &r.body
		}
	}
	if time.Since(started) < quickLookup || isCanceled(ctx) {
		return nil
	}
	// The pause grows with the silence, so that one lost request causes none.
	since := cmp.Or(e.lookupPause.Load(), &lookupPause{since: started}).since
	e.lookupPause.Store(&lookupPause{since, started.Add(min(maxLookupPause, 4*started.Sub(since)))})
	// After a second timeout, checks in the background take over, so that no more players wait.
	if min(started.Sub(since), time.Since(started)) > lookupLimit-quickLookup {
		e.markDown(started)
	}
	return nil
}

// silentHome takes the place of a "no server" for a returning player, if a cluster that may have the match has not responded.
func (c *call) silentHome(err *Error) *Error {
	const message = "the match may be in a cluster that is unavailable"
	if !err.is(ErrNoServer) {
		return nil
	}
	if err.Reason == "UNAVAILABLE" {
		unavailable := *err
		unavailable.Kind, unavailable.Message = ErrUnavailable, message
		return &unavailable
	}
	onlyRejoins := c.isSearch() && !c.isMultiCluster && c.readySelectors == nil
	for _, e := range c.endpoints {
		mayBeHome := (e == c.home.endpoint && len(c.replaces) == 0) || (c.home.endpoint == nil && onlyRejoins)
		if last := c.errors[e]; mayBeHome && (last == nil || last.is(ErrUnavailable, ErrOverloaded)) {
			return &Error{Kind: ErrUnavailable, Reason: "UNAVAILABLE", Message: message, Endpoint: e.url}
		}
	}
	return nil
}

package allocator

import (
	"cmp"
	"context"
	"time"
)

const (
	lookupLimit = 500 * time.Millisecond
	lookupPause = 10 * time.Second
)

// startAtHome finds, among separate clusters, the one that runs the match which a request names.
func (c *call) startAtHome(ctx context.Context, request Request) {
	var labels map[string]string
	if len(request.Selectors) > 0 {
		labels = request.Selectors[0].MatchLabels
	}
	id := cmp.Or(request.MatchID, labels["match"])
	if id == "" || c.sameCluster || c.isMultiCluster || c.isWorld {
		return
	}
	match := encode(map[string]any{"namespace": c.body["namespace"], "fleet": cmp.Or(request.Fleet, labels[fleetLabel]), "matchId": id})
	var home *endpoint
	highest := 0
	// The first gets the request anyway.
	for i := len(c.open) - 1; (i > 0 || (i == 0 && home != nil)) && c.remaining() >= 4*lookupLimit; i-- {
		e, started := c.open[i], time.Now()
		if e.isDown() || (e.hasKeys() && !e.has("current-server")) {
			continue
		}
		if failed := e.lookupFailedAt.Load(); failed != nil && time.Since(*failed) < lookupPause {
			continue
		}
		r, failure := e.send(ctx, match, "/matches/resolve", "", lookupLimit)
		// A missed match would get a second server, so a quick failure is tried once more.
		if (failure != nil || r.status >= 500) && time.Since(started) < lookupLimit/2 {
			r, failure = e.send(ctx, match, "/matches/resolve", "", lookupLimit/2)
		}
		switch {
		case isCanceled(ctx):
			return
		case failure != nil:
			e.lookupFailedAt.Store(&started)
		case r.body.State == "Running" && r.body.Generation >= highest:
			home, highest = e, r.body.Generation
		}
	}
	c.open = preferring(c.open, func(e *endpoint) bool { return e == home })
}

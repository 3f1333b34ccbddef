package allocator

import (
	"context"
	"maps"
	"sync"
	"time"
)

const maxConfirmationDelay = time.Second

// earlyConfirmation confirms the best servers so far while a lookup waits for a slow cluster, so that their claims do not expire.
type earlyConfirmation struct {
	due     time.Time
	fields  map[string]any
	mu      sync.Mutex
	timers  []*time.Timer
	highest int
}

func newEarlyConfirmation(timeout time.Duration, fields map[string]any) *earlyConfirmation {
	return &earlyConfirmation{due: time.Now().Add(min(timeout/6, maxConfirmationDelay)), fields: fields}
}

// add takes one cluster's response to the lookup.
func (c *earlyConfirmation) add(ctx context.Context, a *answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, server := range a.Servers {
		if server.State != "Running" {
			continue
		}
		c.highest = max(c.highest, server.Generation)
		// A request that names its server marks no other as replaced.
		fields := maps.Clone(c.fields)
		fields["gameServerName"], fields["matchUid"] = server.GameServerName, server.MatchUID
		c.timers = append(c.timers, time.AfterFunc(time.Until(c.due), func() {
			if c.isBest(server.Generation) {
				// A failure is ignored, because the confirmation by ID follows.
				_, _ = question{method: "confirm", body: encode(fields)}.send(ctx, a.source, firstAttempt)
			}
		}))
	}
}

func (c *earlyConfirmation) isBest(generation int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return generation == c.highest
}

// stop lets the requests that have begun go on.
func (c *earlyConfirmation) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, timer := range c.timers {
		timer.Stop()
	}
}

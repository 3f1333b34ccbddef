package allocator

import (
	"context"
	"sync"
	"time"
)

const roundTime = 500 * time.Millisecond

// The events that checks and lookups send to the loop.
type (
	endEvent struct {
		key matchKey
		end *responseBody
	}
	problemEvent struct {
		err   error
		about MatchName
	}
	checkedEvent struct {
		check *matchCheck
		checkResult
	}
	lookedUpEvent struct{ place place }
)

// endWatch owns the rounds of one loop, and its checks and lookups. These run in the background, so that one silent region
// delays no other's ends. They only add events. A group has at most one check and one set of lookups at a time.
// A failure keeps its results open, and goes to OnError. Only refusals or OnEnd makes the loop fail.
type endWatch struct {
	EndHandlers
	client   *Client
	isOver   func() bool
	ends     knownEnds
	refusals refusals
	throttle reportThrottle
	// checking has the groups with a check in progress, and lookingUp those with lookups.
	checking, lookingUp map[place]bool

	// mu guards events.
	mu     sync.Mutex
	events []any
	wake   chan struct{}
}

func (w *endWatch) round(ctx context.Context) error {
	roundEnd := time.NewTimer(roundTime)
	defer roundEnd.Stop()
	if err := w.startRound(ctx, w.readGroups(ctx)); err != nil {
		return err
	}
	if err := w.deliver(w.ends.all()); err != nil {
		return err
	}
	for {
		if err := w.takeEvents(ctx); err != nil {
			return err
		}
		select {
		case <-w.wake:
		case <-roundEnd.C:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// readGroups names no match if Open fails.
func (w *endWatch) readGroups(ctx context.Context) map[place]*group {
	limited, cancel := context.WithTimeout(ctx, w.client.timeout)
	defer cancel()
	results, err := w.Open(limited)
	if err != nil {
		w.report(err, MatchName{})
		return nil
	}
	return w.client.toGroups(results, w.report)
}

func (w *endWatch) startRound(ctx context.Context, groups map[place]*group) error {
	w.ends.prune(groups)
	named := map[string]bool{}
	for _, g := range groups {
		named[g.namespace] = true
		if unknown := w.ends.unknownIn(g); len(unknown) > 0 {
			w.startCheck(ctx, g, unknown)
		}
	}
	w.refusals.prune(named)
	if failure := w.refusals.failure(); failure != nil {
		return failure
	}
	if w.refusals.needsOwnCheck() {
		w.startCheck(ctx, &group{place: place{namespace: w.client.namespace}}, nil)
	}
	return nil
}

// startCheck does nothing while the group's check of an earlier round still runs.
func (w *endWatch) startCheck(ctx context.Context, g *group, matchUIDs []string) {
	if w.checking[g.place] {
		return
	}
	w.checking[g.place] = true
	check := &matchCheck{group: g, client: w.client}
	check.onEnd = func(matchUID string, end *responseBody) { w.tell(endEvent{matchKey{g.place, matchUID}, end}) }
	check.report = func(err error, about MatchName) { w.tell(problemEvent{err, about}) }
	go func() { w.tell(checkedEvent{check, check.run(ctx, matchUIDs)}) }()
}

func (w *endWatch) startLookups(ctx context.Context, check *matchCheck, missing []string) {
	if len(missing) == 0 || w.lookingUp[check.place] {
		return
	}
	w.lookingUp[check.place] = true
	go func() {
		check.lookUp(ctx, missing)
		w.tell(lookedUpEvent{check.place})
	}()
}

func (w *endWatch) tell(event any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, event)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// takeEvents calls OnError, and delivers the ends that are new.
func (w *endWatch) takeEvents(ctx context.Context) error {
	w.mu.Lock()
	events := w.events
	w.events = nil
	w.mu.Unlock()
	for _, event := range events {
		switch e := event.(type) {
		case endEvent:
			if err := w.deliver(w.ends.add(e.key, e.end)); err != nil {
				return err
			}
		case problemEvent:
			w.report(e.err, e.about)
		case checkedEvent:
			delete(w.checking, e.check.place)
			w.refusals.record(e.check.namespace, e.failures, time.Now())
			w.startLookups(ctx, e.check, e.missing)
		case lookedUpEvent:
			delete(w.lookingUp, e.place)
		}
	}
	return nil
}

func (w *endWatch) deliver(ends []*Match) error {
	for _, end := range ends {
		if w.isOver() {
			break
		}
		if err := w.OnEnd(end); err != nil {
			return err
		}
	}
	return nil
}

func (w *endWatch) report(err error, about MatchName) {
	if w.throttle.admits(err, about, time.Now()) && !w.isOver() {
		w.OnError(err, about)
	}
}

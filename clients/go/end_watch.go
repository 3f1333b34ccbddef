package allocator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	roundTime = 500 * time.Millisecond
	// reportTime is when a problem that lasts is reported again.
	reportTime = time.Minute
	// refusedTime is needed because one refusal may come from an allocator that is stopping, or from credentials that are being rotated.
	refusedTime = time.Second
	// unsupportedTime is long enough for an upgrade that began with the backend.
	unsupportedTime = 5 * time.Minute
)

// endWatch runs its checks in the background, so that one silent region delays no other's ends. Only the loop uses its maps.
type endWatch struct {
	EndHandlers
	client *Client
	isOver func() bool
	// news has what the checks have found, as functions for the loop to call. mu guards it.
	news []func() error
	mu   sync.Mutex
	wake chan struct{}
	// groups has the results of this round, and ends their ends. An end that repeats is not asked for again, so it never changes.
	groups map[place]*group
	ends   map[matchKey]*responseBody
	// checking has the groups with a check in progress, and lookingUp those with lookups.
	checking, lookingUp map[place]bool
	// refused has the namespaces for which every endpoint refuses the call.
	refused       map[string]refusal
	reported      map[problem]bool
	reportedSince time.Time
}

type matchKey struct {
	place
	matchUID string
}

// refusal has an error once it has lasted too long.
type refusal struct {
	since time.Time
	err   *Error
}

type problem struct {
	kind  string
	about MatchName
}

func (w *endWatch) round(ctx context.Context) error {
	roundEnd := time.NewTimer(roundTime)
	defer roundEnd.Stop()
	w.groups = w.readGroups(ctx)
	known := w.ends
	w.ends = map[matchKey]*responseBody{}
	for p, g := range w.groups {
		var unknown []string
		for matchUID := range g.results {
			if known[matchKey{p, matchUID}] == nil {
				unknown = append(unknown, matchUID)
			}
		}
		if len(unknown) > 0 {
			w.startCheck(ctx, g, unknown)
		}
	}
	if err := w.failIfRefused(ctx); err != nil {
		return err
	}
	for key, end := range known {
		if err := w.deliver(key, end); err != nil {
			return err
		}
	}
	for {
		w.mu.Lock()
		news := w.news
		w.news = nil
		w.mu.Unlock()
		for _, each := range news {
			if err := each(); err != nil {
				return err
			}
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

func (w *endWatch) report(err error, about MatchName) {
	if time.Since(w.reportedSince) >= reportTime {
		w.reported, w.reportedSince = map[problem]bool{}, time.Now()
	}
	key := problem{fmt.Sprintf("%T", err), about}
	if e := (*Error)(nil); errors.As(err, &e) {
		key.kind = fmt.Sprintln(e.Kind, e.Reason, e.Endpoint, e.Cluster)
	}
	if !w.reported[key] && !w.isOver() {
		w.reported[key] = true
		w.OnError(err, about)
	}
}

// failIfRefused needs the client's own namespace to be refused too, because another may only be a wrong result's.
func (w *endWatch) failIfRefused(ctx context.Context) error {
	own, named := w.client.namespace, map[string]bool{}
	for p := range w.groups {
		named[p.namespace] = true
	}
	maps.DeleteFunc(w.refused, func(namespace string, _ refusal) bool { return !named[namespace] && namespace != own })
	if len(named) == 0 {
		return nil
	}
	isFinal := w.refused[own].err != nil
	for namespace := range named {
		if _, isRefused := w.refused[namespace]; !isRefused {
			return nil
		}
		isFinal = isFinal && w.refused[namespace].err != nil
	}
	if isFinal {
		return w.refused[own].err
	}
	if !named[own] {
		w.startCheck(ctx, &group{place: place{namespace: own}}, nil)
	}
	return nil
}

// tell makes the loop call the function.
func (w *endWatch) tell(news func() error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.news = append(w.news, news)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// startCheck does nothing while the group's check of an earlier round still runs.
func (w *endWatch) startCheck(ctx context.Context, g *group, matchUIDs []string) {
	if w.checking[g.place] {
		return
	}
	w.checking[g.place] = true
	check := &matchCheck{group: g, client: w.client}
	check.onEnd = func(matchUID string, end *responseBody) {
		w.tell(func() error { return w.deliver(matchKey{g.place, matchUID}, end) })
	}
	check.report = func(err error, about MatchName) {
		w.tell(func() error { w.report(err, about); return nil })
	}
	go func() {
		result := check.run(ctx, matchUIDs)
		w.tell(func() error {
			delete(w.checking, g.place)
			w.noteRefusals(g.namespace, result.failures)
			w.startLookups(ctx, check, result.missing)
			return nil
		})
	}()
}

func (w *endWatch) startLookups(ctx context.Context, check *matchCheck, missing []string) {
	if len(missing) == 0 || w.lookingUp[check.place] {
		return
	}
	w.lookingUp[check.place] = true
	go func() {
		check.lookUp(ctx, missing)
		w.tell(func() error { delete(w.lookingUp, check.place); return nil })
	}()
}

func (w *endWatch) noteRefusals(namespace string, failures []*Error) {
	// An invalid request without a reason is from a gateway that does not route the call.
	lacksCall := func(e *Error) bool {
		return e.is(ErrInvalidRequest) && cmp.Or(e.Reason, "UNSUPPORTED") == "UNSUPPORTED"
	}
	if len(failures) == 0 || slices.ContainsFunc(failures, func(e *Error) bool { return !e.is(ErrNotAuthorized) && !lacksCall(e) }) {
		delete(w.refused, namespace)
		return
	}
	r, patience := refusal{since: cmp.Or(w.refused[namespace].since, time.Now())}, refusedTime
	if slices.ContainsFunc(failures, lacksCall) {
		patience = unsupportedTime
	}
	if time.Since(r.since) >= patience {
		r.err = failures[0]
	}
	w.refused[namespace] = r
}

// deliver gives each end of this round's results once.
func (w *endWatch) deliver(key matchKey, end *responseBody) error {
	g := w.groups[key.place]
	if g == nil || g.results[key.matchUID] == nil || w.ends[key] != nil {
		return nil
	}
	w.ends[key] = end
	for _, result := range g.results[key.matchUID] {
		if w.isOver() {
			break
		}
		m := end.toMatch(g.namespace, g.endpoint)
		m.State, m.Outcome, m.Name, m.MatchUID, m.MatchID = "Ended", cmp.Or(m.Outcome, OutcomeUnknown), result.Name, result.MatchUID, result.MatchID
		m.Fleet, m.World, m.Region = cmp.Or(result.Fleet, m.Fleet), cmp.Or(result.World, m.World), cmp.Or(result.Region, m.Region)
		if err := w.OnEnd(m); err != nil {
			return err
		}
	}
	return nil
}

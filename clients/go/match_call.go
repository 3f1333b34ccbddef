package allocator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// question is one call of the match service. Every request is safe to repeat, so it only combines what its clusters say.
type question struct {
	method    string
	body      []byte
	endpoints []*endpoint
	// isExact says that only one cluster can have the match, and hasOthers that the caller has other clusters to go on with.
	sameCluster, isExact, hasOthers bool
	// withGeneration replaces body at the endpoints that know generations.
	withGeneration []byte
	// deadline is zero for that of the context or the client.
	deadline time.Time
}

type answer struct {
	*responseBody
	url string
}

// doubts keep a match from being called ended or unknown while a cluster that may have it has not said so.
var doubts = []error{ErrOutcomeUnknown, ErrOverloaded, ErrUnavailable, ErrNotAuthorized, ErrServerEnded, ErrInvalidRequest}

const (
	rankUnknown = iota
	rankEnded
	rankRunning
)

func (a *answer) rank() int {
	switch {
	case a == nil || a.Result == NotFound:
		return rankUnknown
	case a.State == "Ended" || a.Result == AlreadyEnded:
		return rankEnded
	}
	return rankRunning
}

func (c *Client) ask(ctx context.Context, q question) (*answer, error) {
	deadline, open, errors := cmp.Or(q.deadline, c.deadline(ctx, 0)), slices.Clone(q.endpoints), map[*endpoint]*Error{}
	isFair := time.Until(deadline) >= fairTimeout
	var best *answer
	isRead := q.method != "confirm" && q.method != "end"
	isDone := func() bool { return best.rank() == rankRunning && isRead }
	for round := 0; len(open) > 0 && !isDone(); round++ {
		if round > 0 && !c.budget.pause(ctx, round, open, errors, deadline) {
			break
		}
		queue := preferring(open, func(e *endpoint) bool { return !e.isDown() })
		for i, e := range queue {
			if e.isDown() {
				if e.recheck(); isDone() {
					continue
				}
			}
			started, limit := time.Now(), max(time.Millisecond, time.Until(deadline))
			if round == 0 || i < len(queue)-1 {
				limit = min(limit/2, firstAttempt<<min(round, 16))
			}
			a, err := q.send(ctx, e, limit)
			// One failure must not let another cluster's leaked server pass for the current one, or leave a cluster out of a list.
			mayMissCurrent := isRead && !q.isExact && !q.sameCluster && len(q.endpoints) > 1
			if (mayMissCurrent || q.hasOthers) && !e.isDown() && err.is(ErrUnavailable, ErrOverloaded) && time.Since(started) < limit/2 {
				a, err = q.send(ctx, e, limit/2)
			}
			hasFailed := err.is(ErrUnavailable, ErrOutcomeUnknown)
			isOpen := (hasFailed && !q.hasOthers) || err.is(ErrOverloaded)
			if !isOpen {
				open = slices.DeleteFunc(open, func(each *endpoint) bool { return each == e })
			}
			if !isOpen || !errors[e].is(ErrOutcomeUnknown) {
				errors[e] = err
			}
			switch {
			case err == nil:
				c.budget.earn()
				if q.sameCluster || (q.isExact && a.rank() > rankUnknown) {
					return a, nil
				}
				// A replacement may run beside a lost server in another cluster, so the highest generation wins.
				if best == nil || cmp.Or(a.rank()-best.rank(), a.Generation-best.Generation, parseTime(a.StartedAt).Compare(parseTime(best.StartedAt))) > 0 {
					best = a
				}
			case isCanceled(ctx), err.is(ErrServerEnded) && (q.sameCluster || q.isExact), err.is(ErrMatchNotFound) && q.sameCluster:
				return nil, withContext(ctx, err)
			case hasFailed && err.Reason == "" && isFair: // With a reason, the failure is behind the allocator.
				e.markDown(started)
			}
		}
	}
	for e, err := range errors {
		if best.rank() == rankRunning && err != nil && (err.is(ErrServerEnded) || err.Reason == "UNSUPPORTED") {
			delete(errors, e)
		}
	}
	first := func(kinds ...error) *Error {
		for _, kind := range kinds {
			for _, e := range q.endpoints {
				if errors[e].is(kind) && errors[e].Reason != "UNKNOWN_REGION" {
					return errors[e]
				}
			}
		}
		return nil
	}
	if doubt := first(doubts...); doubt != nil && !isDone() {
		return nil, withContext(ctx, doubt)
	} else if best != nil {
		return best, nil
	} else if err := first(ErrMatchNotFound); err != nil {
		return nil, err
	}
	return nil, errors[q.endpoints[0]]
}

func (q question) send(ctx context.Context, e *endpoint, limit time.Duration) (*answer, *Error) {
	end, refusal := time.Now().Add(limit), unsupported(e, "matches", "cannot find matches")
	if e.isDown() || !e.has("matches") {
		if err := e.probe(ctx, limit); err != nil {
			return nil, err
		} else if !e.has("matches") {
			return nil, refusal
		}
	}
	if q.withGeneration != nil && e.has("current-server") {
		q.body = q.withGeneration
	}
	r, failure := e.send(ctx, q.body, "/matches/"+q.method, "", time.Until(end))
	kind := ErrUnavailable
	if (failure == nil || failure.wasConnected) && (q.method == "confirm" || q.method == "end") {
		kind = ErrOutcomeUnknown
	}
	if mayBeStale := failure != nil && failure.wasConnected && !failure.isTimeout; mayBeStale {
		r, failure = e.send(ctx, q.body, "/matches/"+q.method, "", time.Until(end))
	}
	if failure != nil {
		return nil, e.error(kind, failure.message)
	}
	// Without one of these fields, the response is not the allocator's.
	if b := &r.body; r.status == 200 && (b.GameServerName != "" || b.State != "" || b.Result != "" || b.Matches != nil) {
		return &answer{b, e.url}, nil
	}
	if r.status != 200 && !e.has("matches") {
		return nil, refusal
	}
	if err := r.toError(e.url); r.status != 200 && !(err.is(ErrOutcomeUnknown) && kind == ErrUnavailable) {
		return nil, err
	}
	return nil, e.error(kind, fmt.Sprintf("unexpected response: HTTP %d", r.status))
}

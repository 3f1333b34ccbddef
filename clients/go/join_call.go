package allocator

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// minLoadRepeat paces the repeats for a loading match, in case the allocator does not hold the request.
const minLoadRepeat = 100 * time.Millisecond

// JoinMatch holds seats in one running match, for all the players or none. It fails with ErrNoServer if the match cannot
// take them, and otherwise like Confirm. It waits for a match that is loading.
func (c *Client) JoinMatch(ctx context.Context, match MatchName, seats Seats) (*Match, error) {
	if err := seats.validate(); err != nil {
		return nil, err
	}
	q, fields, own, err := c.questionAbout("join", match)
	if err != nil {
		return nil, err
	}
	q.deadline = c.deadline(ctx, 0)
	a, err := c.join(ctx, q, fields, seats, own)
	if err != nil {
		return nil, err
	}
	return a.toMatch(cmp.Or(match.Namespace, c.namespace), a.source.url), nil
}

func (c *Client) join(ctx context.Context, q question, name map[string]any, seats Seats, own *knownServer) (*answer, error) {
	fields := maps.Clone(name)
	fields["players"], fields["list"], fields["holdSeconds"] = seats.Players, seats.list(), seats.holdSeconds()
	q = q.with(fields, nil)
	if !q.asksAll() {
		return c.joinInTurn(ctx, q)
	}
	// Separate clusters do not know each other's servers, and each would seat the players on its own.
	lookup, refusals := q, map[string]error{}
	lookup.method = "resolve"
	for {
		found, err := c.askForMatch(ctx, lookup, name, own)
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(found.Servers, func(each responseBody) bool {
			return each.State == "Running" && each.GameServerName == found.GameServerName
		})
		// Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
		if at < 0 {
			return c.joinInTurn(ctx, q)
		}
		matchUID := found.Servers[at].MatchUID
		if refusals[matchUID] != nil {
			return nil, refusals[matchUID]
		}
		fields["gameServerName"], fields["matchUid"] = found.GameServerName, matchUID
		exact := q.with(fields, nil)
		exact.isExact, exact.endpoints = true, []*endpoint{found.source}
		a, err := c.joinInTurn(ctx, exact)
		// The server may just have been replaced.
		if !errors.Is(err, ErrServerEnded) && !errors.Is(err, ErrMatchNotFound) {
			return a, err
		}
		refusals[matchUID] = err
	}
}

// joinCall asks one endpoint at a time, so that no two clusters hold the seats.
type joinCall struct {
	question
	isFair bool
	// open has the endpoints that are worth another attempt, and unknown those where the seats may be held.
	open              []*endpoint
	failures, unknown map[*endpoint]*Error
}

func (c *Client) joinInTurn(ctx context.Context, q question) (*answer, error) {
	j := joinCall{q, time.Until(q.deadline) >= fairTimeout, slices.Clone(q.endpoints), map[*endpoint]*Error{}, map[*endpoint]*Error{}}
	for round := 0; len(j.queue()) > 0; round++ {
		if round > 0 && !c.matchBudget.pause(ctx, round, j.queue(), j.failures, q.deadline) {
			break
		}
		for _, e := range q.endpoints {
			e.recheck()
		}
		for _, e := range j.queue() {
			if !slices.Contains(j.queue(), e) {
				continue
			}
			a, err := j.attempt(ctx, e, round)
			if err == nil {
				c.matchBudget.earn()
				return a, nil
			}
			if final := j.note(e, err); final != nil || isCanceled(ctx) {
				return nil, withContext(ctx, cmp.Or(final, err))
			}
		}
	}
	refusal := cmp.Or(q.first(j.failures, doubts...), q.first(j.failures, ErrMatchNotFound), j.failures[q.endpoints[0]])
	return nil, withContext(ctx, j.unlessUnknown(refusal))
}

func (j *joinCall) remaining() time.Duration { return max(time.Millisecond, time.Until(j.deadline)) }

// queue stays at a cluster that may hold the seats, if another could have a second server for the ID.
func (j *joinCall) queue() []*endpoint {
	stays := len(j.unknown) > 0 && j.asksAll()
	queue := preferring(j.open, func(e *endpoint) bool { return !e.isDown() })
	return slices.DeleteFunc(queue, func(e *endpoint) bool { return stays && j.unknown[e] == nil })
}

// attempt repeats the request while the match loads, and once if its connection may have been stale.
func (j *joinCall) attempt(ctx context.Context, e *endpoint, round int) (*answer, *Error) {
	limit := j.remaining()
	if isLastChance := round > 0 && len(j.queue()) == 1; !isLastChance {
		limit = min(limit/2, firstAttempt<<min(round, 16))
	}
	for hasRepeated := false; ; {
		started := time.Now()
		a, err := j.send(ctx, e, limit)
		elapsed := time.Since(started)
		if err.is(ErrOutcomeUnknown) {
			j.unknown[e] = err
		}
		switch {
		case err == nil || isCanceled(ctx):
			return a, err
		case err.isLoading && j.remaining() >= fairTimeout:
			time.Sleep(minLoadRepeat - elapsed)
			limit = min(j.remaining(), firstAttempt)
		case err.is(ErrOutcomeUnknown) && !hasRepeated && elapsed < limit/2:
			hasRepeated, limit = true, min(j.remaining(), limit)
		default:
			if err.isUnreachable() && j.isFair {
				e.markDown(started)
			}
			return nil, err
		}
	}
}

// note returns an error that no other endpoint can change, or nil.
func (j *joinCall) note(e *endpoint, err *Error) *Error {
	switch isGone := err.is(ErrServerEnded, ErrMatchNotFound); {
	// Players who hold seats are never refused as too many.
	case err.Reason == "MATCH_FULL", isGone && j.sameCluster, err.is(ErrServerEnded) && j.isExact:
		return err
	case err.is(ErrNoServer), err.Reason == "INVALID_REQUEST":
		return j.unlessUnknown(err)
	case isGone:
		delete(j.unknown, e)
	}
	if !err.isOutage() {
		j.open = slices.DeleteFunc(j.open, func(each *endpoint) bool { return each == e })
	}
	j.failures[e] = err
	return nil
}

// unlessUnknown replaces a refusal, which would tell the caller that nothing is held.
func (j *joinCall) unlessUnknown(refusal *Error) *Error {
	return cmp.Or(j.first(j.unknown, ErrOutcomeUnknown), refusal)
}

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
		return c.newJoinCall(q).run(ctx)
	}
	// Separate clusters do not know each other's servers, and each would seat the players on its own.
	lookup, gone := q, map[string]error{}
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
			return c.newJoinCall(q).run(ctx)
		}
		matchUID := found.Servers[at].MatchUID
		if gone[matchUID] != nil {
			return nil, gone[matchUID]
		}
		fields["gameServerName"], fields["matchUid"] = found.GameServerName, matchUID
		exact := q.with(fields, nil)
		exact.isExact, exact.endpoints = true, []*endpoint{found.source}
		a, err := c.newJoinCall(exact).run(ctx)
		// The server may just have been replaced.
		if !errors.Is(err, ErrServerEnded) && !errors.Is(err, ErrMatchNotFound) {
			return a, err
		}
		gone[matchUID] = err
	}
}

// joinCall owns the requests and the waits of one join. It asks one endpoint at a time, and only one that its state allows.
// It records every lost request there, so that no two clusters hold the seats. It fails with that state's error.
type joinCall struct {
	question
	state  *joinState
	budget *retryBudget
	// isFair says that the join has enough time for a failure to count against its endpoint.
	isFair bool
}

func (c *Client) newJoinCall(q question) *joinCall {
	return &joinCall{question: q, state: newJoinState(q), budget: c.matchBudget, isFair: time.Until(q.deadline) >= fairTimeout}
}

func (j *joinCall) run(ctx context.Context) (*answer, error) {
	for round := 0; len(j.state.candidates()) > 0; round++ {
		if round > 0 && !j.budget.pause(ctx, round, j.state.candidates(), j.state.errors, j.deadline) {
			break
		}
		for _, e := range j.endpoints {
			e.recheck()
		}
		for _, e := range j.state.candidates() {
			// An earlier reply in this round may have ruled it out.
			if !j.state.mayAsk(e) {
				continue
			}
			a, err := j.attempt(ctx, e, round)
			if err == nil {
				j.budget.earn()
				return a, nil
			}
			j.state.record(e, err)
			if isCanceled(ctx) {
				return nil, context.Canceled
			}
		}
	}
	return nil, withContext(ctx, j.state.failure())
}

func (j *joinCall) remaining() time.Duration { return max(time.Millisecond, time.Until(j.deadline)) }

// attempt repeats the request while the match loads, and once if its connection may have been stale.
func (j *joinCall) attempt(ctx context.Context, e *endpoint, round int) (*answer, *Error) {
	limit := j.remaining()
	if isLastChance := round > 0 && len(j.state.candidates()) == 1; !isLastChance {
		limit = min(limit/2, firstAttempt<<min(round, 16))
	}
	for hasRepeated := false; ; {
		started := time.Now()
		a, err := j.send(ctx, e, limit)
		elapsed := time.Since(started)
		switch {
		case err == nil || isCanceled(ctx):
			return a, err
		case err.isLoading && j.remaining() >= fairTimeout:
			time.Sleep(minLoadRepeat - elapsed)
			limit = min(j.remaining(), firstAttempt)
		case err.is(ErrOutcomeUnknown) && !hasRepeated && elapsed < limit/2:
			j.state.record(e, err)
			hasRepeated, limit = true, min(j.remaining(), limit)
		default:
			if err.isUnreachable() && j.isFair {
				e.markDown(started)
			}
			return nil, err
		}
	}
}

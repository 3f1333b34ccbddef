package allocator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// question is one call of the match service. Every request is safe to repeat, so it only combines what its clusters say.
type question struct {
	method    string
	body      []byte
	endpoints []*endpoint
	// isExact says that only one cluster can have the match, and hasOthers that the caller has other clusters to go on with.
	sameCluster, isExact, hasOthers bool
	// needsEvery is set for an end by ID. It excuses no outage, because the server that it has ended may be a second one, without the players.
	needsEvery bool
	// withGeneration replaces body at the endpoints that know generations.
	withGeneration []byte
	// deadline is zero for that of the context or the client.
	deadline time.Time
	// early is set for the lookup before a confirmation. It gets each response as it arrives.
	early *earlyConfirmation
}

type answer struct {
	*responseBody
	source *endpoint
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

// isFound says whether the answer stands without the clusters that are unreachable. After a crash, the match may go on in one of them.
func (a *answer) isFound() bool {
	return a.rank() == rankRunning || (a.Result == AlreadyEnded && (a.EndReason == "MatchEnded" || a.EndReason == "Completed"))
}

// bestFirst lets the highest generation win, because a replacement may run beside a lost server in another cluster.
func bestFirst(a, b *answer) int {
	return cmp.Or(b.rank()-a.rank(), b.Generation-a.Generation, parseTime(b.StartedAt).Compare(parseTime(a.StartedAt)))
}

func (e *Error) isOutage() bool { return e.is(ErrUnavailable, ErrOutcomeUnknown, ErrOverloaded) }

// isUnreachable is false with a reason, because the allocator has then responded, and the failure is behind it.
func (e *Error) isUnreachable() bool {
	return e.is(ErrUnavailable, ErrOutcomeUnknown) && e.Reason == ""
}

func isShared(err error) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && failure.Reason == "SERVER_SHARED"
}

func (q question) asksAll() bool { return !q.isExact && !q.sameCluster && len(q.endpoints) > 1 }

// with sets the bodies. current has the servers with the highest generation.
func (q question) with(fields map[string]any, current []*answer) question {
	q.body = encode(fields)
	if len(current) > 0 && current[0].Generation > 0 {
		fields = maps.Clone(fields)
		fields["generation"], fields["nonce"] = current[0].Generation, current[0].Nonce
		q.withGeneration = encode(fields)
	}
	return q
}

// askForMatch succeeds without an unreachable cluster, unless that is known to have the match, or the call is an end.
// own is the server that this client got for the ID, or nil.
func (c *Client) askForMatch(ctx context.Context, q question, fields map[string]any, own *knownServer) (*answer, error) {
	q.deadline = cmp.Or(q.deadline, c.deadline(ctx, 0))
	q.needsEvery = q.method == "end" && q.asksAll() && fields["region"] == ""
	var current []*answer
	var known []knownServer
	if q.method == "confirm" && q.asksAll() {
		// Separate clusters do not know each other's servers. Without the highest generation, each confirms its own.
		lookup := q.with(fields, nil)
		lookup.method, lookup.hasOthers, lookup.deadline = "resolve", true, time.Now().Add(min(time.Until(q.deadline)/2, 2*firstAttempt))
		lookup.early = newEarlyConfirmation(time.Until(q.deadline), fields)
		found, _ := c.ask(ctx, lookup)
		lookup.early.stop()
		for _, a := range found {
			if a.isFound() && a.Generation == found[0].Generation {
				current, known = append(current, a), append(known, knownServer{name: a.GameServerName, endpoint: a.source})
			}
		}
		outrankLeaked(current, found)
	}
	answers, err := c.ask(ctx, q.with(fields, current))
	// The refusal may be that of a leaked server.
	if own != nil && isShared(err) {
		if _, outage := c.askAtHome(ctx, *own, q, fields, nil); outage != nil {
			return nil, outage
		}
	}
	if err != nil {
		return nil, err
	}
	isReplaced := slices.Concat(current, answers)[0].Generation >= replacement
	if own != nil && !isReplaced && (q.method != "get" || own.followsFailover) {
		known = append(known, *own)
	}
	for _, server := range known {
		if slices.ContainsFunc(answers, func(a *answer) bool { return a.GameServerName == server.name }) {
			continue
		}
		more, err := c.askAtHome(ctx, server, q, fields, current)
		if err != nil {
			return nil, err
		}
		answers = append(answers, more...)
	}
	if names := tiedServers(answers); len(names) > 1 && q.asksAll() && (q.method == "get" || q.method == "resolve") {
		message := fmt.Sprintf("the match runs on game servers %s: name one, or end the other", strings.Join(names, " and "))
		return nil, &Error{Kind: ErrInvalidRequest, Reason: "INVALID_REQUEST", Message: message}
	}
	return slices.MinFunc(answers, bestFirst), nil
}

// tiedServers returns the names of the running servers with the highest generation. Nothing shows which of them has the players.
func tiedServers(answers []*answer) []string {
	// The key is the match's UID, because several URLs may lead to one server.
	names, highest := map[string]string{}, 0
	for _, a := range answers {
		servers := a.Servers
		if len(servers) == 0 {
			servers = []responseBody{*a.responseBody}
		}
		for _, each := range servers {
			if (each.State != "Running" && each.State != "Loading") || each.Generation < highest {
				continue
			}
			if each.Generation > highest {
				clear(names)
			}
			names[each.MatchUID], highest = each.GameServerName, each.Generation
		}
	}
	return slices.Sorted(maps.Values(names))
}

// outrankLeaked raises the generation if all current servers were leaked by a call whose match is over.
// An ended match has a nonce if its call returned it after a failover.
func outrankLeaked(current, found []*answer) {
	for _, a := range current {
		isOver := func(server responseBody) bool { return server.State == "Ended" && server.Nonce == a.Nonce }
		if a.Nonce == "" || !slices.ContainsFunc(found, func(b *answer) bool { return slices.ContainsFunc(b.Servers, isOver) }) {
			return
		}
	}
	for _, a := range current {
		a.Generation++
	}
}

// askAtHome asks only the cluster of a known server. It fails if that is unreachable, and ignores its refusals.
func (c *Client) askAtHome(ctx context.Context, server knownServer, q question, fields map[string]any, current []*answer) ([]*answer, error) {
	if server.region != "" {
		fields = maps.Clone(fields)
		fields["region"] = server.region
	} else if !q.sameCluster {
		q.endpoints = []*endpoint{server.endpoint}
	}
	q.sameCluster, q.needsEvery = true, false
	answers, err := c.ask(ctx, q.with(fields, current))
	if failure, ok := errors.AsType[*Error](err); ok && !failure.isOutage() {
		return nil, nil
	}
	return answers, err
}

// ask returns the best answer first.
func (c *Client) ask(ctx context.Context, q question) ([]*answer, error) {
	deadline, open, failures := cmp.Or(q.deadline, c.deadline(ctx, 0)), slices.Clone(q.endpoints), map[*endpoint]*Error{}
	isFair, isDone := time.Until(deadline) >= fairTimeout, false
	var answers []*answer
	// An end starts no further round once it has found its match, because a rematch may take the ID meanwhile.
	for round := 0; len(open) > 0 && !isDone; round++ {
		if round > 0 && !c.matchBudget.pause(ctx, round, open, failures, deadline) {
			break
		}
		for _, e := range q.endpoints {
			e.recheck()
		}
		for groups := q.groups(open); len(groups) > 0 && (!isDone || q.needsEvery); groups = groups[1:] {
			limit := max(time.Millisecond, time.Until(deadline))
			if isLastChance := round > 0 && len(groups) == 1 && len(groups[0]) == 1; !isLastChance {
				limit = min(limit/2, firstAttempt<<min(round, 16))
			}
			for i, o := range atOnce(groups[0], func(e *endpoint) outcome { return q.attempt(ctx, e, limit, round, isFair) }) {
				e, err := groups[0][i], o.err
				isOpen := (err.isOutage() && !q.hasOthers) || err.is(ErrOverloaded)
				if !isOpen {
					open = slices.DeleteFunc(open, func(each *endpoint) bool { return each == e })
				}
				if !isOpen || !failures[e].is(ErrOutcomeUnknown) {
					failures[e] = err
				}
				switch {
				case err == nil:
					c.matchBudget.earn()
					answers = append(answers, o.answer)
					slices.SortStableFunc(answers, bestFirst)
					isDone = answers[0].isFound() || q.sameCluster || (!q.asksAll() && o.answer.rank() > rankUnknown)
				case isCanceled(ctx), isShared(err) && !q.needsEvery, err.is(ErrServerEnded) && (q.sameCluster || q.isExact), err.is(ErrMatchNotFound) && q.sameCluster:
					return nil, withContext(ctx, err)
				}
			}
		}
	}
	if err := q.partlyEnded(answers, failures); err != nil {
		return nil, withContext(ctx, err)
	}
	// A cluster that refuses a write would refuse every later one too, so the caller must learn of it.
	needsAll := q.asksAll() && (q.method == "confirm" || q.method == "end")
	maps.DeleteFunc(failures, func(_ *endpoint, err *Error) bool {
		return err == nil || (isDone && (!needsAll || err.isOutage() || err.is(ErrServerEnded) || err.Reason == "UNSUPPORTED"))
	})
	if doubt := q.first(failures, doubts...); doubt != nil {
		return nil, withContext(ctx, doubt)
	} else if len(answers) > 0 {
		return answers, nil
	}
	return nil, cmp.Or(q.first(failures, ErrMatchNotFound), failures[q.endpoints[0]])
}

// partlyEnded returns nil unless an end by ID has found a server, and could not ask every cluster.
func (q question) partlyEnded(answers []*answer, failures map[*endpoint]*Error) *Error {
	var silent []string
	for _, e := range q.endpoints {
		if failures[e].isOutage() {
			silent = append(silent, e.url)
		}
	}
	if !q.needsEvery || len(silent) == 0 || len(answers) == 0 || answers[0].rank() == rankUnknown {
		return nil
	}
	const format = "the match has ended on game server %s, but may still run at %s, which could not be asked: repeat the call, or pass the allocation's result"
	return &Error{Kind: ErrUnavailable, Reason: "UNAVAILABLE", Message: fmt.Sprintf(format, answers[0].GameServerName, strings.Join(silent, " or "))}
}

// first returns a failure of the first kind that has one. A URL that does not know the region says nothing about the match.
func (q question) first(failures map[*endpoint]*Error, kinds ...error) *Error {
	for _, kind := range kinds {
		for _, e := range q.endpoints {
			if failures[e].is(kind) && failures[e].Reason != "UNKNOWN_REGION" {
				return failures[e]
			}
		}
	}
	return nil
}

// groups orders the endpoints. Those of a group are asked at once.
func (q question) groups(open []*endpoint) (groups [][]*endpoint) {
	if !q.asksAll() {
		for _, e := range preferring(open, func(e *endpoint) bool { return !e.isDown() }) {
			groups = append(groups, []*endpoint{e})
		}
		return groups
	}
	var responsive, silent []*endpoint
	for _, e := range open {
		if e.isSkipped() {
			silent = append(silent, e)
		} else {
			responsive = append(responsive, e)
		}
	}
	return slices.DeleteFunc([][]*endpoint{responsive, silent}, func(group []*endpoint) bool { return len(group) == 0 })
}

type outcome struct {
	answer *answer
	err    *Error
}

func (q question) attempt(ctx context.Context, e *endpoint, limit time.Duration, round int, isFair bool) outcome {
	started, wasDown := time.Now(), e.isDown()
	a, err := q.send(ctx, e, limit)
	isQuick := time.Since(started) < limit/2
	// A player may be waiting for a get, so it is not repeated after a timeout.
	waitsAgain := !isQuick && !e.isSilent.Load() && q.method != "get"
	// One failure must not let another cluster's leaked server pass for the current one, or leave a cluster out of a list.
	asksTwice := (q.asksAll() && (isQuick || waitsAgain)) || (isQuick && !wasDown && q.hasOthers)
	if asksTwice && round == 0 && err.isOutage() {
		if second, secondErr := q.send(ctx, e, limit/2); !(err.is(ErrOutcomeUnknown) && secondErr.isOutage()) {
			a, err = second, secondErr
		}
	}
	if err.isUnreachable() && isFair && !isCanceled(ctx) {
		e.markDown(started)
		if q.asksAll() && (wasDown || (waitsAgain && limit >= distant)) {
			e.isSilent.Store(e.isDown())
		}
	}
	if err == nil && q.early != nil {
		q.early.add(ctx, a)
	}
	return outcome{a, err}
}

func (q question) send(ctx context.Context, e *endpoint, limit time.Duration) (*answer, *Error) {
	feature, effect := "matches", "cannot find matches"
	if q.method == "join" {
		feature, effect = "match-join", "cannot join matches"
	} else if q.method == "check" {
		feature, effect = "match-check", "cannot report ended matches"
	}
	end, refusal := time.Now().Add(limit), unsupported(e, feature, effect)
	if e.isDown() || !e.has(feature) {
		if err := e.probe(ctx, limit); err != nil {
			return nil, err
		} else if !e.has(feature) {
			return nil, refusal
		}
	}
	if q.withGeneration != nil {
		q.body = q.withGeneration
	}
	r, failure := e.send(ctx, q.body, "/matches/"+q.method, "", time.Until(end))
	kind := ErrUnavailable
	if (failure == nil || failure.wasConnected) && (q.method == "confirm" || q.method == "end" || q.method == "join") {
		kind = ErrOutcomeUnknown
	}
	// A join repeats by itself, because it must know of every request that was lost.
	if mayBeStale := failure != nil && failure.wasConnected && !failure.isTimeout; mayBeStale && q.method != "join" {
		r, failure = e.send(ctx, q.body, "/matches/"+q.method, "", time.Until(end))
	}
	if failure != nil {
		return nil, e.error(kind, failure.message)
	}
	if r.status == 200 && q.isAnswer(&r.body) {
		return &answer{&r.body, e}, nil
	}
	if r.status != 200 && !e.has(feature) {
		return nil, refusal
	}
	if err := r.toError(e.url); r.status != 200 && !(err.is(ErrOutcomeUnknown) && kind == ErrUnavailable) {
		return nil, err
	}
	return nil, e.error(kind, fmt.Sprintf("unexpected response: HTTP %d", r.status))
}

// isAnswer tells the allocator's response from a gateway's own, which may also have the status 200.
func (q question) isAnswer(b *responseBody) bool {
	switch q.method {
	case "get", "resolve":
		return b.State != ""
	case "list":
		return b.Matches != nil
	case "end":
		return b.Result == Ended || b.Result == AlreadyEnded || b.Result == NotFound
	case "check":
		return b.check != nil
	}
	return b.GameServerName != ""
}

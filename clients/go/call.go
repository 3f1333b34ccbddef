package allocator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// A first request to a distant cluster can take this long, because it needs a new connection.
	distant = 1500 * time.Millisecond

	firstAttempt = 2 * time.Second
	// minRetry is the time below which a retry would probably end with an unknown outcome.
	minRetry = 250 * time.Millisecond
	// fairTimeout is the time below which a call may fail at a healthy endpoint, and so does not make other calls avoid one.
	fairTimeout = 500 * time.Millisecond
	// afterWait is left for the allocation after a wait.
	afterWait = 500 * time.Millisecond
	// maxLoads is the number of servers that the allocator tries for a request with Load.
	maxLoads = 3
	// minLoad is the time below which another cluster's server would only be left loading.
	minLoad = time.Second
	maxWait = 50 * time.Second
	maxTurn = 8 * time.Second
)

// precedence orders the errors of endpoints that fail in different ways.
var precedence = []error{ErrNoServer, ErrOverloaded, ErrUnavailable, ErrInvalidRequest, ErrNotAuthorized}

// call owns one allocation's attempts: which endpoint gets the next, for how long, and when to give up.
// It remembers each attempt that may have taken a server, until that cluster gives a definite response for the key.
// If it runs out of endpoints or time meanwhile, it fails with ErrOutcomeUnknown, and trail tells a repeat where to look.
type call struct {
	plan
	budget            *retryBudget
	endpoints         []*endpoint
	timeout           time.Duration
	deadline, waitEnd time.Time
	// sameCluster says that every endpoint leads to the same cluster.
	sameCluster bool
	// open lists the endpoints that are worth another attempt.
	open   []*endpoint
	errors map[*endpoint]*Error
	// unknown has the endpoints at which a server may have been allocated, and under nil, a cluster behind one.
	unknown map[*endpoint]*Error
	// trail is where a repeat must look first, if the call ends with an unknown outcome.
	trail placement
	// earlier lists the endpoints that come first even while they are down, because they may have the match.
	earlier []*endpoint
	home    home
	// nonce tells a server that this call has leaked from one that an earlier call gave to players.
	nonce uint64
	// passed counts the servers and clusters that earlier keys led to.
	passed map[string]int
	round  int
	// isOver is set by an error that rules out any further attempt.
	isOver bool
	// These are for the header Stadion-Call.
	hasNextCluster, wasOverloaded bool
}

func (c *call) run(ctx context.Context) (*responseBody, *endpoint, error) {
	c.nonce = rand.Uint64()
	for ; len(c.open) > 0 && (c.round == 0 || c.pause(ctx)); c.round++ {
		body, e := c.tryEndpoints(ctx)
		if body != nil {
			c.budget.earn()
			c.reportDelivery(ctx, body, e)
			return body, e, nil
		}
		if c.isOver {
			return nil, nil, withContext(ctx, c.errors[e])
		}
	}
	if isCanceled(ctx) {
		return nil, nil, context.Canceled
	}
	for _, err := range c.unknown {
		return nil, nil, withContext(ctx, err)
	}
	// A failed load is reported first, because it says more than another cluster's shortage.
	for _, e := range c.endpoints {
		if err := c.errors[e]; err != nil && err.Reason == "LOAD_TIMEOUT" {
			return nil, nil, err
		}
	}
	for _, kind := range precedence {
		for _, e := range c.endpoints {
			if c.errors[e].is(kind) {
				return nil, nil, withContext(ctx, cmp.Or(c.silentHome(c.errors[e]), c.errors[e]))
			}
		}
	}
	return nil, nil, withContext(ctx, &Error{Kind: ErrUnavailable, Message: "the deadline passed before any attempt"})
}

// reportDelivery tells the allocator which of the match's servers the players get after a failover.
// If that fails, a confirmation keeps them all.
func (c *call) reportDelivery(ctx context.Context, body *responseBody, e *endpoint) {
	c.resolve(e)
	if !c.isMatch || c.isDryRun || c.confirms != "" || len(c.unknown) == 0 || !e.hasKeys() {
		return
	}
	annotations := body.Metadata.Annotations
	mark := encode(map[string]any{
		"namespace": c.body["namespace"], "matchId": annotations["match"], "gameServerName": body.GameServerName,
		"matchUid": annotations["stadion.dev/match-id"], "generation": replacement*len(c.replaces) + 1,
	})
	e.send(ctx, mark, "/matches/mark", "", max(time.Millisecond, min(firstAttempt/2, c.remaining())))
}

// isCanceled ignores the context's deadline, because the call ends by then with an error that says more.
func isCanceled(ctx context.Context) bool { return ctx.Err() == context.Canceled }

func (c *call) remaining() time.Duration { return time.Until(c.deadline) }

func (c *call) giveUpOn(e *endpoint) {
	c.open = slices.DeleteFunc(c.open, func(each *endpoint) bool { return each == e })
}

// isSearch says that the call names a match that any of several clusters may have.
func (c *call) isSearch() bool { return c.namesMatch && !c.sameCluster && len(c.endpoints) > 1 }

// mayHaveMatch keeps an endpoint in the call. Another cluster's "no server" says nothing about a match that runs in this one.
func (c *call) mayHaveMatch(e *endpoint) bool {
	hasTime := c.timeout-c.remaining() < min(longOutage, c.timeout/3)
	return c.isSearch() && hasTime && !c.errors[e].is(ErrNoServer) && !e.isInLongOutage()
}

func (c *call) tryEndpoints(ctx context.Context) (*responseBody, *endpoint) {
	var queue, down []*endpoint
	for _, e := range c.open {
		if !e.isDown() || c.staysAt(e) || (c.round == 0 && slices.Contains(c.earlier, e)) {
			queue = append(queue, e)
			continue
		}
		down = append(down, e)
		if len(c.endpoints) > 1 {
			e.recheck()
		}
	}
	queue = append(queue, down...)
	hasResponse := false
	for i, e := range queue {
		if isCanceled(ctx) || c.remaining() <= 0 || (hasResponse && slices.Contains(down, e) && e.failedRecently() && !c.mayHaveMatch(e)) {
			continue
		}
		c.hasNextCluster = !c.sameCluster && !c.staysAt(e) && i+1 < len(queue) && !queue[i+1].isDown()
		body, err := c.tryEndpoint(ctx, e, i == len(queue)-1)
		if body == nil {
			c.record(e, err)
		}
		if body != nil || c.isOver {
			return body, e
		}
		hasResponse = hasResponse || err.is(ErrNoServer, ErrOverloaded)
		// The allocator has asked the other clusters, and asking them again would only delay the wait.
		waitsHere := c.round == 0 && c.isMultiCluster && c.canWaitAt(e)
		if waitsHere || c.staysAt(e) || (err.is(ErrNoServer) && c.sameCluster) {
			break
		}
	}
	c.prune(queue)
	return nil, nil
}

// record sets isOver for an error that no other endpoint can change.
func (c *call) record(e *endpoint, err *Error) {
	// A match that has a server must not get another from the next cluster.
	c.isOver = c.isOver || err.is(ErrServerEnded) || err.Reason == "KEY_REUSED"
	c.errors[e] = err
	if !c.hasNextCluster {
		c.wasOverloaded = err.is(ErrOverloaded)
	}
	if err.is(ErrInvalidRequest, ErrNotAuthorized) {
		c.giveUpOn(e)
	}
	// Waiting would only use up more servers of a build that does not load.
	if err.Reason == "LOAD_TIMEOUT" {
		c.endWait(e)
	}
}

// prune follows a "no server" and the wait. Only the other clusters that may still give a server stay open.
func (c *call) prune(queue []*endpoint) {
	isRefused := slices.ContainsFunc(c.endpoints, func(e *endpoint) bool { return c.errors[e].is(ErrNoServer) })
	if !isRefused || time.Now().Before(c.waitEnd) {
		return
	}
	for _, e := range queue {
		if isUndecided := c.unknown[e] != nil || c.errors[e].is(ErrOverloaded) || c.mayHaveMatch(e); !isUndecided || c.sameCluster {
			c.giveUpOn(e)
		}
	}
}

func (c *call) tryEndpoint(ctx context.Context, e *endpoint, isLast bool) (body *responseBody, err *Error) {
	started := time.Now()
	if err = c.prepare(ctx, e, isLast); err == nil {
		body, err = c.attempt(ctx, e, isLast)
	}
	if body != nil || err.is(ErrNoServer) {
		e.markUp()
	} else if err.is(ErrUnavailable, ErrOutcomeUnknown) && err.Cluster == "" && !(c.isOver && c.load > 0) && !isCanceled(ctx) && c.timeout >= fairTimeout {
		e.markDown(started)
	}
	return body, err
}

// prepare makes sure that the endpoint responds, if that is in doubt, and that it supports the request.
func (c *call) prepare(ctx context.Context, e *endpoint, isLast bool) *Error {
	lacks := func(feature string) bool { return !e.has(feature) }
	// During a load, a silent endpoint looks like one that works.
	if e.isDown() || c.load > 0 || !e.hasKeys() || slices.ContainsFunc(c.needs, lacks) {
		// A repeated probe leaves time for the other endpoints, which may have recovered.
		leavesTime := c.round > 0 && len(c.open) > 1 && c.remaining() >= 2*distant
		isLastChance := isLast && !c.isSearch() && !leavesTime
		if err := e.probe(ctx, c.limit(c.remaining(), isLastChance)); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(c.needs, lacks); i >= 0 {
		return unsupported(e, c.needs[i], "would ignore that part of the request")
	}
	return nil
}

func unsupported(e *endpoint, feature, effect string) *Error {
	message := fmt.Sprintf("the allocator lacks the feature %q, and %s", feature, effect)
	return &Error{Kind: ErrInvalidRequest, Reason: "UNSUPPORTED", Message: message, Endpoint: e.url}
}

func (c *call) attempt(ctx context.Context, e *endpoint, isLast bool) (*responseBody, *Error) {
	for hasRepeated := false; ; {
		hasKeys, wait, limit := e.hasKeys(), c.waitAt(e), c.remaining()
		if hasKeys {
			held := min(wait+maxLoads*c.load, limit)
			limit = held + c.limit(limit-held, isLast)
		}
		started, excludes := time.Now(), len(c.replaces) > 0 && e.has("exclude")
		body, err := c.post(ctx, e, hasKeys, excludes, wait, limit)
		elapsed := time.Since(started)
		if err.is(ErrOutcomeUnknown) {
			c.trail = placement{endpoints: append(c.trail.endpoints, e), key: c.key, isUnknown: true}
		}
		switch {
		case body != nil && c.confirms != "" && c.confirms != body.GameServerName:
			// After a claim has timed out, its key can get another server.
			return nil, e.error(ErrServerEnded, "the server has ended")
		case body != nil && !body.Ended && !slices.Contains(c.replaces, body.GameServerName):
			return body, nil
		case body != nil:
			c.resolve(e)
			if !c.passServer(body.GameServerName) {
				return nil, unsupported(e, "exclude", "chose the server that the request replaces")
			}
			if c.remaining() <= 0 {
				return nil, e.error(ErrNoServer, "the match's server has ended")
			}
		case err.is(ErrNoServer):
			// A lost attempt leaves the key stuck in an empty cluster. Otherwise, another call for the match holds it there.
			if c.resolve(e) && err.Cluster != "" && err.Reason != "LOAD_TIMEOUT" && c.remaining() >= minRetry {
				c.changeKey(err.Cluster)
				continue
			}
			// The allocator ends a wait early only if waiting cannot help.
			if e.has("wait") && elapsed < wait/2 {
				c.endWait(e)
			}
			return nil, err
		case !err.is(ErrOutcomeUnknown) || isCanceled(ctx):
			return nil, err
		case !hasKeys || (c.load > 0 && c.remaining() < minLoad):
			c.isOver = true
			return nil, err
		case err.Cluster != "" && !c.isWorld:
			// The key is stuck in a cluster that does not respond. Another key can go elsewhere, except for a world.
			c.unknown[nil] = err
			c.changeKey(err.Cluster)
			if c.passed[err.Cluster] > 1 || c.remaining() < minRetry {
				return nil, err
			}
		default:
			if c.isDryRun {
				err.Kind = ErrUnavailable
			} else {
				c.unknown[e] = err
			}
			// Only this cluster knows the key, so it gets a second chance unless it was slow.
			if hasRepeated || elapsed > wait+(limit-wait)/2 || c.remaining() <= 0 {
				return nil, err
			}
			hasRepeated = true
		}
	}
}

func (c *call) post(ctx context.Context, e *endpoint, hasKeys, excludes bool, wait, limit time.Duration) (*responseBody, *Error) {
	body, path := maps.Clone(c.body), allocationPath+"?fieldValidation=Strict"
	if c.isDryRun {
		path += "&dryRun=All"
	}
	if hasKeys {
		body["idempotencyKey"] = encode(c.key)
	}
	if excludes {
		body["excludeServers"] = encode(c.replaces)
	}
	if c.isReadyOnly() {
		body["gameServerSelectors"] = c.readySelectors
	}
	if wait > 0 {
		body["waitSeconds"] = encode(seconds(wait))
	}
	if c.confirms != "" {
		body["confirm"] = encode(true)
	}
	switch r, failure := e.send(ctx, encode(body), path, c.header(wait), limit); {
	case failure != nil && failure.wasConnected:
		return nil, e.error(ErrOutcomeUnknown, failure.message)
	case failure != nil:
		return nil, e.error(ErrUnavailable, failure.message)
	case r.status == 200 && r.body.GameServerName != "":
		return &r.body, nil
	default:
		return nil, r.toError(e.url)
	}
}

// header lets the allocator time the whole call, and count it once, when it has ended.
func (c *call) header(wait time.Duration) string {
	ageMs := max(0, c.timeout-c.remaining()).Milliseconds()
	header := fmt.Sprintf("%s;age=%d", digest(c.identity), ageMs)
	if c.isMatch && c.confirms != "" {
		header += ";server=" + c.confirms
	} else if c.isMatch {
		header += fmt.Sprintf(";nonce=%x", c.nonce)
	}
	if c.isMatch && len(c.unknown) > 0 {
		header += fmt.Sprintf(";retry=%d", ageMs+1)
	}
	if c.hasNextCluster {
		return header + ";next=url"
	}
	if wait < min(time.Until(c.waitEnd), c.remaining()-afterWait-c.load-time.Second) {
		header += ";next=wait"
	}
	if c.wasOverloaded {
		header += ";after=overload"
	}
	return header
}

// limit is how long an endpoint may stay silent. It leaves time for the next endpoint, or for one repeat on a new connection.
func (c *call) limit(available time.Duration, isLast bool) time.Duration {
	share := min(available/2, firstAttempt<<min(c.round, 16))
	switch {
	case !isLast:
		return share
	case c.round > 0 && !c.isMultiCluster: // A multi-cluster request always keeps time for a new key.
		return available
	}
	return min(available, max(share, firstAttempt/2))
}

// waitAt is in whole seconds. With a choice of places, the call first asks each of them, and then waits in them in turn.
func (c *call) waitAt(e *endpoint) time.Duration {
	hasOthers := len(c.open) > 1
	if !c.isEmpty(e) && (hasOthers || c.isMultiCluster) {
		return 0
	}
	fits, turn := int64((c.remaining()-afterWait-c.load)/time.Second), seconds(maxWait)
	if hasOthers {
		turn = min(seconds(maxTurn), (fits+1)/2)
		if !c.isMultiCluster { // The allocator divides a multi-cluster wait into turns of its own.
			turn = min(turn, int64(1)<<min(c.round, 16))
		}
	}
	return time.Duration(max(0, min(seconds(time.Until(c.waitEnd)), fits, turn))) * time.Second
}

func (c *call) isEmpty(e *endpoint) bool { return !e.isDown() && c.errors[e].is(ErrNoServer) }

func (c *call) canWaitAt(e *endpoint) bool { return e.has("wait") && c.isEmpty(e) && c.waitAt(e) > 0 }

func (c *call) endWait(e *endpoint) {
	if c.sameCluster {
		c.waitEnd = time.Now()
	}
	c.giveUpOn(e)
}

// resolve follows a definite response for the key, which shows that earlier attempts in that cluster hold no server.
// It reports whether there were any.
func (c *call) resolve(e *endpoint) bool {
	before := len(c.unknown)
	c.trail.endpoints = slices.DeleteFunc(c.trail.endpoints, func(each *endpoint) bool {
		return c.unknown[nil] == nil && (each == e || c.sameCluster)
	})
	maps.DeleteFunc(c.unknown, func(each *endpoint, _ *Error) bool {
		return each == e || (each != nil && c.sameCluster)
	})
	return len(c.unknown) < before
}

// pause waits before the next round. It returns false if there is no time for one.
func (c *call) pause(ctx context.Context) bool {
	if slices.ContainsFunc(c.open, c.canWaitAt) {
		return ctx.Err() == nil
	}
	return c.budget.pause(ctx, c.round, c.open, c.errors, c.deadline)
}

package driver

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
	"stadion.dev/nakama"
)

var noWait = env{"STADION_WAIT_SECONDS": "0"}

func TestEmptyFleetBlocksNothing(t *testing.T) {
	t.Parallel()
	n := newNode(t, "empty", env{"STADION_WAIT_SECONDS": "3"})
	var pending []<-chan result
	for range 20 {
		_, results := n.begin(2, []string{"ana"}, nil)
		pending = append(pending, results)
	}
	equal(t, len(pending[0]), 0)
	for _, results := range pending {
		r := receive(t, results)
		is(t, r.err, allocator.ErrNoServer)
		equal(t, r, result{status: runtime.CreateTimeout, err: r.err})
	}
}

func TestPanicEndsNeitherNakamaNorTheMatch(t *testing.T) {
	t.Parallel()
	n := newNode(t, "panics", withSeats)
	tickets := make(chan string, 2)
	ids, err := n.Create(t.Context(), 2, []string{"ana"}, nil, nil,
		func(_ runtime.FmCreateStatus, _ *runtime.InstanceInfo, sessions []*runtime.SessionInfo, _ metadata, _ error) {
			tickets <- sessions[0].SessionId
			panic("cannot send " + sessions[0].SessionId)
		})
	is(t, err, nil)
	ticket := receive(t, tickets)
	eventually(t, "the panic is logged", func() bool { return strings.Contains(n.log.String(), "cannot send") })
	contains(t, n.log, ids["id"], "failures_test.go")
	lacks(t, n.log, ticket)
	is(t, errorOf(n.join(ids["id"], "ben")), nil)
	equal(t, len(tickets), 0)
}

// losingResponses lets allocations take effect without a response. It also cuts the calls to one path, while isCut is set.
func losingResponses(t *testing.T, path string, isCut *atomic.Bool) env {
	return proxy(t, func(c call) *http.Response {
		if c.isAllocation() {
			c.forward()
			return nil
		} else if c.URL.Path == path && isCut.Load() {
			return nil
		}
		return c.forward()
	})
}

func failsWithUnknownOutcome(t *testing.T, results <-chan result) {
	t.Helper()
	r := receive(t, results)
	is(t, r.err, allocator.ErrOutcomeUnknown)
	equal(t, r, result{status: runtime.CreateError, err: r.err})
}

func TestUnknownOutcomeEndsTheMatch(t *testing.T) {
	t.Parallel()
	var cutsEnds atomic.Bool
	n, observer := newNode(t, "lost", noWait, losingResponses(t, "/matches/end", &cutsEnds)), newNode(t, "lost")
	cutsEnds.Store(true)
	id, results := n.begin(2, []string{"ana"}, nil)
	observer.lists("", id)
	// The node sends no player to a match that it may end.
	equal(t, n.list(""), nil)
	failsWithUnknownOutcome(t, results)
	equal(t, n.list(""), nil)
	is(t, errorOf(n.join(id, "ben")), nakama.ErrNotFound)
	cutsEnds.Store(false)
	observer.awaitEnd(id)
}

func TestLateAllocationIsEnded(t *testing.T) {
	t.Parallel()
	for fleet, settings := range map[string]env{"late": nil, "late-seats": withSeats} {
		t.Run(fleet, func(t *testing.T) {
			t.Parallel()
			var keep sync.Once
			held, missed := make(chan call, 1), make(chan bool, 100)
			n := newNode(t, fleet, noWait, settings, proxy(t, func(c call) *http.Response {
				if c.isAllocation() {
					keep.Do(func() { held <- c })
					return nil
				}
				response := c.forward()
				if len(held) > 0 && strings.HasPrefix(c.URL.Path, "/matches/") {
					missed <- true
				}
				return response
			}))
			id, results := n.begin(2, []string{"ana"}, nil)
			failsWithUnknownOutcome(t, results)
			receive(t, missed)
			late := receive(t, held)
			late.Header.Del("Grpc-Timeout")
			equal(t, late.forward().StatusCode, 200)
			newNode(t, fleet).awaitEnd(id)
		})
	}
}

func TestUnknownOutcomeSparesAJoinedMatch(t *testing.T) {
	t.Parallel()
	var awaitsJoin atomic.Bool
	other := newNode(t, "joined", withSeats)
	n := newNode(t, "joined", withSeats, noWait, losingResponses(t, "/matches/get", &awaitsJoin))
	awaitsJoin.Store(true)
	id, results := n.begin(2, []string{"ana"}, nil)
	other.lists("", id)
	is(t, errorOf(other.join(id, "ben")), nil)
	awaitsJoin.Store(false)
	failsWithUnknownOutcome(t, results)
	var err error
	eventually(t, "the node has decided", func() bool {
		_, err = n.Get(t.Context(), id)
		return !errors.Is(err, nakama.ErrNotFound)
	})
	is(t, err, nil)
}

package driver

import (
	"bytes"
	"encoding/json"
	"net/http"
	"sync"
	"testing"

	"stadion.dev/allocator"
	"stadion.dev/nakama"
)

// takeSecondServer repeats an allocation with a key of its own, which gives its match ID two servers of equal rank.
func takeSecondServer(t *testing.T, c call) {
	var body map[string]any
	decoder := json.NewDecoder(bytes.NewReader(c.body))
	decoder.UseNumber()
	is(t, decoder.Decode(&body), nil)
	body["idempotencyKey"] = t.Name()
	c.body, _ = json.Marshal(body)
	equal(t, c.forward().StatusCode, 200)
}

func TestTiedMatchIsJoinedOnlyOnItsStoredServer(t *testing.T) {
	t.Parallel()
	creator := newNode(t, "tied", withSeats, proxy(t, func(c call) *http.Response {
		response := c.forward()
		if c.isAllocation() {
			takeSecondServer(t, c)
		}
		return response
	}))
	creator.hear(t.Context(), &database{})
	match, other := creator.create(4, []string{"ana"}, nil).instance, newNode(t, "tied", withSeats)
	eventually(t, "both servers are listed", func() bool { return len(other.list("")) == 2 })

	joined, err := creator.join(match.Id, "ben")
	is(t, err, nil)
	equal(t, hostPort(joined.InstanceInfo), hostPort(match))
	is(t, errorOf(other.join(match.Id, "cy")), nakama.ErrNotJoinable)
	is(t, other.Delete(t.Context(), match.Id), nil)
	other.lists("")
}

func TestUnknownOutcomeEndsTiedServers(t *testing.T) {
	t.Parallel()
	var once sync.Once
	n := newNode(t, "tied-lost", withSeats, noWait, proxy(t, func(c call) *http.Response {
		response := c.forward()
		if !c.isAllocation() {
			return response
		}
		once.Do(func() { takeSecondServer(t, c) })
		return nil
	}))
	id, results := n.begin(2, []string{"ana"}, nil)
	failsWithUnknownOutcome(t, results)
	eventually(t, "the match ends", func() bool {
		match, err := otherCaller(t).GetMatch(t.Context(), allocator.MatchName{MatchID: id, Fleet: "tied-lost"})
		return err == nil && match.State == "Ended"
	})
}

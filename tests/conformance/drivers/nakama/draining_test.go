package driver

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"stadion.dev/nakama"
)

// A cordon or a lifetime limit gives such a warning, and the match still takes players.
func TestCallerLeavesOutAWarnedMatch(t *testing.T) {
	t.Parallel()
	var isWarned atomic.Bool
	n := newNode(t, "warned", withSeats, env{"STADION_LABELS": "draining"}, proxy(t, func(c call) *http.Response {
		response := c.forward()
		if response != nil && c.URL.Path == "/matches/list" && isWarned.Load() {
			var page struct {
				Matches []metadata `json:"matches"`
			}
			json.NewDecoder(response.Body).Decode(&page)
			response.Body.Close()
			for _, match := range page.Matches {
				match["draining"] = true
			}
			response.Header.Del("Content-Length")
			response.Body = io.NopCloser(strings.NewReader(textOf(page)))
		}
		return response
	}))
	id := n.create(2, nil, metadata{"draining": false}).instance.Id
	n.lists("free>=1 !draining", id)
	isWarned.Store(true)
	equal(t, n.list("!draining"), nil)
	equal(t, n.list("free>=1 !draining"), nil)
	// A label named "draining" is only a label.
	for _, query := range []string{"", "free>=1", "draining=false"} {
		equal(t, n.list(query), []string{id})
	}
}

// It runs after the others, because it leaves the cluster's only node drained.
func TestDrainClosesAMatchOnlyToStrangers(t *testing.T) {
	n := newNode(t, "drained", withSeats)
	id := n.create(2, []string{"ana"}, nil).instance.Id
	n.lists("free>=1 !draining", id)
	output, _ := exec.Command(os.Getenv("NODE"), os.Getenv("STADION"), "drain", "--timeout", "1").CombinedOutput()
	t.Logf("%s", output)
	n.lists("!draining")
	equal(t, n.list("free>=1"), nil)
	equal(t, n.list(""), []string{id})
	is(t, errorOf(n.join(id, "ben")), nakama.ErrNotJoinable)
	joined, err := n.join(id, "ana")
	is(t, err, nil)
	equal(t, joined.InstanceInfo.Status, "Running")
}

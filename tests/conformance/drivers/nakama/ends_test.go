package driver

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/nakama"
)

// hear sets a handler, which lasts as long as the context.
func (n *node) hear(ctx context.Context, db *database) <-chan nakama.End {
	ends := make(chan nakama.End, 100)
	is(n.t, n.OnEnd(ctx, db, func(_ context.Context, end nakama.End) error {
		ends <- end
		return nil
	}), nil)
	return ends
}

func (d *database) awaitCount(t *testing.T, count int) {
	t.Helper()
	eventually(t, "the match is deleted from the storage", func() bool { return len(d.all()) == count })
}

func TestHandlerHearsEachEnd(t *testing.T) {
	t.Parallel()
	db, n := &database{}, newNode(t, "ends", withSeats)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ends := n.hear(ctx, db)
	data := metadata{"map": "dust\x00", "round": 2.0}
	finished, crashed := n.create(3, []string{"ana", "ben", "ana"}, data), n.create(2, nil, nil).instance
	id := finished.instance.Id
	is(t, errorOf(n.join(id, "cy")), nil)

	stored := db.all()[0]
	equal(t, stored, runtime.StorageWrite{Collection: collection, Key: id, UserID: systemUser, Value: stored.Value, PermissionRead: 0, PermissionWrite: 0})
	contains(t, stored.Value, `"endpoint":"`+allocatorURL, `"source":"local"`, `"namespace":"default"`, `"region"`)
	lacks(t, stored.Value, finished.sessions[0].SessionId[len("ana."):], finished.sessions[1].SessionId[len("ben."):])

	tell(t, hostPort(finished.instance), "EXIT")
	equal(t, receive(t, ends), nakama.End{ID: id, UserIDs: []string{"ana", "ben"}, Metadata: data, Outcome: "Completed", Cause: "Completed"})
	db.awaitCount(t, 1)

	// Nakama restarts. Meanwhile a player has stored a match that has ended, and an operator has damaged an object.
	stop()
	forged, damaged := stored, stored
	forged.UserID, damaged.Key, damaged.Value = "7b1d1a0c-5f0e-4c57-9d0a-2f6f5b0f3c11", "damaged", `{"name": 1}`
	db.StorageWrite(t.Context(), []*runtime.StorageWrite{&forged})
	db.StorageWrite(t.Context(), []*runtime.StorageWrite{&damaged})
	restarted := newNode(t, "ends", withSeats)
	laterEnds := restarted.hear(t.Context(), db)
	eventually(t, "the damaged object is logged", func() bool { return strings.Contains(restarted.log.String(), "match damaged") })
	send(t, hostPort(crashed), "CRASH").Close()
	equal(t, receive(t, laterEnds), nakama.End{ID: crashed.Id, Metadata: metadata{}, Outcome: "Failed", Cause: "Crashed"})
	db.awaitCount(t, 2)
	equal(t, len(ends)+len(laterEnds), 0)
}

func TestHandlerIsSetOnce(t *testing.T) {
	t.Parallel()
	n, db, handler := newNode(t, "empty"), &database{}, func(context.Context, nakama.End) error { return nil }
	is(t, n.OnEnd(t.Context(), db, nil), nakama.ErrInvalid)
	is(t, n.OnEnd(t.Context(), nil, handler), nakama.ErrInvalid)
	is(t, n.OnEnd(t.Context(), db, handler), nil)
	is(t, n.OnEnd(t.Context(), db, handler), nakama.ErrInvalid)
}

func TestMatchThatCannotBeStoredIsEnded(t *testing.T) {
	t.Parallel()
	for fleet, failsDeletes := range map[string]bool{"unstored": false, "undeleted": true} {
		t.Run(fleet, func(t *testing.T) {
			t.Parallel()
			written := make(chan error)
			db := &database{afterWrite: func() error { return <-written }, failsDeletes: failsDeletes}
			n, observer := newNode(t, fleet), newNode(t, fleet)
			ends := n.hear(t.Context(), db)
			id, results := n.begin(2, []string{"ana"}, nil)
			observer.lists("", id)
			// Nobody learns of the match from this node while it is being stored.
			equal(t, n.list(""), nil)
			equal(t, len(results), 0)
			written <- errDatabase
			r := receive(t, results)
			is(t, r.err, errDatabase)
			equal(t, r, result{status: runtime.CreateError, err: r.err})
			observer.awaitEnd(id)
			if failsDeletes {
				equal(t, receive(t, ends).Cause, "MatchEnded")
				contains(t, n.log, "never told")
			} else {
				db.awaitCount(t, 0)
			}
		})
	}
}

func TestEndsResumeAfterRefusedCredentials(t *testing.T) {
	t.Parallel()
	var refuses atomic.Bool
	n := newNode(t, "refused", proxy(t, func(c call) *http.Response {
		if refuses.Load() {
			return &http.Response{StatusCode: 401, Body: io.NopCloser(strings.NewReader("{}"))}
		}
		return c.forward()
	}))
	ends := n.hear(t.Context(), &database{})
	match := n.create(2, nil, nil).instance
	refuses.Store(true)
	eventually(t, "the loop has returned", func() bool { return strings.Contains(n.log.String(), "will start again") })
	tell(t, hostPort(match), "READY")
	refuses.Store(false)
	equal(t, receive(t, ends).ID, match.Id)
}

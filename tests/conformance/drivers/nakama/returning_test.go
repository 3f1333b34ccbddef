package driver

import (
	"encoding/json"
	"fmt"
	"testing"

	"stadion.dev/allocator"
	"stadion.dev/nakama"
)

var withRejoin, private = env{"STADION_REJOIN": "true"}, metadata{"private": true}

// membersOf returns the hashes on a match's server.
func membersOf(t *testing.T, id string) []string {
	match, err := otherCaller(t).GetMatch(t.Context(), allocator.MatchName{MatchID: id})
	is(t, err, nil)
	var record struct{ Members []string }
	is(t, json.Unmarshal([]byte(match.Annotations["nakama.stadion.dev/match"]), &record), nil)
	return record.Members
}

func TestOnlyItsUsersRejoinAPrivateMatch(t *testing.T) {
	t.Parallel()
	for fleet, seats := range map[string]env{"rejoin": nil, "rejoin-seats": withSeats} {
		t.Run(fleet, func(t *testing.T) {
			t.Parallel()
			// The game's Ready() waits for the held seats.
			start := func(rejoin env) *node { return newNode(t, fleet, seats, rejoin, env{"STADION_HOLD_SECONDS": "1"}) }
			n, other, without := start(withRejoin), start(withRejoin), start(nil)
			created := n.create(4, []string{"user-ana", "user-ben", "user-ana"}, private)
			id, hashes := created.instance.Id, membersOf(t, created.instance.Id)
			equal(t, len(hashes), 2)
			lacks(t, hashes, "user-")

			returned, err := other.join(id, "user-ben")
			is(t, err, nil)
			equal(t, returned.SessionInfo, created.sessions[1:])
			is(t, errorOf(other.join(id, "user-ana", "user-ben")), nil)
			for _, users := range [][]string{nil, {""}, {"user-cy"}, {"user-ana", "user-cy"}, {"user-cy", "user-ana"}, hashes} {
				is(t, errorOf(other.join(id, users...)), nakama.ErrPrivate)
			}
			is(t, errorOf(without.join(id, "user-ana")), nakama.ErrPrivate)
			// An invited user does not become one of the match's own.
			is(t, errorOf(n.Join(nakama.AllowPrivate(t.Context()), id, []string{"user-cy"}, nil)), nil)
			is(t, errorOf(n.join(id, "user-cy")), nakama.ErrPrivate)
			found, err := n.Get(t.Context(), id)
			is(t, err, nil)
			lacks(t, []any{found, returned, created.instance, created.metadata}, hashes...)
			equal(t, n.list(""), nil)

			// These matches follow on the same server.
			next := func(creator *node, users []string, data metadata) []string {
				tell(t, hostPort(found), "READY")
				id = creator.create(4, users, data).instance.Id
				return membersOf(t, id)
			}
			lacks(t, next(n, []string{"user-ben"}, private), hashes...)
			is(t, errorOf(n.join(id, "user-ana")), nakama.ErrPrivate)
			equal(t, next(without, []string{"user-ben"}, private), nil)
			is(t, errorOf(n.join(id, "user-ben")), nakama.ErrPrivate)
			equal(t, next(n, []string{"user-ben"}, nil), nil)
		})
	}
}

func TestLargestPrivateMatchCanBeRejoined(t *testing.T) {
	t.Parallel()
	var users []string
	for i := range 1000 {
		users = append(users, fmt.Sprintf("%036d", i))
	}
	n := newNode(t, "largest", withRejoin)
	match := n.create(1000, users, metadata{"private": true, "text": fmt.Sprintf("%016000d", 0)}).instance
	is(t, errorOf(n.join(match.Id, users[999])), nil)
}

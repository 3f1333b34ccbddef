package driver

import (
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
	"stadion.dev/nakama"
)

func TestDefaultsAskNothingOfTheGame(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 100)
	n := newNode(t, "defaults", proxy(t, func(c call) *http.Response {
		if c.isAllocation() || c.URL.Path == "/matches/join" {
			requests <- string(c.body)
		}
		return c.forward()
	}))
	data := metadata{"map": "Dust 2", "teams": []any{"red", "blue"}, "skill": 3.5}
	created := n.create(1, []string{"ana", "ben", "ana"}, data)
	match := created.instance
	equal(t, created.metadata, data)
	equal(t, created.sessions, []*runtime.SessionInfo{{UserId: "ana"}, {UserId: "ben"}})
	equal(t, tell(t, hostPort(match), "hello"), "ACK: hello")

	found, err := n.Get(t.Context(), match.Id)
	is(t, err, nil)
	equal(t, found, match)
	equal(t, time.Since(found.CreateTime).Abs() < patience, true)
	n.lists("", match.Id)
	for _, each := range []*node{n, newNode(t, "defaults", withSeats)} {
		joined, err := each.join(match.Id, "cy")
		is(t, err, nil)
		equal(t, joined, &runtime.JoinInfo{InstanceInfo: match, SessionInfo: []*runtime.SessionInfo{{UserId: "cy"}}})
	}
	for len(requests) > 0 {
		lacks(t, <-requests, "lists", "players", "claimTimeoutSeconds", "loadSeconds", "latencies")
	}

	is(t, n.Delete(t.Context(), match.Id), nil)
	n.awaitEnd(match.Id)
	is(t, n.Delete(t.Context(), match.Id), nil)
	is(t, errorOf(n.join(match.Id, "cy")), nakama.ErrEnded)
	n.lists("")
}

func TestNextMatchInheritsNothing(t *testing.T) {
	t.Parallel()
	n, undeclared := newNode(t, "next", env{"STADION_LABELS": "mode, level,ranked"}), newNode(t, "next")
	finish := func(match *runtime.InstanceInfo) {
		tell(t, hostPort(match), "READY")
		n.awaitEnd(match.Id)
	}

	private := n.create(2, nil, metadata{"private": true, "mode": "duel", "host": "ana"}).instance
	is(t, errorOf(n.join(private.Id, "ben")), nakama.ErrPrivate)
	is(t, errorOf(n.Join(nakama.AllowPrivate(t.Context()), private.Id, []string{"ben"}, nil)), nil)
	equal(t, n.list(""), nil)
	equal(t, n.list("mode=duel"), nil)
	finish(private)

	public := n.create(2, nil, metadata{"level": 3, "ranked": true}).instance
	equal(t, hostPort(public), hostPort(private))
	n.lists("level=3 ranked=true", public.Id)
	equal(t, n.list("level=3 ranked=false"), nil)
	equal(t, n.list("mode=duel"), nil)
	joined, err := n.join(public.Id, "ben")
	is(t, err, nil)
	equal(t, joined.InstanceInfo.Metadata, metadata{"level": 3.0, "ranked": true})
	is(t, errorOf(n.Join(nakama.AllowPrivate(t.Context()), private.Id, []string{"ben"}, nil)), nakama.ErrEnded)
	is(t, n.Delete(t.Context(), private.Id), nil)
	is(t, errorOf(n.Get(t.Context(), public.Id)), nil)
	finish(public)

	// This node leaves the labels of the last match as they are.
	plain := undeclared.create(2, nil, nil).instance
	n.lists("", plain.Id)
	equal(t, n.list("level=3"), nil)
	equal(t, plain.Metadata, metadata{})
	finish(plain)

	for _, id := range []string{"", "0123456789abcdef0123456789abcdef"} {
		foreign := allocate(t, allocator.Request{Fleet: "next", MatchID: id})
		equal(t, foreign.HostPort, hostPort(plain))
		eventually(t, "Stadion lists the match", func() bool {
			matches, _ := otherCaller(t).ListMatches(t.Context(), allocator.MatchFilter{Fleet: "next"})
			return len(matches) == 1 && matches[0].MatchUID == foreign.MatchUID
		})
		equal(t, n.list(""), nil)
		is(t, errorOf(n.Get(t.Context(), id)), nakama.ErrNotFound)
		is(t, errorOf(n.join(id, "ben")), nakama.ErrNotFound)
		is(t, n.Delete(t.Context(), id), nakama.ErrNotFound)
		is(t, errorOf(n.join(plain.Id, "ben")), nakama.ErrEnded)
		tell(t, foreign.HostPort, "READY")
	}

	// Another caller adds a room to a running match.
	shared := n.create(2, nil, nil).instance
	const room = "fedcba9876543210fedcba9876543210"
	allocate(t, allocator.Request{Fleet: "next", MatchID: room, Selectors: []allocator.Selector{{State: allocator.Allocated}}})
	is(t, errorOf(n.join(room, "ben")), nakama.ErrNotFound)
	is(t, errorOf(n.join(shared.Id, "ben")), nil)
	n.lists("", shared.Id)
	contains(t, n.Delete(t.Context(), shared.Id), "other matches")
}

func TestPagesAreFilled(t *testing.T) {
	t.Parallel()
	n := newNode(t, "pages")
	byServer := map[string]*runtime.InstanceInfo{}
	for range 4 {
		match := n.create(2, nil, nil).instance
		byServer[tell(t, hostPort(match), "GAMESERVER")] = match
	}
	var ids []string
	for i, name := range slices.Sorted(maps.Keys(byServer)) {
		if match := byServer[name]; i > 0 {
			ids = append(ids, match.Id)
		} else {
			// The first server of the list keeps its labels, but has another caller's match.
			tell(t, hostPort(match), "READY")
			allocate(t, allocator.Request{Fleet: "pages"})
		}
	}
	n.lists("", ids...)
	for _, limit := range []int{1, 2, 3, 501} {
		var pages [][]string
		for cursor := ""; pages == nil || cursor != ""; {
			instances, next, err := newNode(t, "pages").List(t.Context(), "", limit, cursor)
			is(t, err, nil)
			pages, cursor = append(pages, idsOf(instances)), next
		}
		equal(t, pages, slices.Collect(slices.Chunk(ids, limit)))
	}
}

func TestParametersReachOnlyTheGame(t *testing.T) {
	t.Parallel()
	n := newNode(t, "launched", env{"STADION_WAIT_SECONDS": "60", "STADION_LOAD_SECONDS": "60"})
	db := &database{}
	n.hear(t.Context(), db)
	_, results := n.begin(2, nil, metadata{"parameters": env{"PASSWORD": "hush hush"}})
	refused := receive(t, results)
	equal(t, refused.status, runtime.CreateError)
	contains(t, refused.err, "PASSWORD")
	lacks(t, refused.err, "hush")

	created := n.create(2, nil, metadata{"map": "dust", "parameters": metadata{"PASSWORD": "hush"}})
	equal(t, created.metadata, metadata{"map": "dust"})
	equal(t, tell(t, hostPort(created.instance), "hello"), "ACK: hello")
	n.lists("", created.instance.Id)
	joined, err := n.join(created.instance.Id, "ana")
	is(t, err, nil)
	stored, err := otherCaller(t).GetMatch(t.Context(), allocator.MatchName{MatchID: created.instance.Id})
	is(t, err, nil)
	lacks(t, []any{joined, stored}, "hush")
	equal(t, len(db.all()), 1)
	lacks(t, db.all(), "hush", "PASSWORD")
	server := allocate(t, allocator.Request{Fleet: "launched", Selectors: []allocator.Selector{
		{State: allocator.Allocated, MatchLabels: env{"match": created.instance.Id}},
	}})
	contains(t, server.Annotations["stadion.dev/launch-parameters"], "hush")
}

func TestReusedServerInheritsNothing(t *testing.T) {
	t.Parallel()
	n := newNode(t, "reused", env{"STADION_LABELS": "mode"})
	first := n.create(2, nil, metadata{"private": true, "mode": "duel"}).instance
	server := tell(t, hostPort(first), "GAMESERVER")
	is(t, n.Delete(t.Context(), first.Id), nil)
	next := n.create(2, nil, nil).instance
	equal(t, tell(t, hostPort(next), "GAMESERVER"), server)
	n.lists("", next.Id)
	equal(t, n.list("mode=duel"), nil)
	joined, err := n.join(next.Id, "ana")
	is(t, err, nil)
	equal(t, joined.InstanceInfo.Metadata, metadata{})
	is(t, errorOf(n.Get(t.Context(), first.Id)), nakama.ErrEnded)
}

func TestLatenciesAreSentOnRequest(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 100)
	_, results := newNode(t, "empty", env{"STADION_MULTI_CLUSTER": "true"}, proxy(t, func(c call) *http.Response {
		if c.isAllocation() {
			requests <- string(c.body)
		}
		return c.forward()
	})).begin(2, nil, nil)
	contains(t, receive(t, requests), `"latencies":[{"ms":21,"player":"ana","region":"eu"}]`)
	// The cluster has no policies.
	equal(t, receive(t, results).status, runtime.CreateError)
}

func TestHostNameIsNoIPAddress(t *testing.T) {
	t.Parallel()
	n := newNode(t, "empty", proxy(t, func(c call) *http.Response {
		if !c.isAllocation() {
			return c.forward()
		}
		return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(`{
			"gameServerName": "a", "address": "node.example.com", "ports": [{"port": 7001}, {"port": 7002}],
			"addresses": [{"type": "InternalIP", "address": "10.0.0.1"}, {"type": "ExternalIP", "address": "192.0.2.1"}]
		}`))}
	}))
	equal(t, *n.create(2, nil, nil).instance.ConnectionInfo, runtime.ConnectionInfo{IpAddress: "192.0.2.1", DnsName: "node.example.com", Port: 7001})
}

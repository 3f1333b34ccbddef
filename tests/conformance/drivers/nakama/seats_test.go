package driver

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/nakama"
)

// enter connects to the lobby game, and returns its greeting.
func enter(t *testing.T, match *runtime.InstanceInfo, ticket string) (net.Conn, string) {
	t.Helper()
	connection, err := net.Dial("tcp", hostPort(match))
	is(t, err, nil)
	t.Cleanup(func() { connection.Close() })
	connection.SetDeadline(time.Now().Add(patience))
	fmt.Fprintln(connection, ticket)
	greeting, err := bufio.NewReader(connection).ReadString('\n')
	is(t, err, nil)
	return connection, greeting
}

func TestSeatsAcrossNodes(t *testing.T) {
	t.Parallel()
	first, second := newNode(t, "lobby", withSeats), newNode(t, "lobby", withSeats)
	created := first.create(3, []string{"ana", "ben", "ana"}, nil)
	match, ana, ben := created.instance, created.sessions[0].SessionId, created.sessions[1].SessionId
	equal(t, match.PlayerCount, 2)
	contains(t, ana, "ana.")
	second.lists("free>=1", match.Id)
	equal(t, second.list("free>=2"), nil)

	_, refusal := second.join(match.Id, "cy", "dee")
	is(t, refusal, nakama.ErrFull)
	joined, err := second.join(match.Id, "cy")
	is(t, err, nil)
	cy := joined.SessionInfo[0].SessionId
	again, err := first.join(match.Id, "cy")
	is(t, err, nil)
	equal(t, again, joined)
	equal(t, again.InstanceInfo.PlayerCount, 3)
	is(t, errorOf(first.join(match.Id, "dee")), nakama.ErrFull)
	returned, err := second.join(match.Id, "ana")
	is(t, err, nil)
	equal(t, returned.SessionInfo, created.sessions[:1])
	second.lists("free>=1")

	// Neither another secret nor a crafted ID gives the ticket of a seated player.
	stranger := newNode(t, "lobby", withSeats, env{"STADION_TICKET_SECRET": strings.Repeat("t", 32)})
	is(t, errorOf(stranger.join(match.Id, "ana")), nakama.ErrFull)
	_, crafted := second.join(match.Id, ana)
	is(t, crafted, nakama.ErrInvalid)
	is(t, errorOf(second.join(match.Id)), nakama.ErrInvalid)
	contains(t, errorOf(newNode(t, "lobby").join(match.Id, "dee")), "STADION_SEATS")

	found, err := second.Get(t.Context(), match.Id)
	is(t, err, nil)
	listed, _, err := second.List(t.Context(), "", 1, "")
	is(t, err, nil)
	for _, shown := range []any{match, created.metadata, found, listed, joined, refusal, crafted, first.log, second.log} {
		lacks(t, shown, ana[len("ana."):], ben[len("ben."):], "dee.")
	}

	var players []net.Conn
	for _, ticket := range []string{ana, ben, cy} {
		player, greeting := enter(t, match, ticket)
		contains(t, greeting, "Welcome")
		players = append(players, player)
	}
	// The game calls Ready() once it is empty.
	for _, player := range players {
		fmt.Fprintln(player, "/quit")
	}
	second.awaitEnd(match.Id)
	is(t, errorOf(second.join(match.Id, "dee")), nakama.ErrEnded)

	next := second.create(4, []string{"ana"}, nil)
	equal(t, hostPort(next.instance), hostPort(match))
	lacks(t, next.sessions, ana)
	first.lists("free>=3", next.instance.Id)
}

func TestJoinNeverReachesTheNextMatch(t *testing.T) {
	t.Parallel()
	n := newNode(t, "race", withSeats)
	match := n.create(2, nil, nil).instance
	arrived, proceed := make(chan bool, 10), make(chan bool)
	slow := newNode(t, "race", withSeats, proxy(t, func(c call) *http.Response {
		if c.URL.Path == "/matches/join" {
			arrived <- true
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return c.forward()
	}))
	refusals := make(chan error, 1)
	go func() { refusals <- errorOf(slow.join(match.Id, "ana")) }()
	receive(t, arrived)
	tell(t, hostPort(match), "READY")
	private := n.create(2, nil, metadata{"private": true}).instance
	close(proceed)
	is(t, receive(t, refusals), nakama.ErrEnded)

	is(t, errorOf(n.join(private.Id, "ana")), nakama.ErrPrivate)
	joined, err := n.Join(nakama.AllowPrivate(t.Context()), private.Id, []string{"ben"}, nil)
	is(t, err, nil)
	equal(t, joined.InstanceInfo.PlayerCount, 1)
}

func TestClaimFreesOnlyAnUnreachedServer(t *testing.T) {
	t.Parallel()
	n := newNode(t, "claims", withSeats, env{"STADION_CLAIM_SECONDS": "10", "STADION_HOLD_SECONDS": "10"})
	reached := n.create(2, []string{"ana"}, nil)
	tell(t, hostPort(reached.instance), "APPEND_LIST_VALUE players "+reached.sessions[0].SessionId)
	unreached := n.create(2, []string{"ben"}, nil).instance
	is(t, errorOf(n.join(unreached.Id, "cy")), nil)
	n.awaitEnd(unreached.Id)
	contains(t, errorOf(n.Get(t.Context(), unreached.Id)), "ClaimTimeout")
	is(t, errorOf(n.Get(t.Context(), reached.instance.Id)), nil)
}

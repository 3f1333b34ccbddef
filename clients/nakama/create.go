package nakama

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

const (
	// A request that was held up on its way can still allocate for its wait and this long after the call has failed.
	lateAllocation = 2 * time.Minute
	// After this much longer without a response from Stadion, the match is left to its claim timeout, if it has one.
	longOutage = 10 * time.Minute
	firstPause = 250 * time.Millisecond
	maxPause   = 30 * time.Second
)

// Create returns at once, with the match's ID under the key "id". Unless it returns an error, it then calls the callback exactly once,
// even if ctx is cancelled. CreateTimeout means that no server became available.
//
// metadata["private"] = true hides the match from List and Join. metadata["parameters"] has its launch parameters, and is never returned.
// maxPlayers takes effect only with STADION_SEATS, and latencies only with STADION_MULTI_CLUSTER.
func (m *FleetManager) Create(
	ctx context.Context, maxPlayers int, userIds []string, latencies []runtime.FleetUserLatencies, metadata map[string]any,
	callback runtime.FmCreateCallbackFn,
) (map[string]string, error) {
	s := m.settings
	r, err := newRecord(s, metadata)
	if err != nil {
		return nil, err
	}
	sessions, seats, err := s.sessions(r, userIds)
	if err != nil {
		return nil, err
	}
	parameters, err := parametersOf(metadata)
	if err != nil {
		return nil, err
	}
	if r.IsPrivate && s.allowsRejoin {
		r.addMembers(sessions)
	}
	stored, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	request := allocator.Request{
		Fleet: s.fleet, MatchID: r.ID, Seats: seats, Parameters: parameters,
		Wait: s.wait, Load: s.load, ClaimTimeout: s.claim, MultiCluster: s.isMultiCluster,
		Labels: r.serverLabels(), Annotations: map[string]string{recordAnnotation: string(stored)},
	}
	if s.hasSeats {
		if least := max(1, len(sessions)); maxPlayers < least || maxPlayers > maxPlayersLimit {
			return nil, invalid("maxPlayers must be from %d to %d, got %d", least, maxPlayersLimit, maxPlayers)
		}
		request.Lists = map[string]allocator.ListAction{seatList: {Capacity: new(int64(maxPlayers))}}
	}
	if s.isMultiCluster {
		for _, each := range latencies {
			rtt := time.Duration(float64(each.LatencyInMilliseconds) * float64(time.Millisecond))
			request.Latencies = append(request.Latencies, allocator.Latency{Player: each.UserId, Region: each.RegionIdentifier, RTT: rtt})
		}
	}
	m.undelivered.Store(r.ID, nil)
	// Nakama cancels a hook's context when the hook returns.
	go m.allocate(context.WithoutCancel(ctx), request, r, sessions, callback)
	return map[string]string{"id": r.ID}, nil
}

// parametersOf takes any value whose JSON form is an object of strings. Its error quotes none of them.
func parametersOf(metadata map[string]any) (parameters map[string]string, err error) {
	encoded, err := json.Marshal(metadata[parametersKey])
	if err != nil || json.Unmarshal(encoded, &parameters) != nil {
		return nil, invalid("metadata[%q] must be a map of strings", parametersKey)
	}
	return parameters, nil
}

func (m *FleetManager) allocate(
	ctx context.Context, request allocator.Request, r *record, sessions []*runtime.SessionInfo, callback runtime.FmCreateCallbackFn,
) {
	server, err := m.client.Allocate(ctx, request)
	mayHoldServer := err == nil || mayHaveAllocated(err)
	if err == nil {
		err = m.store(ctx, newOpenMatch(r, sessions, server))
	}
	if err != nil && mayHoldServer {
		go m.endUndelivered(ctx, request)
	} else {
		m.undelivered.Delete(r.ID)
	}
	if callback == nil {
		return
	}
	defer m.logPanic(request)
	switch {
	case err == nil:
		instance := r.instance(matchOf(server))
		callback(runtime.CreateSuccess, instance, sessions, instance.Metadata, nil)
	case errors.Is(err, allocator.ErrNoServer):
		callback(runtime.CreateTimeout, nil, nil, nil, err)
	default:
		callback(runtime.CreateError, nil, nil, nil, err)
	}
}

func mayHaveAllocated(err error) bool {
	failure, ok := errors.AsType[*allocator.Error](err)
	return ok && (failure.Kind == allocator.ErrOutcomeUnknown || failure.Cluster != "")
}

// store keeps the match for the end handler, if there is one.
func (m *FleetManager) store(ctx context.Context, match *openMatch) error {
	ends := m.ends.Load()
	if ends == nil {
		return nil
	}
	err := ends.open.add(ctx, match)
	if err == nil {
		return nil
	}
	// The write may have taken effect.
	go func() {
		if err := ends.open.remove(ctx, match.ID); err != nil {
			m.logger.Warn("Stadion: the end handler may get match %s, whose players were never told of it: %v", match.ID, err)
		}
	}()
	return fmt.Errorf("cannot write match %s to Nakama's storage: %w", match.ID, err)
}

// matchOf has only what an instance shows.
func matchOf(server *allocator.Allocation) *allocator.Match {
	startedAt, _ := time.Parse(time.RFC3339, server.Annotations["agones.dev/last-allocated"])
	return &allocator.Match{
		State: "Running", Address: server.Address, Addresses: server.Addresses, Port: server.Port, StartedAt: startedAt,
		Lists: map[string]allocator.MatchList{seatList: {Count: len(server.Lists[seatList].Values)}},
	}
}

// logPanic keeps a callback's panic from ending Nakama. The match goes on, because some players may already have its address.
func (m *FleetManager) logPanic(request allocator.Request) {
	value := recover()
	if value == nil {
		return
	}
	text := fmt.Sprint(value)
	for _, ticket := range ticketsOf(request) {
		text = strings.ReplaceAll(text, ticket, "TICKET")
	}
	m.logger.Error("Stadion: the callback of match %s panicked: %s\n%s", request.MatchID, text, debug.Stack())
}

func ticketsOf(request allocator.Request) []string {
	if request.Seats == nil {
		return nil
	}
	return request.Seats.Players
}

// endUndelivered ends a match that could not be stored, or whose allocation had an unknown outcome.
// It repeats that while the allocation may still arrive.
func (m *FleetManager) endUndelivered(ctx context.Context, request allocator.Request) {
	defer m.undelivered.Delete(request.MatchID)
	lastArrival := time.Now().Add(request.Wait + lateAllocation)
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		isLate := time.Now().After(lastArrival)
		wasFound, err := m.endUnlessJoined(ctx, request)
		switch {
		// After a failover, another cluster may yet give the match a second server.
		case err == nil && (isLate || (wasFound && !request.MultiCluster)):
			return
		case errors.Is(err, allocator.ErrNotAuthorized), errors.Is(err, ErrInvalid), err != nil && time.Since(lastArrival) > longOutage:
			m.logger.Error("Stadion: match %s may hold a server without players, and could not be ended: %v", request.MatchID, err)
			return
		}
		time.Sleep(pause)
	}
}

// endUnlessJoined spares a match in which another Nakama node, which may have listed it, has given a player a seat.
func (m *FleetManager) endUnlessJoined(ctx context.Context, request allocator.Request) (wasFound bool, err error) {
	id := request.MatchID
	if m.settings.hasSeats {
		match, err := m.client.GetMatch(ctx, m.nameOf(id))
		servers := []*allocator.Match{match}
		if isTie(err) {
			servers, err = m.tiedServers(ctx, id)
		}
		if errors.Is(err, ErrNotFound) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		hasJoined := func(seat string) bool {
			return m.settings.isTicket(id, seat) && !slices.Contains(ticketsOf(request), seat)
		}
		for _, server := range servers {
			if slices.ContainsFunc(server.Lists[seatList].Values, hasJoined) {
				return true, nil
			}
		}
	}
	result, err := m.client.EndMatch(ctx, m.nameOf(id))
	return err == nil && result != allocator.NotFound, err
}

// Package nakama is a fleet manager for Nakama, which runs matches on a Stadion fleet.
//
//	manager, err := nakama.NewFleetManager(ctx, logger)
//	if err != nil {
//		return err
//	}
//	return manager.Register(initializer)
//
// An instance is a match, and its ID is the match ID. Every call asks Stadion, so all Nakama nodes see the same matches.
package nakama

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

// Test for these errors with errors.Is. Other failures are those of the package allocator.
var (
	// ErrInvalid means that an argument is wrong, or that Stadion refused the request as invalid.
	ErrInvalid = allocator.ErrInvalidRequest
	// ErrNotFound means that Create made no such match, or that Stadion has forgotten its end.
	ErrNotFound = allocator.ErrMatchNotFound
	// ErrEnded means that the match has ended.
	ErrEnded = allocator.ErrServerEnded
	// ErrFull means that the match has no room for the whole party.
	ErrFull = errors.New("match full")
	// ErrNotJoinable means that the match runs, but takes no players now.
	ErrNotJoinable = errors.New("match not joinable")
	// ErrPrivate means that the match is private, and that neither AllowPrivate nor STADION_REJOIN admits the users.
	ErrPrivate = errors.New("match private")
)

// FleetManager is safe for concurrent use.
type FleetManager struct {
	settings settings
	client   *allocator.Client
	logger   runtime.Logger
	// undelivered has the IDs of the matches that this node is creating, or may yet end. No player is sent to them.
	undelivered sync.Map
	// ends is nil without a handler.
	ends atomic.Pointer[endWatcher]
}

// NewFleetManager takes the context and logger of InitModule, and reads the STADION_ settings of Nakama's runtime environment.
// It fails if one is malformed. One that Stadion refuses is only logged, so that the rest of Nakama still starts.
func NewFleetManager(ctx context.Context, logger runtime.Logger) (*FleetManager, error) {
	env, _ := ctx.Value(runtime.RUNTIME_CTX_ENV).(map[string]string)
	s, err := readSettings(env)
	if err != nil {
		return nil, err
	}
	client, err := allocator.NewClient(s.client)
	if err != nil {
		return nil, withSettingNames(err)
	}
	m := &FleetManager{settings: s, client: client, logger: logger}
	if err := m.checkSettings(ctx); err != nil {
		logger.Error("Stadion: %v", err)
	}
	return m, nil
}

// Get returns a match that Create made, even a private one. It fails with ErrEnded or ErrNotFound.
func (m *FleetManager) Get(ctx context.Context, id string) (*runtime.InstanceInfo, error) {
	match, r, err := m.find(ctx, id)
	if err != nil {
		return nil, err
	}
	return r.instance(match), nil
}

// Update always fails with errors.ErrUnsupported.
func (m *FleetManager) Update(context.Context, string, int, map[string]any) error {
	return fmt.Errorf("%w: a match's metadata is fixed by Create, and its player count comes from its server", errors.ErrUnsupported)
}

// Delete ends a match that Create made, even if it has players. It also succeeds if the match has ended,
// but fails with ErrNotFound once Stadion has forgotten that end.
func (m *FleetManager) Delete(ctx context.Context, id string) error {
	name, err := m.serverOf(ctx, id)
	if errors.Is(err, ErrEnded) {
		return nil
	} else if isTie(err) {
		return m.endTied(ctx, id)
	} else if err != nil {
		return err
	}
	// A call that names its server needs no other region.
	if _, err = m.client.EndMatch(ctx, name); err == nil && m.settings.isMultiCluster {
		// A failover may have left a second server with the ID.
		go func() { _, _ = m.client.EndMatch(context.WithoutCancel(ctx), m.nameOf(id)) }()
	}
	return err
}

// tiedServers lists the servers of a match that has no single current one.
func (m *FleetManager) tiedServers(ctx context.Context, id string) ([]*allocator.Match, error) {
	return m.client.ListMatches(ctx, allocator.MatchFilter{Fleet: m.settings.fleet, Labels: map[string]string{"match": id}, IncludeValues: true})
}

// endTied ends those of the tied servers that Create has taken.
func (m *FleetManager) endTied(ctx context.Context, id string) error {
	matches, err := m.tiedServers(ctx, id)
	for _, match := range matches {
		if r := recordOf(match); r != nil && r.ID == id {
			_, failure := m.client.EndMatch(ctx, match.MatchName())
			err = errors.Join(err, failure)
		}
	}
	return err
}

// storedServer names the server that Create has stored. Only a manager with an end handler stores one.
func (m *FleetManager) storedServer(id string) (allocator.MatchName, bool) {
	if ends := m.ends.Load(); ends != nil && !m.isUndelivered(id) {
		if stored := ends.open.get(id); stored != nil && stored.MatchUID != "" {
			return stored.allocation().MatchName(), true
		}
	}
	return allocator.MatchName{}, false
}

// serverOf names the server that Create has stored, or else the match's current one.
func (m *FleetManager) serverOf(ctx context.Context, id string) (allocator.MatchName, error) {
	if name, ok := m.storedServer(id); ok {
		return name, nil
	}
	match, _, err := m.find(ctx, id)
	if err != nil {
		return allocator.MatchName{}, err
	}
	return match.MatchName(), nil
}

// isTie reports whether a lookup found two servers with an equal claim to the ID. Nothing else is invalid about a valid ID with its fleet.
func isTie(err error) bool {
	return reasonOf(err) == "INVALID_REQUEST"
}

// find returns a match that Create has delivered, and that has not ended.
func (m *FleetManager) find(ctx context.Context, id string) (*allocator.Match, *record, error) {
	// The ID may come from a player, so the error does not quote it.
	notFound := fmt.Errorf("%w: no match from Create has this ID", ErrNotFound)
	if !matchID.MatchString(id) || m.isUndelivered(id) {
		return nil, nil, notFound
	}
	match, err := m.client.GetMatch(ctx, m.nameOf(id))
	if name, ok := m.storedServer(id); ok && isTie(err) {
		match, err = m.client.GetMatch(ctx, name)
	}
	if err != nil {
		return nil, nil, err
	}
	if match.State == "Ended" {
		return nil, nil, fmt.Errorf("%w: match %s has ended: %s", ErrEnded, id, match.EndReason)
	}
	r := recordOf(match)
	if r == nil || r.ID != id {
		return nil, nil, notFound
	}
	return match, r, nil
}

func (m *FleetManager) nameOf(id string) allocator.MatchName {
	return allocator.MatchName{MatchID: id, Fleet: m.settings.fleet}
}

func (m *FleetManager) isUndelivered(id string) bool {
	_, ok := m.undelivered.Load(id)
	return ok
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

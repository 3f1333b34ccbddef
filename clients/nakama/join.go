package nakama

import (
	"context"
	"errors"
	"fmt"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

type allowPrivateKey struct{}

// AllowPrivate returns a context with which Join accepts a private match. Call it once you have checked an invitation or a password.
// It is not a key of Join's metadata, which may come from a player.
func AllowPrivate(ctx context.Context) context.Context {
	return context.WithValue(ctx, allowPrivateKey{}, true)
}

// Join returns the address of a match that Create made. If the match has seats, it holds one for each user, or none.
// It is safe to repeat, and fails with ErrFull, ErrNotJoinable, ErrEnded, ErrNotFound or ErrPrivate. metadata must be empty.
//
// A private match needs AllowPrivate. With STADION_REJOIN, it also accepts one or more of the users that Create was given.
func (m *FleetManager) Join(ctx context.Context, id string, userIds []string, metadata map[string]string) (*runtime.JoinInfo, error) {
	if len(metadata) > 0 {
		return nil, fmt.Errorf("%w: Join cannot pass metadata to the game", errors.ErrUnsupported)
	}
	match, r, err := m.find(ctx, id)
	switch {
	case isTie(err):
		return nil, fmt.Errorf("%w: %w", ErrNotJoinable, err)
	case err != nil:
		return nil, err
	case r.IsPrivate && ctx.Value(allowPrivateKey{}) == nil && !(m.settings.allowsRejoin && r.hasMembers(userIds)):
		return nil, fmt.Errorf("%w: joining match %s needs AllowPrivate, or STADION_REJOIN and only users of its Create", ErrPrivate, id)
	case r.HasSeats && !m.settings.hasSeats:
		return nil, invalid("match %s has seats, but this Nakama node lacks STADION_SEATS", id)
	case r.HasSeats && len(userIds) == 0:
		return nil, invalid("userIds must have at least one user")
	}
	sessions, seats, err := m.settings.sessions(r, userIds)
	if err != nil {
		return nil, err
	}
	if seats != nil {
		// The name has the match's UID, so the seats can only be in the match whose record was checked.
		match, err = m.client.JoinMatch(ctx, match.MatchName(), *seats)
	}
	switch {
	case reasonOf(err) == "MATCH_FULL":
		return nil, fmt.Errorf("%w: %w", ErrFull, err)
	case errors.Is(err, allocator.ErrNoServer):
		return nil, fmt.Errorf("%w: %w", ErrNotJoinable, err)
	case err != nil:
		return nil, err
	case match.Address == "":
		return nil, fmt.Errorf("%w: match %s is still loading", ErrNotJoinable, id)
	}
	return &runtime.JoinInfo{InstanceInfo: r.instance(match), SessionInfo: sessions}, nil
}

package allocator

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// StopResult says how a game stopped after its match, and so whether it had time to save.
type StopResult string

// The results of a stop. StopNone means that the game called Ready, or that the match failed.
const (
	StopStopping StopResult = "Stopping"
	StopClean    StopResult = "Clean"
	StopFailed   StopResult = "Failed"
	StopUnknown  StopResult = "Unknown"
	StopNone     StopResult = "None"
)

const stopPoll = 250 * time.Millisecond

// WaitForStop waits until a match has ended and its StopResult is no longer StopStopping. It fails like GetMatch,
// or with the context's error. A forgotten match that is named by a result gets StopUnknown instead.
func (c *Client) WaitForStop(ctx context.Context, name MatchName) (*Match, error) {
	var last *Match
	for {
		match, err := c.GetMatch(ctx, name)
		if errors.Is(err, ErrMatchNotFound) && name.Name != "" && name.MatchUID != "" {
			end := responseBody{State: "Ended", Outcome: OutcomeUnknown, EndReason: "Unknown", StopResult: StopUnknown, GameServerName: name.Name}
			end.Fleet, end.MatchID, end.World, end.Region, end.MatchUID = name.Fleet, name.MatchID, name.World, name.Region, name.MatchUID
			match = end.toMatch(cmp.Or(name.Namespace, c.namespace), name.Endpoint)
		} else if err != nil {
			return nil, err
		}
		if match.StopResult != "" && match.StopResult != StopStopping {
			// A replica that has restarted may no longer know the outcome.
			if last != nil && last.Outcome != "" && match.Outcome == OutcomeUnknown {
				last.StopResult = StopUnknown
				return last, nil
			}
			return match, nil
		}
		// The match's ID can start another.
		last, name = match, match.MatchName()
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(stopPoll):
		}
	}
}

package allocator

import (
	"context"
	"log/slog"
)

// Outcome says how a match went for its players.
type Outcome string

// The outcomes of an ended match.
const (
	OutcomeCompleted Outcome = "Completed"
	OutcomeFailed    Outcome = "Failed"
	OutcomeDisrupted Outcome = "Disrupted"
	OutcomeCancelled Outcome = "Cancelled"
	OutcomeUnknown   Outcome = "Unknown"
)

// EndHandlers has the functions that EndedMatches calls. They run one at a time, on its caller's goroutine.
type EndHandlers struct {
	// Open returns the stored results of the matches that the backend believes open. Each needs Name and MatchUID.
	// Its context ends after the client's Timeout.
	Open func(ctx context.Context) ([]*Allocation, error)
	// OnEnd gets the end of one result, with that result's MatchID. An error ends the loop.
	OnEnd func(end *Match) error
	// OnError gets each problem that keeps results open, about once a minute while it lasts. about names one result, or the
	// endpoint, namespace and region of several. It is empty if Open failed. The default logs a warning.
	OnError func(err error, about MatchName)
}

// EndedMatches reports the ends of the matches that Open returns. It calls Open twice a second, and repeats an end until
// its match is left out. It needs the permission "read".
//
// It returns the context's error, that of OnEnd, or nil after Close. Otherwise it fails only if every URL refuses the
// credentials, or has lacked this call for five minutes.
func (c *Client) EndedMatches(ctx context.Context, handlers EndHandlers) error {
	if handlers.Open == nil || handlers.OnEnd == nil {
		return invalid("EndedMatches needs Open and OnEnd")
	}
	if handlers.OnError == nil {
		handlers.OnError = func(err error, about MatchName) {
			slog.Warn("stadion: EndedMatches cannot check some matches", "about", about, "error", err)
		}
	}
	// The context's deadline is for the loop. A request that it cut short would count against its endpoint.
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	defer context.AfterFunc(c.closed, stop)()
	// Its retries must not use up those of confirmations.
	own := *c
	own.matchBudget = &retryBudget{}
	w := &endWatch{
		EndHandlers: handlers, client: &own, wake: make(chan struct{}, 1),
		ends:     knownEnds{ends: map[matchKey]*responseBody{}},
		refusals: refusals{own: c.namespace, refused: map[string]refusal{}},
		checking: map[place]bool{}, lookingUp: map[place]bool{},
		isOver: func() bool { return ctx.Err() != nil || c.closed.Err() != nil },
	}
	for !w.isOver() {
		if err := w.round(running); err != nil {
			return err
		}
	}
	return ctx.Err()
}

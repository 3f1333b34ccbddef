package allocator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// The kinds of Error. Test for them with errors.Is.
var (
	// ErrNoServer means that no server matches, the world does not exist, or the world or match cannot take the players.
	ErrNoServer = errors.New("no server")
	// ErrOverloaded means that the allocator was too busy until the deadline. Nothing was allocated.
	ErrOverloaded = errors.New("overloaded")
	// ErrUnavailable means that an endpoint could not be reached. Nothing was allocated.
	ErrUnavailable = errors.New("unavailable")
	// ErrInvalidRequest means that the request or the options are wrong, or that the endpoint lacks a feature.
	ErrInvalidRequest = errors.New("invalid request")
	// ErrNotAuthorized means that the token or a certificate was refused, by either side.
	ErrNotAuthorized = errors.New("not authorized")
	// ErrOutcomeUnknown means that the request may have taken effect.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrServerEnded means that a confirmation or a join came too late: the claim has expired or the server has ended.
	ErrServerEnded = errors.New("server ended")
	// ErrMatchNotFound means that no cluster has the match, or remembers its end.
	ErrMatchNotFound = errors.New("match not found")
)

// Error is the type of every error of this package, except context.Canceled.
type Error struct {
	// Kind is one of the Err variables.
	Kind    error
	Message string
	// Reason is the exact cause, such as UNKNOWN_FLEET or WORLD_FULL, if it is known.
	Reason string
	// Endpoint is the URL that the error came from.
	Endpoint string
	// Cluster may hold a server, after a multi-cluster request.
	Cluster string
	// RetryAfter is how long the allocator asked callers to pause.
	RetryAfter time.Duration

	// cause is the error of a context whose deadline ended the call.
	cause error
	// parameters is separated by commas, because a slice would make the type incomparable.
	parameters string
	// isLoading says that the match did not load before the request's deadline.
	isLoading bool
}

// Parameters lists, after a LOAD_TIMEOUT, the launch parameters whose values the game may not accept.
func (e *Error) Parameters() []string {
	return strings.FieldsFunc(e.parameters, func(r rune) bool { return r == ',' })
}

func (e *Error) Error() string {
	if e.Endpoint == "" {
		return fmt.Sprintf("%v: %s", e.Kind, e.Message)
	}
	return fmt.Sprintf("%v: %s: %s", e.Kind, e.Endpoint, e.Message)
}

func (e *Error) Unwrap() error { return e.Kind }

// Is also matches context.DeadlineExceeded, if the context's deadline ended the call.
func (e *Error) Is(target error) bool { return e.cause != nil && target == e.cause }

// withContext adds the context's error. A call gives up shortly before a deadline that leaves no time for a retry.
func withContext(ctx context.Context, e *Error) error {
	if isCanceled(ctx) {
		return context.Canceled
	}
	deadline, ok := ctx.Deadline()
	if ok && time.Until(deadline) <= minRetry && e.is(ErrUnavailable, ErrOverloaded, ErrOutcomeUnknown) {
		e.cause = context.DeadlineExceeded
	}
	return e
}

// is reports whether e has one of the kinds. It accepts nil.
func (e *Error) is(kinds ...error) bool {
	for _, kind := range kinds {
		if e != nil && e.Kind == kind {
			return true
		}
	}
	return false
}

func invalid(format string, args ...any) error {
	return &Error{Kind: ErrInvalidRequest, Message: fmt.Sprintf(format, args...)}
}

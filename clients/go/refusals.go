package allocator

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// refusedTime is needed because one refusal may come from an allocator that is stopping, or from credentials that are being rotated.
	refusedTime = time.Second
	// unsupportedTime is long enough for an upgrade that began with the backend.
	unsupportedTime = 5 * time.Minute
)

// refusals owns the namespaces for which every endpoint refuses checks, and decides when that ends the loop.
// A refusal for one namespace may only mean that a result is wrong. So it must last for all named ones, and the client's own.
type refusals struct {
	own     string
	named   map[string]bool
	refused map[string]refusal
}

// refusal has an error once it has lasted too long.
type refusal struct {
	since time.Time
	err   *Error
}

// lacksCall includes an invalid request without a reason, which is from a gateway that does not route the call.
func lacksCall(e *Error) bool {
	return e.is(ErrInvalidRequest) && cmp.Or(e.Reason, "UNSUPPORTED") == "UNSUPPORTED"
}

// prune starts a round whose results are in these namespaces.
func (r *refusals) prune(named map[string]bool) {
	r.named = named
	maps.DeleteFunc(r.refused, func(namespace string, _ refusal) bool { return !named[namespace] && namespace != r.own })
}

func (r *refusals) record(namespace string, failures []*Error, now time.Time) {
	if len(failures) == 0 || slices.ContainsFunc(failures, func(e *Error) bool { return !e.is(ErrNotAuthorized) && !lacksCall(e) }) {
		delete(r.refused, namespace)
		return
	}
	latest, patience := refusal{since: cmp.Or(r.refused[namespace].since, now)}, refusedTime
	if slices.ContainsFunc(failures, lacksCall) {
		patience = unsupportedTime
	}
	if now.Sub(latest.since) >= patience {
		latest.err = failures[0]
	}
	r.refused[namespace] = latest
}

// failure returns the error that ends the loop, or nil.
func (r *refusals) failure() *Error {
	if !r.allNamed(func(each refusal) bool { return each.err != nil }) {
		return nil
	}
	return r.refused[r.own].err
}

// needsOwnCheck says that every named namespace is refused, and that no result leads to a check of the client's own.
func (r *refusals) needsOwnCheck() bool {
	return !r.named[r.own] && r.allNamed(func(each refusal) bool { return !each.since.IsZero() })
}

// allNamed is false if no namespace is named.
func (r *refusals) allNamed(holds func(refusal) bool) bool {
	for namespace := range r.named {
		if !holds(r.refused[namespace]) {
			return false
		}
	}
	return len(r.named) > 0
}

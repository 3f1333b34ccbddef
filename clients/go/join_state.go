package allocator

import (
	"cmp"
	"slices"
)

// joinState owns what one join knows of its endpoints, and decides which it may ask. It sends nothing.
// An endpoint that has lost a request is in doubt: it may hold the seats, until it says that the match is gone.
// Meanwhile the join tries no other cluster's server, and fails with that loss instead of any refusal but full or gone.
type joinState struct {
	question
	// open has the endpoints that are worth another attempt.
	open            []*endpoint
	errors, inDoubt map[*endpoint]*Error
	// final is an error that no other endpoint can change.
	final *Error
}

func newJoinState(q question) *joinState {
	return &joinState{question: q, open: slices.Clone(q.endpoints), errors: map[*endpoint]*Error{}, inDoubt: map[*endpoint]*Error{}}
}

// candidates returns the endpoints of the next round. Those that are down come last.
func (s *joinState) candidates() []*endpoint {
	ordered := preferring(s.open, func(e *endpoint) bool { return !e.isDown() })
	return slices.DeleteFunc(ordered, func(e *endpoint) bool { return !s.mayAsk(e) })
}

func (s *joinState) mayAsk(e *endpoint) bool {
	// Another cluster could have a second server for the ID.
	stays := len(s.inDoubt) > 0 && s.asksAll()
	return s.final == nil && slices.Contains(s.open, e) && (!stays || s.inDoubt[e] != nil)
}

func (s *joinState) record(e *endpoint, err *Error) {
	s.errors[e] = err
	if !err.isOutage() {
		s.open = slices.DeleteFunc(s.open, func(each *endpoint) bool { return each == e })
	}
	isGone := err.is(ErrServerEnded, ErrMatchNotFound)
	if err.is(ErrOutcomeUnknown) {
		s.inDoubt[e] = err
	} else if isGone {
		delete(s.inDoubt, e)
	}
	isGoneEverywhere := (s.sameCluster && isGone) || (s.isExact && err.is(ErrServerEnded))
	// Players who hold seats are never refused as too many.
	if err.Reason == "MATCH_FULL" || isGoneEverywhere {
		s.final = err
	} else if err.is(ErrNoServer) || err.Reason == "INVALID_REQUEST" {
		s.final = cmp.Or(s.loss(), err)
	}
}

// failure returns the join's error, once it has no candidates or no time left.
func (s *joinState) failure() *Error {
	return cmp.Or(s.final, s.loss(), s.first(s.errors, doubts...), s.first(s.errors, ErrMatchNotFound), s.errors[s.endpoints[0]])
}

// loss takes the place of a refusal, which would tell the caller that nothing is held.
func (s *joinState) loss() *Error { return s.first(s.inDoubt, ErrOutcomeUnknown) }

package sdk

import (
	"net/http"
	"net/url"
	"slices"

	"stadion.dev/sdk/pkg/sdk"
)

// Each key of a counter or list must be declared in the GameServer's spec.
// Methods that return a number return -1 with an error.

// GetCounterCount returns a counter's count.
func (s *SDK) GetCounterCount(key string) (int64, error) {
	counter, err := s.counter(key)
	return orMinusOne(counter.Count, err)
}

// IncrementCounter adds to a count. It fails if the count would exceed the capacity.
func (s *SDK) IncrementCounter(key string, amount int64) error {
	return s.changeCount(key, amount, 1)
}

// DecrementCounter subtracts from a count. It fails if the count would fall below zero.
func (s *SDK) DecrementCounter(key string, amount int64) error {
	return s.changeCount(key, amount, -1)
}

// SetCounterCount sets a counter's count.
func (s *SDK) SetCounterCount(key string, amount int64) error {
	return s.transport.send(http.MethodPatch, counterPath(key), intField("count", amount))
}

// GetCounterCapacity returns a counter's capacity.
func (s *SDK) GetCounterCapacity(key string) (int64, error) {
	counter, err := s.counter(key)
	return orMinusOne(counter.Capacity, err)
}

// SetCounterCapacity sets a counter's capacity, and lowers its count to fit.
func (s *SDK) SetCounterCapacity(key string, amount int64) error {
	return s.transport.send(http.MethodPatch, counterPath(key), intField("capacity", amount))
}

// GetListCapacity returns a list's capacity.
func (s *SDK) GetListCapacity(key string) (int64, error) {
	list, err := s.list(key)
	return orMinusOne(list.Capacity, err)
}

// SetListCapacity sets a list's capacity, and drops the values beyond it.
func (s *SDK) SetListCapacity(key string, amount int64) error {
	return s.transport.send(http.MethodPatch, listPath(key), intField("capacity", amount))
}

// ListContains reports whether a list contains a value.
func (s *SDK) ListContains(key, value string) (bool, error) {
	list, err := s.list(key)
	return slices.Contains(list.Values, value), err
}

// GetListLength returns the number of values in a list.
func (s *SDK) GetListLength(key string) (int, error) {
	list, err := s.list(key)
	return orMinusOne(len(list.Values), err)
}

// GetListValues returns a list's values.
func (s *SDK) GetListValues(key string) ([]string, error) {
	list, err := s.list(key)
	return list.Values, err
}

// AppendListValue adds a value. It fails if the list is full or already contains the value.
// For a value whose seat an allocation holds, it succeeds and confirms the seat.
func (s *SDK) AppendListValue(key, value string) error {
	return s.transport.send(http.MethodPost, listPath(key)+":addValue", fields{"value": value})
}

// DeleteListValue removes a value. It fails if the list does not contain the value.
func (s *SDK) DeleteListValue(key, value string) error {
	return s.transport.send(http.MethodPost, listPath(key)+":removeValue", fields{"value": value})
}

func (s *SDK) changeCount(key string, amount, sign int64) error {
	if amount < 0 {
		return errorf(CodeInvalidArgument, "amount must not be negative, got %d", amount)
	}
	return s.transport.send(http.MethodPatch, counterPath(key), intField("countDiff", sign*amount))
}

func (s *SDK) counter(key string) (sdk.GameServer_Status_CounterStatus, error) {
	return s.transport.fetch[sdk.GameServer_Status_CounterStatus](http.MethodGet, counterPath(key), nil)
}

func (s *SDK) list(key string) (sdk.GameServer_Status_ListStatus, error) {
	return s.transport.fetch[sdk.GameServer_Status_ListStatus](http.MethodGet, listPath(key), nil)
}

// Older SDK servers have only the beta routes.
func counterPath(key string) string { return "/v1beta1/counters/" + url.PathEscape(key) }
func listPath(key string) string    { return "/v1beta1/lists/" + url.PathEscape(key) }

func orMinusOne[T int | int64](value T, err error) (T, error) {
	if err != nil {
		return -1, err
	}
	return value, nil
}

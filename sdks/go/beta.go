package sdk

import (
	"net/http"
	"net/url"
	"slices"

	"stadion.dev/sdk/pkg/sdk"
)

// Beta reads and changes counters and lists. Each key must be declared in the GameServer's spec.
// Methods that return a number return -1 with an error.
type Beta struct{ transport *transport }

// GetCounterCount returns a counter's count.
func (b *Beta) GetCounterCount(key string) (int64, error) {
	counter, err := b.counter(key)
	return orMinusOne(counter.Count, err)
}

// IncrementCounter adds to a count. It fails if the count would exceed the capacity.
func (b *Beta) IncrementCounter(key string, amount int64) error {
	return b.changeCount(key, amount, 1)
}

// DecrementCounter subtracts from a count. It fails if the count would fall below zero.
func (b *Beta) DecrementCounter(key string, amount int64) error {
	return b.changeCount(key, amount, -1)
}

// SetCounterCount sets a counter's count.
func (b *Beta) SetCounterCount(key string, amount int64) error {
	return b.transport.send(http.MethodPatch, counterPath(key), intField("count", amount))
}

// GetCounterCapacity returns a counter's capacity.
func (b *Beta) GetCounterCapacity(key string) (int64, error) {
	counter, err := b.counter(key)
	return orMinusOne(counter.Capacity, err)
}

// SetCounterCapacity sets a counter's capacity, and lowers its count to fit.
func (b *Beta) SetCounterCapacity(key string, amount int64) error {
	return b.transport.send(http.MethodPatch, counterPath(key), intField("capacity", amount))
}

// GetListCapacity returns a list's capacity.
func (b *Beta) GetListCapacity(key string) (int64, error) {
	list, err := b.list(key)
	return orMinusOne(list.Capacity, err)
}

// SetListCapacity sets a list's capacity, and drops the values beyond it.
func (b *Beta) SetListCapacity(key string, amount int64) error {
	return b.transport.send(http.MethodPatch, listPath(key), intField("capacity", amount))
}

// ListContains reports whether a list contains a value.
func (b *Beta) ListContains(key, value string) (bool, error) {
	list, err := b.list(key)
	return slices.Contains(list.Values, value), err
}

// GetListLength returns the number of values in a list.
func (b *Beta) GetListLength(key string) (int, error) {
	list, err := b.list(key)
	return orMinusOne(len(list.Values), err)
}

// GetListValues returns a list's values.
func (b *Beta) GetListValues(key string) ([]string, error) {
	list, err := b.list(key)
	return list.Values, err
}

// AppendListValue adds a value. It fails if the list is full or already contains the value.
// For a value whose seat an allocation holds, it succeeds and confirms the seat.
func (b *Beta) AppendListValue(key, value string) error {
	return b.transport.send(http.MethodPost, listPath(key)+":addValue", fields{"value": value})
}

// DeleteListValue removes a value. It fails if the list does not contain the value.
func (b *Beta) DeleteListValue(key, value string) error {
	return b.transport.send(http.MethodPost, listPath(key)+":removeValue", fields{"value": value})
}

func (b *Beta) changeCount(key string, amount, sign int64) error {
	if amount < 0 {
		return errorf(CodeInvalidArgument, "amount must not be negative, got %d", amount)
	}
	return b.transport.send(http.MethodPatch, counterPath(key), intField("countDiff", sign*amount))
}

func (b *Beta) counter(key string) (sdk.GameServer_Status_CounterStatus, error) {
	return b.transport.fetch[sdk.GameServer_Status_CounterStatus](http.MethodGet, counterPath(key), nil)
}

func (b *Beta) list(key string) (sdk.GameServer_Status_ListStatus, error) {
	return b.transport.fetch[sdk.GameServer_Status_ListStatus](http.MethodGet, listPath(key), nil)
}

func counterPath(key string) string { return "/v1beta1/counters/" + url.PathEscape(key) }
func listPath(key string) string    { return "/v1beta1/lists/" + url.PathEscape(key) }

func orMinusOne[T int | int64](value T, err error) (T, error) {
	if err != nil {
		return -1, err
	}
	return value, nil
}

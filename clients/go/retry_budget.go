package allocator

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	budgetCapacity  = 100
	refillPerSecond = 10
)

// retryBudget limits the retries of all calls together, so that they cannot keep a failing allocator overloaded.
type retryBudget struct {
	mu         sync.Mutex
	retries    float64
	refilledAt time.Time
}

func (b *retryBudget) take() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.retries = min(budgetCapacity, b.retries+now.Sub(b.refilledAt).Seconds()*refillPerSecond)
	b.refilledAt = now
	if b.retries < 1 {
		return false
	}
	b.retries--
	return true
}

// earn adds a retry for each success, so a backlog clears as fast as the allocator serves it.
func (b *retryBudget) earn() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.retries++
}

// pause waits before a round. It returns false if there is no time for one.
func (b *retryBudget) pause(ctx context.Context, round int, open []*endpoint, errors map[*endpoint]*Error, deadline time.Time) bool {
	var asked time.Duration
	for _, e := range open {
		if err := errors[e]; err != nil && err.RetryAfter > 0 && (asked == 0 || err.RetryAfter < asked) {
			asked = err.RetryAfter
		}
	}
	for pauses := round; ; pauses++ {
		spare := time.Until(deadline) - minRetry
		if asked >= spare {
			return false
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(min(spare, asked+rand.N(min(time.Second, 100*time.Millisecond<<min(pauses, 4))))):
		}
		if b.take() {
			return true
		}
		asked = 0
	}
}

package allocator_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"stadion.dev/allocator"
)

// silentClient calls a server that never responds.
func silentClient(t *testing.T) *allocator.Client {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	client, err := allocator.NewClient(allocator.Options{URLs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func TestErrorsMatchTheContext(t *testing.T) {
	match := allocator.MatchName{Fleet: "arena", MatchID: "m"}
	calls := map[string]func(context.Context, *allocator.Client) error{
		"Allocate": func(ctx context.Context, c *allocator.Client) error {
			return second(c.Allocate(ctx, allocator.Request{Fleet: "arena", MatchID: "m"}))
		},
		"Confirm":  func(ctx context.Context, c *allocator.Client) error { return c.Confirm(ctx, match) },
		"GetMatch": func(ctx context.Context, c *allocator.Client) error { return second(c.GetMatch(ctx, match)) },
		"EndMatch": func(ctx context.Context, c *allocator.Client) error { return second(c.EndMatch(ctx, match)) },
		"ListMatches": func(ctx context.Context, c *allocator.Client) error {
			return second(c.ListMatches(ctx, allocator.MatchFilter{}))
		},
	}
	for name, call := range calls {
		for _, timeout := range []time.Duration{-time.Second, 300 * time.Millisecond} {
			t.Run(name+" with a deadline in "+timeout.String(), func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				err := call(ctx, silentClient(t))
				if _, isOwn := errors.AsType[*allocator.Error](err); !isOwn || !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("got %v, want an *Error that matches context.DeadlineExceeded", err)
				}
			})
		}
		t.Run(name+" canceled", func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(20*time.Millisecond, cancel)
			if err := call(ctx, silentClient(t)); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want context.Canceled", err)
			}
		})
	}
}

func TestDurationsNeedAUnit(t *testing.T) {
	errs := map[string]error{
		"Timeout": second(allocator.NewClient(allocator.Options{URLs: []string{"http://127.0.0.1"}, Timeout: 10})),
	}
	for field, request := range map[string]allocator.Request{
		"Wait":         {Wait: 30},
		"ClaimTimeout": {ClaimTimeout: 86400},
		"Load":         {Load: 1},
		"MaxLatency":   {MaxLatency: 80},
		"Seats.Hold":   {Seats: &allocator.Seats{Players: []string{"ana"}, Hold: 60}},
	} {
		request.Fleet = "arena"
		errs[field] = second(silentClient(t).Allocate(t.Context(), request))
	}
	for field, err := range errs {
		if !errors.Is(err, allocator.ErrInvalidRequest) || !strings.Contains(err.Error(), field) || !strings.Contains(err.Error(), "unit") {
			t.Errorf("%s: got %v, want ErrInvalidRequest that asks for a unit", field, err)
		}
	}
}

func second[T any](_ T, err error) error { return err }

func TestNamesOfOneMatchAreEqual(t *testing.T) {
	allocated := allocator.Allocation{Name: "a", MatchUID: "u", Source: "local"}
	found := allocator.Match{Name: "a", MatchUID: "u"}
	// Like a caller's literal without field names, this stops compiling if MatchName gains a field.
	name := allocator.MatchName(struct{ MatchID, Fleet, World, Region, Namespace, Name, MatchUID, Endpoint string }{Name: "a", MatchUID: "u"})
	if allocated.MatchName() != name || found.MatchName() != name {
		t.Errorf("got %v and %v, want %v", allocated.MatchName(), found.MatchName(), name)
	}
}

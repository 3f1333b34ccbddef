// Behaviour of the Go SDK that the driver protocol cannot express.
package main

import (
	"errors"
	"testing"
	"time"

	"stadion.dev/sdk"
	model "stadion.dev/sdk/pkg/sdk"
)

func TestGettersAcceptNil(t *testing.T) {
	var gs *model.GameServer
	if count := gs.GetStatus().GetCounters()["rooms"].GetCount(); count != 0 {
		t.Errorf("count = %d, want 0", count)
	}
}

func TestShortReservationEnds(t *testing.T) {
	s := must(sdk.NewSDK())
	defer s.Close()
	states := make(chan string, 100)
	if err := s.WatchGameServer(func(gs *model.GameServer) { states <- gs.Status.State }); err != nil {
		t.Fatal(err)
	}
	<-states
	if err := s.Reserve(time.Millisecond); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Reserved", "Ready"} {
		if got := <-states; got != want {
			t.Fatalf("state = %s, want %s", got, want)
		}
	}
}

func TestCallsFailAfterClose(t *testing.T) {
	s := must(sdk.NewSDK())
	s.Close()
	count, err := s.Beta().GetCounterCount("rooms")
	if count != -1 {
		t.Errorf("count = %d, want -1", count)
	}
	for _, err := range []error{err, s.Ready(), s.Health(), s.WatchGameServer(nil)} {
		if sdkError, ok := errors.AsType[*sdk.Error](err); !ok || sdkError.Code != sdk.CodeCanceled {
			t.Errorf("error = %v, want CodeCanceled", err)
		}
	}
}

package nakama

import (
	"testing"

	"github.com/heroiclabs/nakama-common/runtime"
)

type initializer struct {
	runtime.Initializer
	registered runtime.FleetManagerInitializer
}

func (i *initializer) RegisterFleetManager(manager runtime.FleetManagerInitializer) error {
	i.registered = manager
	return nil
}

// The checks run this with the oldest and the newest supported nakama-common.
func TestRegisterFitsThisVersion(t *testing.T) {
	i := &initializer{}
	if err := (&FleetManager{}).Register(i); err != nil || i.registered == nil {
		t.Fatalf("registered %v, with the error %v", i.registered, err)
	}
}

package nakama

import (
	"errors"

	"github.com/heroiclabs/nakama-common/runtime"
)

// Register makes this the fleet manager of Nakama, with any supported version of nakama-common.
// Before 1.49, initializer.RegisterFleetManager(m) does the same.
func (m *FleetManager) Register(initializer runtime.Initializer) error {
	// Each version's interface fits only one of the types, so naming that one would not compile with the other versions.
	for _, candidate := range []any{m, since149{m}} {
		if manager, fits := candidate.(runtime.FleetManagerInitializer); fits {
			return initializer.RegisterFleetManager(manager)
		}
	}
	return errors.New("stadion.dev/nakama supports nakama-common 1.46 to 1.50, but this version has another FleetManagerInitializer")
}

// Init is called by RegisterFleetManager. The handler is not needed, because a callback runs on the node that called Create.
func (m *FleetManager) Init(runtime.NakamaModule, runtime.FmCallbackHandler) error { return nil }

// since149 has the Init of nakama-common 1.49 and later.
type since149 struct{ *FleetManager }

func (m since149) Init(_ runtime.Initializer, nk runtime.NakamaModule, handler runtime.FmCallbackHandler, _ string) error {
	return m.FleetManager.Init(nk, handler)
}

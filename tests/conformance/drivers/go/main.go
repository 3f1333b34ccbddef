// Conformance driver for the Go SDK.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strconv"
	"time"

	"stadion.dev/sdk"
	model "stadion.dev/sdk/pkg/sdk"
)

var (
	s       *sdk.SDK
	watches = map[string]context.CancelFunc{}
	output  = log.New(os.Stdout, "", 0)
)

func main() {
	input := json.NewDecoder(os.Stdin)
	var command [3]string
	for input.Decode(&command) == nil {
		value, err := run(command[0], command[1], command[2])
		if sdkError, ok := errors.AsType[*sdk.Error](err); ok {
			emit(map[string]any{"error": sdkError})
		} else {
			emit(map[string]any{"ok": must(value, err)})
		}
	}
}

func run(name, a, b string) (value any, err error) {
	switch name {
	case "connect":
		s, err = sdk.NewSDKWithOptions(sdk.Options{
			ConnectTimeout: must(time.ParseDuration(a + "ms")),
			RequestTimeout: must(time.ParseDuration(b + "ms")),
		})
		return nil, err
	case "gameserver":
		return s.GameServer()
	case "ready":
		return nil, s.Ready()
	case "allocate":
		return nil, s.Allocate()
	case "shutdown":
		return nil, s.Shutdown()
	case "reserve":
		return nil, s.Reserve(must(time.ParseDuration(a + "s")))
	case "label":
		return nil, s.SetLabel(a, b)
	case "annotation":
		return nil, s.SetAnnotation(a, b)
	case "health":
		return nil, s.Health()
	case "watch":
		return nil, watch(a)
	case "unwatch":
		watches[a]()
		return nil, nil
	case "count":
		return s.GetCounterCount(a)
	case "capacity":
		return s.GetCounterCapacity(a)
	case "increment":
		return nil, s.IncrementCounter(a, integer(b))
	case "decrement":
		return nil, s.DecrementCounter(a, integer(b))
	case "set-count":
		return nil, s.SetCounterCount(a, integer(b))
	case "set-capacity":
		return nil, s.SetCounterCapacity(a, integer(b))
	case "values":
		return s.GetListValues(a)
	case "length":
		return s.GetListLength(a)
	case "contains":
		return s.ListContains(a, b)
	case "append":
		return nil, s.AppendListValue(a, b)
	case "delete":
		return nil, s.DeleteListValue(a, b)
	case "list-capacity":
		return s.GetListCapacity(a)
	case "set-list-capacity":
		return nil, s.SetListCapacity(a, integer(b))
	case "player-connect":
		return s.Alpha().PlayerConnect(a)
	case "player-disconnect":
		return s.Alpha().PlayerDisconnect(a)
	case "player-connected":
		return s.Alpha().IsPlayerConnected(a)
	case "players":
		return s.Alpha().GetConnectedPlayers()
	case "player-count":
		return s.Alpha().GetPlayerCount()
	case "player-capacity":
		return s.Alpha().GetPlayerCapacity()
	case "set-player-capacity":
		return nil, s.Alpha().SetPlayerCapacity(integer(a))
	}
	panic("unknown command " + name)
}

func watch(id string) error {
	ctx, cancel := context.WithCancel(context.Background())
	watches[id] = cancel
	return s.WatchGameServerContext(ctx, func(gs *model.GameServer) {
		emit(map[string]any{"watch": id, "gameserver": gs})
		if id == "throwing" {
			panic("callback failed")
		}
	})
}

func emit(message any) { output.Printf("%s", must(json.Marshal(message))) }

func integer(text string) int64 { return must(strconv.ParseInt(text, 10, 64)) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

"""Conformance driver for the Python SDK."""

import json
import sys
import threading
from collections.abc import Callable
from dataclasses import asdict

from stadion_sdk import AgonesSDK, GameServer, SdkError

type Commands = dict[str, Callable[..., object]]
output_lock = threading.Lock()


def emit(message: object) -> None:
    with output_lock:
        print(json.dumps(message, default=asdict), flush=True)


def connect(connect_ms: str, call_ms: str) -> Commands:
    sdk = AgonesSDK(request_timeout=int(call_ms) / 1000)
    sdk.connect(int(connect_ms) / 1000)
    watches: dict[str, Callable[[], None]] = {}

    def watch(name: str) -> None:
        def on_event(game_server: GameServer) -> None:
            emit({"watch": name, "gameserver": game_server})
            if name == "throwing":
                raise RuntimeError("callback failed")

        watches[name] = sdk.watch_game_server(on_event)

    return {
        "gameserver": sdk.get_game_server,
        "ready": sdk.ready,
        "allocate": sdk.allocate,
        "shutdown": sdk.shutdown,
        "reserve": lambda seconds: sdk.reserve(int(seconds)),
        "label": sdk.set_label,
        "annotation": sdk.set_annotation,
        "health": sdk.health,
        "watch": watch,
        "unwatch": lambda name: watches[name](),
        "count": sdk.beta.get_counter_count,
        "capacity": sdk.beta.get_counter_capacity,
        "increment": lambda key, amount: sdk.beta.increment_counter(key, int(amount)),
        "decrement": lambda key, amount: sdk.beta.decrement_counter(key, int(amount)),
        "set-count": lambda key, amount: sdk.beta.set_counter_count(key, int(amount)),
        "set-capacity": lambda key, amount: sdk.beta.set_counter_capacity(key, int(amount)),
        "values": sdk.beta.get_list_values,
        "length": sdk.beta.get_list_length,
        "contains": sdk.beta.list_contains,
        "append": sdk.beta.append_list_value,
        "delete": sdk.beta.delete_list_value,
        "list-capacity": sdk.beta.get_list_capacity,
        "set-list-capacity": lambda key, amount: sdk.beta.set_list_capacity(key, int(amount)),
        "player-connect": sdk.alpha.player_connect,
        "player-disconnect": sdk.alpha.player_disconnect,
        "player-connected": sdk.alpha.is_player_connected,
        "players": sdk.alpha.get_connected_players,
        "player-count": sdk.alpha.get_player_count,
        "player-capacity": sdk.alpha.get_player_capacity,
        "set-player-capacity": lambda amount: sdk.alpha.set_player_capacity(int(amount)),
    }


commands: Commands = {"connect": lambda *args: commands.update(connect(*args))}
for line in sys.stdin.buffer:
    command, *arguments = json.loads(line)
    try:
        emit({"ok": commands[command](*arguments)})
    except SdkError as error:
        emit({"error": {"code": error.code, "message": error.details}})

# The interpreter aborts if a daemon thread is printing while it exits.
output_lock.acquire()

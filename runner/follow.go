// This file remembers which process held the game's port, so that a stop does not take a later upload for the game.
// src/supervision/follow-game.ts does the same.

package main

import (
	"context"
	"runtime/debug"
	"time"
)

// The search for the port's holder slows down, because some games never open the port.
const (
	firstSearchPause = 100 * time.Millisecond
	maxSearchPause   = 30 * time.Second
)

// follow returns when the context ends, or as soon as the command turns out to be no script.
func (game *game) follow(ctx context.Context) {
	var seen seenGame
	searchPause := firstSearchPause
	for pause := searchPause; game.stopTarget == "" && game.gamePort() != 0 && sleep(ctx, pause); {
		aliveAt := uptime()
		if areGone(seen.games) {
			command := &process{pid: game.pid}
			if command.readName(); !command.isShell() && !command.isRelay() && command.name != "." {
				return
			}
			searchPause = min(searchPause*115/100, maxSearchPause)
			pause = searchPause
			entries := socketEntries(game.gamePort(), "tcp", "udp")
			if len(entries) == 0 {
				continue
			}
			all := descendants()
			if seen = describeGames(mainAmong(holdersAmong(all, entries), all), all); len(seen.games) == 0 {
				continue
			}
			game.noteScript(seen.games, all)
			debug.FreeOSMemory()
		}
		now := seen
		now.aliveAt, pause = aliveAt, watchPause
		game.seen.Store(&now)
		game.followOwnExit(ctx, now.games)
	}
}

// This file learns how a game below a script has exited by itself, which that script's exit code may hide.
// src/supervision/own-exit.ts does the same.

package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"syscall"
)

// SIGKILL is none of these, because some games quit by killing themselves.
var faults = []syscall.Signal{syscall.SIGILL, syscall.SIGTRAP, syscall.SIGABRT, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGSEGV, syscall.SIGSYS}

type ownExit struct {
	game   *process
	status syscall.WaitStatus
}

// followOwnExit takes the holders of the port. Call it regularly, because each signal to the script ends its pause.
func (game *game) followOwnExit(ctx context.Context, games []*process) {
	if len(games) == 0 || game.stopTarget != "" || ctx.Err() != nil {
		return
	}
	if last := game.ownExit.Load(); last != nil && !last.game.is(games[0]) {
		game.ownExit.CompareAndSwap(last, nil)
	}
	if len(games) > 1 || games[0].pid == game.pid || !game.pausing.TryLock() {
		return
	}
	go func() {
		defer game.pausing.Unlock()
		if ctx.Err() != nil {
			return
		}
		pauseScript(ctx, games[0], game.pid, func(status syscall.WaitStatus) {
			exit := &ownExit{games[0], status}
			game.ownExit.Store(exit)
			go game.forgetAtRestart(ctx, exit)
		})
	}()
}

// awaitScript returns once a paused script runs again, which is soon after the context of followOwnExit has ended.
func (game *game) awaitScript() {
	game.pausing.Lock()
	defer game.pausing.Unlock()
}

// forgetAtRestart allows for a loop that starts the game again, and for a daemon's child that has taken its port over.
func (game *game) forgetAtRestart(ctx context.Context, exit *ownExit) {
	runsAgain := func(p *process) bool { return p.runsAgain(exit.game) }
	for game.ownExit.Load() == exit && ctx.Err() == nil {
		first := &process{pid: game.pid}
		first.readName()
		if slices.ContainsFunc(append(first.offspring(), first), runsAgain) || len(socketEntries(game.gamePort(), "tcp", "udp")) > 0 {
			game.ownExit.CompareAndSwap(exit, nil)
		}
		sleep(ctx, pausePoll)
	}
}

// hasSucceeded is true if the last game was seen to exit by itself with 0.
func (game *game) hasSucceeded() bool {
	exit := game.ownExit.Load()
	return exit != nil && exit.status.ExitStatus() == 0
}

// revealCrash replaces a script's code 0 if a fault has killed its game, and the match is still running.
func (game *game) revealCrash(ctx context.Context, code int) int {
	exit := game.ownExit.Load()
	if exit == nil || code != 0 || game.exitCode() != 0 || game.wasAskedToStop || !slices.Contains(faults, exit.status.Signal()) {
		return code
	}
	own := codeOf(exit.status.Signal())
	holds := func(question string) bool {
		return report(ctx, fmt.Sprintf("run=%d&%s", game.number, question), "hold", "stop", "exit") == "hold"
	}
	// Only the second answer includes a Shutdown() that the SDK server has yet to store.
	if slices.Contains(game.normalExitCodes, strconv.Itoa(own)) || !holds("gameExited") || !holds("hasEnded") {
		return code
	}
	say("the game exited with code %d, which its script has hidden", own)
	return own
}

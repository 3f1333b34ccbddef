package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// The game's own exit code is known only to its parent.
const gameLostCode = 1

// In place of 143, for a script whose `kill 0` has destroyed its game's exit code. src/api/core/container-exit.ts has the same.
const exitCodeLost = 198

// For a script that was ended, because it would have taken the stop for a crash. src/api/core/container-exit.ts has the same.
const recoverySkipped = 199

// How long the remaining processes then get to stop. Their server may still be taking players.
const gameLostGrace = 10 * time.Second

// supervise follows one run until its first process exits or, once a stop has begun, its last. It returns the run's exit code.
func (game *game) supervise(signals <-chan os.Signal) int {
	running, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer game.log.end()
	watching, stopWatching := context.WithCancel(running)
	defer stopWatching()
	ordered, lost := make(chan struct{}, 1), make(chan struct{}, 1)
	go awaitStop(running, game.number, ordered)
	go game.follow(watching)
	go func() {
		if game.port != 0 && game.watch(watching) {
			lost <- struct{}{}
		}
	}()
	var (
		stoppedWith syscall.Signal
		cancelStop  = func() {}
		passed      []syscall.Signal
		graceOver   <-chan time.Time
	)
	stop := func(signal syscall.Signal) {
		// Many games take a second request as an order to quit without saving. Some runtimes carry on after SIGQUIT.
		if stoppedWith != 0 && (stoppedWith != syscall.SIGQUIT || signal == stoppedWith || game.hasOwnStop()) {
			return
		}
		// A game may finish loading before it stops. It must not be offered to players.
		stopWatching()
		game.wasAskedToStop = true
		cancelStop()
		stopping, cancel := context.WithCancel(running)
		stoppedWith, cancelStop = signal, cancel
		game.log.begin(running, game)
		go game.stop(stopping, cmp.Or(game.stopSignal, signal))
	}
	result := func() int {
		if game.result() != 0 && stoppedWith == 0 && game.hasLostCode {
			return exitCodeLost
		}
		return game.result()
	}
	for exited := game.exited; ; {
		select {
		case <-exited:
			exited = nil
			if signal := syscall.Signal(game.exitCode() - 128); slices.Contains(passed, signal) {
				game.terminate()
				stop(signal)
			} else if stoppedWith == 0 {
				return result()
			}
		case <-game.empty:
			return result()
		case received := <-signals:
			if signal := received.(syscall.Signal); game.isStoppedBy(signal) {
				game.terminate()
				stop(signal)
			} else {
				passed = append(passed, signal)
				game.pass(signal)
			}
		case <-lost:
			say("the game has exited, but the command that started it is still running")
			stopWatching()
			go game.guessStop(running, syscall.SIGTERM, nil, nil)
			select {
			case <-game.empty:
			case <-time.After(gameLostGrace):
			}
			return gameLostCode
		case <-ordered:
			stop(syscall.SIGTERM)
			graceOver = time.After(game.grace)
		case <-graceOver:
			for _, each := range descendants() {
				say("killing %s, which is still running %v after the request to stop", each.name, game.grace)
			}
			return codeOf(syscall.SIGKILL)
		}
	}
}

func (game *game) isStoppedBy(signal syscall.Signal) bool {
	// SIGQUIT makes a JVM print its threads.
	if signal == syscall.SIGQUIT && slices.ContainsFunc(descendants(), func(p *process) bool { return p.name == "java" }) {
		return false
	}
	return signal == game.stopSignal || slices.Contains(stopSignals, os.Signal(signal))
}

func (game *game) result() int {
	if game.isRecoverySkipped.Load() {
		return recoverySkipped
	}
	game.asking.Wait()
	code, own := cmp.Or(int(game.killedWith.Load()), game.exitCode()), game.gameCode.Load()
	hasFinished := game.hadMatchEnded.Load() && own != nil && *own == 0
	if code == 0 && game.isInterrupted.Load() && !hasFinished {
		code = codeOf(syscall.SIGTERM)
	}
	if code == 0 && own != nil {
		code = *own
	}
	if code == 0 || code == codeOf(syscall.SIGTERM) {
		code = cmp.Or(int(game.failedWith.Load()), code)
	}
	if slices.Contains(game.normalExitCodes, strconv.Itoa(code)) {
		return 0
	}
	return code
}

// noteInterruption asks whether the match has ended, without holding up the stop.
func (game *game) noteInterruption() {
	if !game.isInterrupted.Swap(true) {
		game.asking.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
			defer cancel()
			game.hadMatchEnded.Store(post(ctx, fmt.Sprintf("run=%d&hasEnded", game.number)) == "stop")
		})
	}
}

func (game *game) noteScript(games, all []*process) {
	if game.stopTarget == "" && isBelowScript(games, all, game.pid) {
		game.hasScript.Store(true)
	}
}

// reportUnseenCode tells the SDK server if the code 0 is only a script's. Once the match has ended, another code replaces it.
func (game *game) reportUnseenCode(ctx context.Context, code int) int {
	if code != 0 || !game.hasScript.Load() || game.gameCode.Load() != nil || game.hasSucceeded() {
		return code
	}
	ask := func(ctx context.Context) string {
		return report(ctx, fmt.Sprintf("run=%d&codeUnseen", game.number), "hold", "stop", "exit")
	}
	order := ""
	if !game.isLast {
		order = ask(ctx)
	}
	// The container's stop can also begin during that wait, as after the game has called Shutdown().
	isTerminating := game.isLast || errors.Is(ctx.Err(), context.Canceled)
	if order == "" && isTerminating {
		brief, cancel := context.WithTimeout(context.Background(), answerTimeout)
		defer cancel()
		order = ask(brief)
	}
	// After a request to stop, the code 0 would count as a clean stop. So a silent SDK server does not leave it in place.
	if order == "stop" || (order == "" && (isTerminating || game.wasAskedToStop)) {
		return exitCodeLost
	}
	return code
}

// terminate makes this run the last.
func (game *game) terminate() {
	game.isLast = true
	announceTermination(game.number)
}

// pass sends a signal that need not mean a stop to the first process.
func (game *game) pass(signal syscall.Signal) {
	if first := readStat(game.pid); first != nil && game.exitCode() < 0 {
		if err := first.send(signal); err != nil {
			say("%v", err)
		}
	}
}

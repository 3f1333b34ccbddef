// This file gives a game its stop request once, whatever has started it, and then stops what is left.
// src/runtime/games/stop-game.ts has the same rules, and tests/game-table/ compares the two.

package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// How long a script gets to run its trap, and a logger to copy the last lines.
	reactionTime = time.Second
	forever      = time.Duration(1 << 62)
)

// round stops the processes that are most likely to have something to save.
type round struct {
	ctx         context.Context
	run         *game
	all, games  []*process
	signal      syscall.Signal
	isFirst     bool
	doubtEndsAt time.Time

	mutex sync.Mutex
	asked []*process
}

// stop returns when the context ends, which must be before another game starts.
func (game *game) stop(ctx context.Context, signal syscall.Signal) {
	doubtEndsAt := time.Now().Add(game.grace / 2)
	for isFirst, isGameOver := true, false; ctx.Err() == nil; isFirst = false {
		all := descendants()
		// Reading the kernel's socket tables takes longer than all the rest.
		var listeners []*process
		if len(all) > 1 {
			listeners = listenersAmong(all, game.gamePort())
		}
		likely := listeners
		if len(likely) == 0 {
			likely = filter(all, (*process).handlesAnyStop)
		}
		r := &round{ctx: ctx, run: game, all: all, signal: syscall.SIGTERM, isFirst: isFirst, doubtEndsAt: doubtEndsAt}
		// The game may have exited by itself, just as the stop began.
		isGameOver = isGameOver || (isFirst && len(likely) == 0 && find(all, game.pid) == nil)
		if r.games = mainAmong(likely, all); len(likely) == 0 {
			r.games = mainAmong(all, all)
		}
		if isFirst || slices.ContainsFunc(r.games, func(each *process) bool { return each.handles(signal) }) {
			r.signal = signal
		}
		for _, each := range r.games {
			if isGameOver && each.ignores(r.signal) {
				r.ask(each, syscall.SIGKILL)
			}
		}
		if isFirst && game.stopCommand != nil {
			r.byCommand(len(listeners) > 0)
		} else {
			r.bySignal()
		}
		r.outlastLaunchers()
		isGameOver = isGameOver || len(likely) > 0
		r.outlast(filter(all, isBusy), reactionTime)
		sleep(ctx, firstPause)
	}
}

func isBusy(p *process) bool { return !p.isIdle() }

// until returns false after the timeout. It checks often at first, because most games exit at once.
func (r *round) until(isDone func() bool, timeout time.Duration) bool {
	started := time.Now()
	for pause := firstPause; !isDone() && sleep(r.ctx, pause); pause = min(2*pause, stoppingPause) {
		if time.Since(started) >= timeout {
			return isDone()
		}
	}
	return true
}

func (r *round) outlast(processes []*process, timeout time.Duration) bool {
	return r.until(func() bool { return areGone(processes) }, timeout)
}

func (r *round) byCommand(isCertain bool) {
	if _, err := r.run.input.WriteString(strings.Join(r.run.stopCommand, "\n") + "\n"); err != nil && !areGone(r.all) {
		say("cannot write the stop command: %v", err)
	}
	r.asked = filter(r.all, func(each *process) bool { return each.pid == r.run.pid })
	r.until(func() bool { return areGone(r.games) || (!isCertain && areGone(r.asked)) }, forever)
}

func (r *round) bySignal() {
	var deliveries sync.WaitGroup
	for _, game := range r.games {
		deliveries.Add(1)
		go func() {
			defer deliveries.Done()
			r.deliver(game)
		}()
	}
	deliveries.Wait()
}

// deliver goes from the outermost launcher to the game, and ends at the first process that acts on the signal.
func (r *round) deliver(game *process) {
	path := pathTo(game, r.all, r.run.pid, r.signal)
	for at, launcher := range path[:len(path)-1] {
		switch {
		case launcher.isRelay():
		case !launcher.isPassive(r.signal):
			r.entrust(launcher, path[at+1], game)
		case r.isFirst && game.dependsOnScripts(r.all):
		case launcher.catches(syscall.SIGTERM):
			r.ask(launcher, r.signal)
		default:
			// This keeps a loop from starting the game again.
			r.ask(launcher, syscall.SIGTERM)
		}
		if game.isGone() {
			return
		}
	}
	r.ask(game, r.signal)
	if !r.until(game.isGone, reactionTime) {
		r.wake(game)
	}
	r.until(game.isGone, forever)
}

// entrust lets a launcher stop the game in its own way. It returns when the game has exited, or needs the signal after all.
func (r *round) entrust(launcher, child, game *process) {
	// A script that sends no signal may rely on an init that signals the whole group.
	if parent := find(r.all, launcher.parent); parent != nil && parent.isInit() && launcher.mayUse("wait") && !launcher.mayUse("kill") {
		r.ask(parent, r.signal)
	} else {
		r.ask(launcher, r.signal)
	}
	// A shell runs its trap only in `wait`, or between two commands.
	isHeldUp := child.parent == launcher.pid && !launcher.mayUse("wait") && !child.isInBackground()
	isOver := func() bool { return launcher.isGone() || game.isGone() }
	if !r.until(isOver, reactionTime) && !r.wake(launcher) {
		hasReacted := func() bool {
			newest := launcher.newestChild(descendants())
			return newest == nil || find(r.all, newest.pid) == nil
		}
		for isWaiting := isHeldUp; isWaiting && !hasReacted(); isWaiting = !r.until(isOver, reactionTime) {
			// What does not listen may be the script's work after its game, such as an upload.
			if port := r.run.gamePort(); port == 0 || len(listenersAmong([]*process{game}, port)) > 0 {
				return
			}
		}
	}
	r.until(isOver, forever)
	mayHaveAsked := !isHeldUp || launcher.mayUse("kill")
	if !launcher.isShell() {
		mayHaveAsked = r.hasActed(launcher, game)
	}
	// Nothing shows whether the game has had a signal. If it is saving, a second one could end that.
	if mayHaveAsked && !r.until(game.isGone, time.Until(r.doubtEndsAt)) {
		say("%s has exited before %s, which gets signal %d now: make it stop the game and wait", launcher.name, game.name, r.signal)
	}
}

// hasActed is false for a program that has died of the signal, because that has passed nothing on.
func (r *round) hasActed(launcher, game *process) bool {
	if slices.Contains(r.games, launcher) {
		return false
	}
	r.until(func() bool { return game.isGone() || r.run.exitCode() >= 0 }, reactionTime)
	return r.run.exitCode() != codeOf(r.signal) && r.run.exitCode() != codeOf(syscall.SIGTERM)
}

// wake ends the tail or sleep that keeps a shell from its trap, and returns whether there was one.
func (r *round) wake(shell *process) bool {
	child := shell.newestChild(r.all)
	if !shell.isShell() || !shell.handles(r.signal) || child == nil || !child.isIdle() || child.isInBackground() {
		return false
	}
	r.ask(child, syscall.SIGTERM)
	return true
}

// outlastLaunchers lets a script make a backup after its game, but not wait for a leftover tail.
func (r *round) outlastLaunchers() {
	for !r.outlast(filter(r.asked, isBusy), reactionTime) {
		for _, each := range append(filter(r.all, (*process).isIdle), filter(descendants(), (*process).idlesForever)...) {
			r.ask(each, syscall.SIGTERM)
		}
	}
}

func (r *round) ask(p *process, signal syscall.Signal) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.ctx.Err() != nil || slices.ContainsFunc(r.asked, p.is) {
		return
	}
	r.asked = append(r.asked, p)
	if err := p.send(signal); err != nil {
		say("%v", err)
	}
}

// This file stops a game that has no stopTarget, as guess_plan.go plans it. src/supervision/guess-stop.ts takes the same steps.

package main

import (
	"context"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	// The time for scripts that outlive both the game and a command that the stop has neither ended nor left to finish.
	// A container runtime gives them no time.
	leftoverTime = 3 * time.Second
	// What is left of the grace period for a game that its trap has probably signalled, in case it has not.
	lastChance = 5 * time.Second
)

// round carries out one plan.
type round struct {
	stopper
	plan  plan
	began time.Time
	seen  seenGame
	// The launchers that get no signal, unless they start the game again.
	spared []*process
	// The scripts that get no signal for as long as they run further steps.
	finishing []*process
}

// guessStop takes the last known holder of the port, or nil.
func (game *game) guessStop(ctx context.Context, signal syscall.Signal, command []string, seen *seenGame) {
	began, wasCommandLeft := time.Now(), false
	for isFirst, isGameOver := true, false; ctx.Err() == nil; isFirst = false {
		all := descendants()
		// Reading the kernel's socket tables takes longer than all the rest.
		var listeners []*process
		if len(all) > 1 {
			listeners = listenersAmong(all, game.gamePort())
		}
		plan := planRound(all, listeners, game.pid, signal, isFirst, seen)
		r := &round{ctx: ctx, run: game, all: all, signal: plan.signal, plan: plan, began: began, seen: describeGames(plan.games, all)}
		if isFirst && seen != nil && command == nil {
			if r.finishing = plan.lateScripts(seen); len(r.finishing) > 0 {
				r.seen, isGameOver, wasCommandLeft = *seen, true, find(r.finishing, game.pid) != nil
				r.outlastLaunchers(forever)
				continue
			}
		}
		hasExited := find(all, game.pid) == nil
		if isGameOver && hasExited && !wasCommandLeft && game.exitCode() != codeOf(syscall.SIGTERM) {
			time.AfterFunc(leftoverTime, func() {
				for _, each := range filter(all, func(p *process) bool { return p.isShell() || p.isIdle() }) {
					_ = game.log.send(each, syscall.SIGKILL)
				}
			})
		}
		// The game may have exited by itself, just as the stop began.
		isGameOver = isGameOver || (isFirst && plan.evidence == merelyLeft && hasExited)
		for _, each := range plan.games {
			if isGameOver && each.ignores(r.signal) {
				r.ask(each, syscall.SIGKILL)
			}
		}
		r.carryOut(command)
		wasCommandLeft = wasCommandLeft || find(r.finishing, game.pid) != nil
		isGameOver = isGameOver || plan.evidence != merelyLeft
		r.outlast(filter(all, isBusy), reactionTime)
		sleep(ctx, firstPause)
	}
}

func (r *round) carryOut(command []string) {
	if r.plan.isFirst && r.plan.evidence == byPort {
		r.run.noteScript(r.plan.games, r.all)
	}
	r.run.log.follow(r.plan.games...)
	r.keepAwake(r.plan.games)
	if r.plan.isFirst && command != nil {
		r.byCommand(command)
	} else {
		var deliveries []delivery
		for _, game := range r.plan.games {
			deliveries = append(deliveries, r.plan.delivery(game))
		}
		var running sync.WaitGroup
		for _, each := range deliveries {
			running.Go(func() { r.deliver(each) })
		}
		running.Wait()
	}
	if r.plan.evidence == byPort {
		r.outlastLaunchers(forever)
	} else {
		// A program that never listened may have been a step before the game.
		r.outlastLaunchers(r.timeLeft(maybeAsked))
	}
}

// timeLeft is the time until a game that may have had the signal gets it anyway.
func (r *round) timeLeft(doubt doubt) time.Duration {
	limit := r.run.grace / 2
	if doubt == probablyAsked {
		limit = max(limit, r.run.grace-lastChance)
	}
	return limit - time.Since(r.began)
}

func (r *round) byCommand(lines []string) {
	games, paused := r.plan.games, []*process(nil)
	if r.plan.evidence == byPort {
		paused = scriptsAboveConsoles(games, r.all)
	}
	for _, each := range paused {
		r.pause(each, true)
	}
	r.write(lines)
	r.spared = filter(r.all, func(each *process) bool { return each.pid == r.run.pid })
	for !r.until(func() bool { return areGone(games) || areGone(r.spared) }, reactionTime) {
		// A console such as OpenTTD's leaves the other lines in its buffer until more input comes.
		if len(lines) > 1 {
			r.run.pressEnter()
		}
	}
	// A script may have passed the command on without waiting.
	if slices.ContainsFunc(r.spared, func(p *process) bool { return p.isShell() || p.isRelay() }) {
		r.until(func() bool { return slices.ContainsFunc(games, (*process).isGone) }, r.timeLeft(maybeAsked))
	}
	r.noteExitsBelow(paused, games)
	r.resume(paused...)
}

// deliver goes from the outermost launcher to the game, and ends at the first process that acts on the signal.
func (r *round) deliver(planned delivery) {
	game, parent := planned.game, planned.parent
	if r.plan.evidence == byPort {
		r.holdOutput(game)
	}
	if len(planned.steps) > 0 && slices.Contains([]action{finish, finishIfSaved}, planned.steps[0].action) && !planned.sparesLaunchers {
		r.run.noteInterruption()
	}
	var traps, deferred []*process
	// The steps whose launchers may go on after the game's exit.
	var left []step
	for _, step := range planned.steps {
		switch launcher := step.launcher; {
		case step.action == entrust:
			traps = append(traps, launcher)
			r.entrust(step, game)
		case step.action != end:
			left = append(left, step)
		case planned.sparesLaunchers:
		case !areGone(traps):
			// The launcher's exit would start the trap before the game has saved.
			deferred = append(deferred, launcher)
		default:
			r.end(launcher, parent)
		}
		if game.isGone() {
			break
		}
	}
	if r.plan.isFirst && slices.ContainsFunc(traps, (*process).isShell) && game.handles(r.signal) && !game.isGone() {
		r.run.log.warnOfBothSignalled()
	}
	r.afterGame(r.signalGame(game, parent), left, deferred)
	if parent != nil {
		r.resume(parent)
	}
}

// afterGame decides which launchers go on, given the game's exit code or -1. The deferred ones get their signal in any case.
func (r *round) afterGame(code int, left []step, deferred []*process) {
	var scripts []*process
	for _, step := range left {
		switch {
		case step.action == finishIfSaved && code != 0:
			deferred = append(deferred, step.launcher)
			continue
		case step.action == spare:
			r.add(&r.spared, step.launcher)
		default:
			r.add(&r.finishing, step.launcher)
		}
		scripts = append(scripts, step.launcher)
	}
	for _, each := range recoveries(scripts, r.seen.programs(r.all), r.signal, code) {
		r.run.isRecoverySkipped.Store(true)
		r.run.log.warnOfSkippedSteps(each, "its crash recovery and later steps")
		r.ask(each, syscall.SIGTERM)
	}
	for _, each := range deferred {
		r.noteFirstEnd(each)
		r.ask(each, syscall.SIGTERM)
	}
}

func (r *round) noteFirstEnd(launcher *process) {
	if r.plan.isFirst {
		r.noteEnd(launcher, r.seen.programs(r.all), atGame)
	}
}

func (r *round) add(list *[]*process, added ...*process) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	*list = append(*list, added...)
}

func (r *round) end(launcher, parent *process) {
	if launcher == parent {
		r.pause(parent, true)
	}
	r.noteFirstEnd(launcher)
	if launcher.catches(syscall.SIGTERM) {
		r.ask(launcher, r.signal)
	} else {
		r.ask(launcher, syscall.SIGTERM)
	}
}

// signalGame returns when the game has exited, with its exit code or -1.
func (r *round) signalGame(game, parent *process) int {
	note := r.noteFailure
	if !game.isGone() {
		if parent != nil {
			r.pause(parent, true)
			note = r.noteExit
		}
		r.ask(game, r.signal)
	}
	if !r.until(game.isGone, reactionTime) {
		r.endSleepers(game, game)
	}
	if r.until(game.isGone, forever); parent == nil {
		return -1
	}
	return note(game)
}

// entrust lets a launcher stop the game in its own way. It returns when the game has exited, or needs the signal after all.
func (r *round) entrust(trap step, game *process) {
	launcher := trap.launcher
	if r.signal == syscall.SIGTERM {
		r.noteFirstEnd(launcher)
	}
	switch reaction := r.probe(launcher, game, trap.probed); {
	case reaction == askedGame:
		r.until(game.isGone, forever)
		return
	case reaction == blocked && trap.waitsOnlyForGame:
		return
	}
	isOver := func() bool { return launcher.isGone() || game.isGone() }
	if !r.until(isOver, reactionTime) && !r.endSleepers(launcher, trap.child) {
		hasReacted := func() bool {
			newest := launcher.newestChild(descendants())
			return newest == nil || r.isNew(newest)
		}
		for isWaiting := trap.isHeldUp; isWaiting && !hasReacted(); isWaiting = !r.until(isOver, reactionTime) {
			// What does not listen may be the script's work after its game, such as an upload.
			if port := r.run.gamePort(); port == 0 || slices.Contains(withoutWineserver(listenersAmong(r.all, port), r.all), game) {
				return
			}
		}
	}
	if trap.isTrusted {
		r.until(func() bool { return isOver() || slices.ContainsFunc(trap.loggers, (*process).isGone) }, forever)
	}
	if !r.mayHaveAsked(trap.doubt, game) && (!trap.endsInit || !launcher.isGone()) {
		return
	}
	if !launcher.isGone() {
		trap.doubt = maybeAsked
	}
	// Nothing shows whether the game has had a signal. If it is saving, a second one could end that.
	if !r.until(game.isGone, r.timeLeft(trap.doubt)) {
		say("%s has not stopped %s, which gets signal %d now: make it pass the signal on, and wait", launcher.name, game.name, r.signal)
	}
}

func (r *round) mayHaveAsked(doubt doubt, game *process) bool {
	if doubt != askedIfSurvived {
		return doubt != notAsked
	}
	r.until(func() bool { return game.isGone() || r.run.exitCode() >= 0 }, reactionTime)
	return r.run.exitCode() != codeOf(r.signal) && r.run.exitCode() != codeOf(syscall.SIGTERM)
}

// endSleepers returns whether there was one.
func (r *round) endSleepers(shell, game *process) bool {
	sleepers := r.plan.sleepers(shell, game)
	for _, each := range sleepers {
		r.ask(each, syscall.SIGTERM)
	}
	return len(sleepers) > 0
}

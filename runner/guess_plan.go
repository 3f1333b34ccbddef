// This file plans the stop of a game that has no stopTarget, by guessing what its launchers do. It sends no signal.
// src/supervision/decide-guessed-stop.ts has the same rules, and tests/game-table/ compares the two.

package main

import (
	"slices"
	"syscall"
	"time"
)

// A longer sleep after the game only keeps a script alive. A shorter one is a pause between two steps.
const maxStepPause = 10 * time.Second

// seenGame has the games at a time when they ran.
type seenGame struct {
	games, launchers, loggers []*process
	// When the game was last seen alive, in the unit of a start time.
	aliveAt int
}

func describeGames(games, all []*process) seenGame {
	seen := seenGame{games: games, aliveAt: uptime()}
	for _, each := range games {
		seen.launchers = append(seen.launchers, each.ancestors(all)...)
		seen.loggers = append(seen.loggers, each.loggers(all)...)
	}
	return seen
}

func (seen *seenGame) hasCommandOf(p *process) bool {
	return slices.ContainsFunc(seen.games, func(game *process) bool { return game.command() == p.command() })
}

// programs returns the games, and those of their launchers that still run.
func (seen *seenGame) programs(all []*process) []*process {
	return slices.Concat(seen.games, among(all, seen.launchers))
}

// canSpare allows for a loop that sleeps, which might never get to the trap.
func (p *process) canSpare(child *process, programs []*process) bool {
	return p.runsExitTrapEarly(child) && (!p.uses("while") || !p.uses("sleep") || p.loopsAfterGame(programs) == loopsDoNothing)
}

// recoveries returns the scripts that would take the game's exit for a crash, although its code is only that of the stop signal.
func recoveries(scripts, programs []*process, signal syscall.Signal, exitCode int) []*process {
	return filter(scripts, func(p *process) bool { return exitCode == codeOf(signal) && p.recoversFrom(exitCode, programs) })
}

// evidence says how the games of a round were found.
type evidence int

const (
	merelyLeft evidence = iota
	byHandler
	byPort
)

// plan is for one round, which stops the processes that are most likely to have something to save.
type plan struct {
	all, games []*process
	// The command's process.
	first    int
	signal   syscall.Signal
	isFirst  bool
	evidence evidence
}

func planRound(all, listeners []*process, first int, signal syscall.Signal, isFirst bool, seen *seenGame) plan {
	// A game may close its port when it is full, changes maps or saves.
	if len(listeners) == 0 && seen != nil {
		listeners = among(all, seen.games)
	}
	likely, evidence := listeners, byPort
	if len(likely) == 0 {
		likely, evidence = filter(all, (*process).handlesAnyStop), byHandler
	}
	if len(likely) == 0 {
		likely, evidence = all, merelyLeft
	}
	games := mainAmong(likely, all)
	if !isFirst && !slices.ContainsFunc(games, func(each *process) bool { return each.handles(signal) }) {
		signal = syscall.SIGTERM
	}
	return plan{all, games, first, signal, isFirst, evidence}
}

// lateScripts returns the scripts to leave alone if the game has exited before the stop, so that an upload is not taken for it.
func (round plan) lateScripts(seen *seenGame) []*process {
	launchers := filter(among(round.all, seen.launchers), func(p *process) bool { return !p.isRelay() })
	programs := seen.programs(round.all)
	needsNoSignal := func(p *process) bool {
		if p.isPassive(round.signal) {
			return p.ignores(round.signal) || p.canFinish(programs)
		}
		return slices.ContainsFunc(round.all, func(child *process) bool { return p.canSpare(child, programs) })
	}
	if round.evidence == byPort || slices.ContainsFunc(round.all, seen.hasCommandOf) || !every(launchers, needsNoSignal) {
		return nil
	}
	return launchers
}

// action is what a launcher gets.
type action int

const (
	// The signal, and the time to stop the game in its own way.
	entrust action = iota
	// No signal for as long as it runs further steps.
	finish
	// The same if the game exits with 0, and otherwise SIGTERM after the game.
	finishIfSaved
	// No signal, so that its trap on EXIT runs after the game.
	spare
	// The signal, before the game, so that a loop cannot start that again.
	end
)

// doubt says whether a launcher has signalled a game that outlives it.
type doubt int

const (
	notAsked doubt = iota
	// For a program, which passes nothing on if it dies.
	askedIfSurvived
	maybeAsked
	probablyAsked
)

type step struct {
	action action
	// The child is the next process on the way to the game. It and the further fields are set only with entrust.
	launcher, child *process
	// The scripts from the launcher down to the game, if that can be suspended to see what they do.
	probed []*process
	// No command of the launcher but the game can end by itself, and so let the trap run.
	waitsOnlyForGame bool
	// A command in the foreground seems to keep the shell from its trap.
	isHeldUp bool
	// The launcher is trusted for as long as it runs, or until one of the loggers exits.
	isTrusted bool
	loggers   []*process
	doubt     doubt
	// The launcher's exit makes dumb-init signal the game.
	endsInit bool
}

// delivery says how the signal reaches one game.
type delivery struct {
	game *process
	// Outermost first.
	steps []step
	// The script to pause while the game saves, or nil.
	parent *process
	// The end of a launcher would harm the game, so none is ended.
	sparesLaunchers bool
}

func (round plan) delivery(game *process) delivery {
	path, ancestors, signal := pathTo(game, round.all, round.first, round.signal), game.ancestors(round.all), round.signal
	above, programs := path[:len(path)-1], slices.Concat([]*process{game}, ancestors)
	launchers := filter(above, func(each *process) bool { return !each.isRelay() })
	init := firstOf(above, (*process).signalsGroup)
	childOf := func(launcher *process) *process { return path[slices.Index(path, launcher)+1] }
	isKnown := round.isFirst && round.evidence == byPort
	isSpared := func(each *process) bool {
		return isKnown && signal == syscall.SIGTERM && game.handles(signal) && each.canSpare(childOf(each), programs)
	}
	survivor := firstOf(launchers, func(each *process) bool { return !isSpared(each) && (each.catches(signal) || !each.isPassive(signal)) })
	if init != nil && survivor != nil && survivor.sendsNoSignal() && !survivor.usesConsole() && len(filter(path, (*process).startsGroup)) == 1 {
		launchers = []*process{init}
	}
	// The kernel hangs up on a process group that has a suspended member, and loses its last parent in another group.
	isOneGroup := every(above, func(each *process) bool { return !each.isRelay() && each.group == game.group })
	isOnlyGame := round.isFirst && round.evidence != merelyLeft && len(round.games) == 1 && !game.isShell()
	planned := delivery{game: game, sparesLaunchers: round.isFirst && game.dependsOnLaunchers(round.all)}
	if (isKnown || isOnlyGame) && (isOneGroup || len(launchers) == 1) {
		planned.parent = firstOf(launchers, func(p *process) bool {
			return p.pid == game.parent && p.isShell() && p.canPause(round.games, round.all)
		})
	}
	withoutTrap := func(p *process) action {
		switch {
		case !slices.Contains(ancestors, p) || p.ignores(signal):
			return end
		case isKnown && p.loopsAfterGame(programs) != loopsRestart:
			return finish
		// With a paused parent, a loop cannot get ahead of the stop, and the exit code shows whether the game has saved.
		case !isOnlyGame || planned.parent == nil:
			return end
		case isKnown && p.canFinish(programs):
			return finish
		// A program that never listened may be a step before the game. Any other code would start the body of `until ./game`.
		case p.canFinish(programs), p.uses("until") && p.uses("sleep"):
			return finishIfSaved
		}
		return end
	}
	for _, launcher := range launchers {
		next := step{launcher: launcher}
		switch {
		case isSpared(launcher):
			next.action = spare
		case launcher == init || !launcher.isPassive(signal):
			next = round.trap(launcher, childOf(launcher), game, init)
			if at := slices.Index(ancestors, launcher); isKnown && isOneGroup && at >= 0 && every(ancestors[at:], (*process).isShell) {
				next.probed = ancestors[at:]
			}
		default:
			next.action = withoutTrap(launcher)
		}
		planned.steps = append(planned.steps, next)
	}
	return planned
}

// trap describes a launcher that handles the signal. The init is one that signals the whole group.
func (round plan) trap(launcher, child, game, init *process) step {
	others := filter(round.all, func(p *process) bool { return p.parent == launcher.pid && p != child })
	trap := step{action: entrust, launcher: launcher, child: child, isHeldUp: launcher.cannotRunTrap(child), doubt: maybeAsked}
	trap.waitsOnlyForGame = every(others, func(p *process) bool {
		return (p.ignores(syscall.SIGINT) && !launcher.ignores(syscall.SIGINT)) || slices.Contains(p.inputPipes(), game.output)
	})
	// Below such an init, a script may be waiting for a game that it has not asked.
	trap.isTrusted = init == nil || launcher == init
	// After `game | tee &`, the script has the process ID of the logger, and so its trap stops only that.
	if launcher.killsOnlyLast() {
		trap.loggers = child.loggers(round.all)
	}
	trap.endsInit = init != nil && init.isDumbInit() && launcher.parent == init.pid && launcher.group == game.group
	switch {
	case launcher == init:
	case !launcher.isShell() && slices.Contains(round.games, launcher):
		trap.doubt = notAsked
	case !launcher.isShell():
		trap.doubt = askedIfSurvived
	case (trap.isHeldUp || launcher.onlyCleansUp()) && !launcher.mayKillAny():
		trap.doubt = notAsked
	case child == game && len(others) == 0 && launcher.killsOnlyLast() && !launcher.sendsNoSignal():
		trap.doubt = probablyAsked
	}
	return trap
}

// sleepers returns the tail or sleep that has started after the game, and keeps a shell from its trap.
func (round plan) sleepers(shell, game *process) []*process {
	return filter(round.all[slices.Index(round.all, game)+1:], func(p *process) bool {
		return shell.isShell() && shell.handles(round.signal) && p.parent == shell.pid && p.isIdle() && !p.isInBackground()
	})
}

// hasWork is false if the scripts that were left to finish are idle, or wait for a helper.
func (seen *seenGame) hasWork(scripts, now []*process) bool {
	return slices.ContainsFunc(now, func(p *process) bool {
		switch {
		case p.idlesForever() || p.sleepsBeyond(maxStepPause):
			return false
		case find(scripts, p.pid) != nil:
			// The script has replaced itself with its last command.
			return !p.isShell()
		case slices.ContainsFunc(seen.launchers, p.is):
			return !p.isRelay() && len(among(p.ancestors(now), scripts)) > 0
		}
		return find(scripts, p.parent) != nil && (p.startTime >= seen.aliveAt || slices.ContainsFunc(seen.loggers, p.is))
	})
}

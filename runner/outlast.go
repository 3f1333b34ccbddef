// This file lets launchers work after their game, in a stop without a stopTarget.
// src/supervision/outlast-launchers.ts takes the same steps.

package main

import (
	"slices"
	"syscall"
	"time"
)

const (
	// A game that a script starts again must be ended before it loads anything.
	restartPause = 10 * time.Millisecond
	// A script may just be between two steps.
	idleScriptChecks = 2
)

// outlastLaunchers returns when they have exited, or when a game listens again. The limit is for the scripts that are left to finish.
func (r *round) outlastLaunchers(limit time.Duration) {
	awaited, finishing := filter(slices.Concat(r.asked, r.spared), isBusy), r.finishing
	// The end of any other sleep could start a scheduled job.
	sleeps := filter(r.all, func(each *process) bool { return each.name == "sleep" && find(awaited, each.parent) != nil })
	mortal := filter(finishing, func(p *process) bool { return !p.ignores(syscall.SIGTERM) })
	programs, began := r.seen.programs(r.all), time.Now()
	loops := filter(mortal, func(p *process) bool { return p.loopsAfterGame(programs) == loopsRestart })
	waits := filter(mortal, func(p *process) bool { return p.loopsAfterGame(programs) == loopsWait })
	// A loop that cannot contain the game may never end by itself.
	isOverdue := func(p *process) bool {
		return time.Since(began) >= limit || (slices.Contains(waits, p) && r.timeLeft(maybeAsked) <= 0)
	}
	mustEnd := func(p *process) bool {
		return r.startsOver(p) || ((slices.Contains(loops, p) || isOverdue(p)) && r.isAsleep(p))
	}
	endScripts := func(added ...*process) {
		for _, each := range finishing {
			if isOverdue(each) {
				r.noteEnd(each, programs, atGame)
			} else {
				r.noteEnd(each, programs, atPause)
			}
		}
		for _, each := range slices.Concat(finishing, added) {
			r.ask(each, syscall.SIGTERM)
		}
		awaited, finishing = append(awaited, among(mortal, finishing)...), nil
	}
	isOver := func() bool {
		running := filter(finishing, func(p *process) bool { return !p.isGone() })
		if slices.ContainsFunc(running, mustEnd) {
			// A paused script starts nothing that the list would miss.
			for _, each := range running {
				r.pause(each, false)
			}
			var added []*process
			for _, each := range running {
				added = append(added, filter(each.offspring(), r.isNew)...)
			}
			endScripts(added...)
			r.resume(running...)
		}
		return areGone(awaited) && areGone(finishing)
	}
	for idle := 0; !r.poll(isOver, reactionTime, restartPause); {
		all := descendants()
		// A loop has started the game again. The next round signals both.
		if !areGone(slices.Concat(r.spared, r.finishing)) && len(listenersAmong(filter(all, r.isNew), r.run.gamePort())) > 0 {
			return
		}
		if idle++; r.seen.hasWork(finishing, all) {
			idle = 0
		}
		if idle >= idleScriptChecks || time.Since(began) >= limit {
			endScripts()
		}
		if slices.ContainsFunc(all, (*process).mayPrompt) {
			r.run.pressEnter()
		}
		for _, each := range slices.Concat(sleeps, filter(all, (*process).idlesForever)) {
			r.ask(each, syscall.SIGTERM)
		}
	}
}

// startsOver is true if the script has replaced itself with itself, or has started a game again.
func (r *round) startsOver(script *process) bool {
	now := readStat(script.pid)
	if now == nil {
		return false
	}
	if now.readName(); now.stackAddress != 0 && now.stackAddress != script.stackAddress && now.command() == script.command() {
		return true
	}
	return slices.ContainsFunc(append(now.offspring(), now), func(p *process) bool { return slices.ContainsFunc(r.seen.games, p.runsAgain) })
}

// isAsleep is true for a loop that has run its steps, and is about to start the game again.
func (r *round) isAsleep(loop *process) bool {
	return slices.ContainsFunc(loop.children(), func(p *process) bool { return p.name == "sleep" && (r.isNew(p) || !p.isInBackground()) })
}

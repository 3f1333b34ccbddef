// This file stops a game as its stopTarget declares, and then stops what is left. Only its warnings use script text.
// src/supervision/decide-declared-stop.ts has the same rules, and tests/game-table/ compares the two.

package main

import (
	"context"
	"os"
	"slices"
	"syscall"
)

const (
	targetCommand = "Command"
	targetGame    = "Game"
)

// stop returns when the context ends, which must be before another game starts.
func (game *game) stop(ctx context.Context, signal syscall.Signal) {
	s := &stopper{ctx: ctx, run: game, signal: signal}
	game.awaitScript()
	s.wake(descendants())
	switch game.stopTarget {
	case targetCommand:
		s.stopThroughCommand()
	case targetGame:
		s.stopGameDirectly()
	default:
		game.guessStop(ctx, signal, game.stopCommand, game.seen.Load())
	}
}

func (s *stopper) stopThroughCommand() {
	// Without a listener, any program could be the game.
	games := s.findGames(func() []*process { return filter(s.all, func(p *process) bool { return isBusy(p) && !p.isShell() }) })
	command := filter(s.all, func(p *process) bool { return p.pid == s.run.pid })
	s.request(command, games)
	for !s.outlast(command, reactionTime) {
		s.run.pressEnter()
	}
	s.stopLeftovers()
}

func (s *stopper) stopGameDirectly() {
	s.stopGamesThenLaunchers()
	// A loop has started the game again.
	if s.ctx.Err() == nil && s.run.stopCommand == nil && len(s.restartedGames()) > 0 {
		s.stopGamesThenLaunchers()
	}
	s.stopLeftovers()
}

func (s *stopper) stopGamesThenLaunchers() {
	games := s.findGames(func() []*process {
		if handlers := filter(s.all, func(p *process) bool { return !p.isShell() && p.handlesAnyStop() }); len(handlers) > 0 {
			return mainAmong(handlers, s.all)
		}
		return mainAmong(filter(s.all, isBusy), s.all)
	})
	// A daemon has lost its parent, so the command counts as a launcher in any case.
	launchers := filter(s.all, func(p *process) bool {
		isAbove := func(game *process) bool { return slices.Contains(game.ancestors(s.all), p) }
		return !slices.Contains(games, p) && (p.pid == s.run.pid || slices.ContainsFunc(games, isAbove))
	})
	paused := filter(launchers, func(p *process) bool { return (p.isShell() || p.onlyWaits()) && p.canPause(games, s.all) })
	if s.run.stopCommand != nil {
		paused = scriptsAboveConsoles(games, s.all)
	}
	for _, each := range paused {
		s.pause(each, true)
	}
	askedBefore := slices.Clone(s.asked)
	s.request(games, games)
	s.noteExitsBelow(paused, games)
	if s.run.stopCommand != nil {
		s.resume(paused...)
		paused = nil
	}
	programs := slices.Concat(games, launchers)
	// The innermost goes first, so that an init or su outlasts a script's backup.
	for _, each := range slices.Backward(launchers) {
		// This script has run its trap on TERM, and carried on.
		if each.isShell() && slices.ContainsFunc(askedBefore, each.is) {
			_ = s.run.log.send(each, syscall.SIGHUP)
		}
		if slices.Contains(paused, each) {
			s.noteEnd(each, programs, atGame)
			s.terminate(each)
		} else if s.run.stopCommand == nil && !s.outlast([]*process{each}, reactionTime) {
			// The launcher may read the output of a game that it has just started.
			for _, game := range s.restartedGames() {
				s.holdOutput(game)
			}
			s.noteEnd(each, programs, atGame)
			s.terminate(each)
		}
		if !s.outlastLauncher(each, launchers) {
			break
		}
	}
}

func (s *stopper) restartedGames() []*process {
	added := filter(descendants(), s.isNew)
	if len(added) == 0 {
		return nil
	}
	return listenersAmong(added, s.run.gamePort())
}

// findGames returns the holders of the game's port, or else the fallback.
func (s *stopper) findGames(fallback func() []*process) []*process {
	s.all = descendants()
	games := mainAmong(listenersAmong(s.all, s.run.gamePort()), s.all)
	if len(games) == 0 {
		games = fallback()
	}
	if s.run.stopTarget == targetGame && s.run.stopCommand == nil {
		games = append(games, s.gamesBeside(games)...)
	}
	for _, each := range games {
		s.holdOutput(each)
	}
	s.run.log.follow(games...)
	s.keepAwake(games)
	return games
}

// gamesBeside returns the holders of the other declared ports, such as a second shard. A game's launchers and children keep their roles.
func (s *stopper) gamesBeside(games []*process) []*process {
	var entries []string
	for _, port := range declaredPorts() {
		if port != s.run.gamePort() {
			entries = append(entries, socketEntries(port, "tcp", "udp")...)
		}
	}
	return filter(mainAmong(holdersAmong(s.all, entries), s.all), func(p *process) bool {
		return !p.ignores(s.signal) && !slices.ContainsFunc(games, func(game *process) bool {
			return p == game || slices.Contains(game.ancestors(s.all), p) || slices.Contains(p.ancestors(s.all), game)
		})
	})
}

// onlyWaits is true for a program that has no handler, and no file through which it could serve its game.
func (p *process) onlyWaits() bool {
	links, inherited := p.openFiles(), (&process{pid: os.Getpid()}).openFiles()
	for descriptor, link := range links {
		if !slices.Contains([]string{"0", "1", "2"}, descriptor) && link != inherited[descriptor] {
			return false
		}
	}
	return !p.isRelay() && p.isPassive(syscall.SIGTERM) && !p.ignores(syscall.SIGTERM) && len(links) > 0
}

// request writes the stop command, or else signals the targets. It returns when the games have exited.
func (s *stopper) request(targets, games []*process) {
	if s.run.stopCommand != nil {
		s.write(s.run.stopCommand)
	} else {
		for _, each := range targets {
			s.ask(each, s.signal)
		}
	}
	for !s.outlast(games, reactionTime) {
		// A console such as OpenTTD's leaves the other lines in its buffer until more input comes.
		if len(s.run.stopCommand) > 1 {
			s.run.pressEnter()
		}
		// A script that has outlived its game cannot run its trap during a tail.
		for _, each := range filter(s.all, (*process).idlesForever) {
			if find(filter(games, (*process).isShell), each.parent) != nil {
				s.terminate(each)
			}
		}
	}
}

// outlastLauncher lets a launcher work after its game. It returns false if the game has been started again.
func (s *stopper) outlastLauncher(launcher *process, launchers []*process) bool {
	for !s.outlast([]*process{launcher}, reactionTime) {
		all := descendants()
		if len(listenersAmong(filter(all, s.isNew), s.run.gamePort())) > 0 {
			return false
		}
		s.run.pressEnter()
		children := filter(all, func(p *process) bool { return p.parent == launcher.pid && find(launchers, p.pid) == nil })
		// A script that starts nothing is waiting for its helpers.
		isWaiting := launcher.isShell() && !slices.ContainsFunc(children, s.isNew)
		for _, each := range all {
			if each.idlesForever() || (isWaiting && slices.Contains(children, each)) {
				s.terminate(each)
			}
		}
	}
	return true
}

// stopLeftovers signals each process once its parent has exited, so that none gets the signal from both.
func (s *stopper) stopLeftovers() {
	s.outlast(filter(s.all, isBusy), reactionTime)
	for s.ctx.Err() == nil {
		all := descendants()
		roots := filter(all, func(p *process) bool { return find(all, p.parent) == nil })
		for _, each := range roots {
			s.terminate(each)
		}
		if !s.outlast(roots, reactionTime) {
			// A foreground command keeps a script from its trap, and so does a pause.
			for _, each := range slices.Concat(filter(all, (*process).isIdle), mainAmong(listenersAmong(all, s.run.gamePort()), all)) {
				s.terminate(each)
			}
			s.resume(all...)
			for _, each := range filter(roots, func(p *process) bool { return p.ignores(syscall.SIGTERM) && !s.isNew(p) }) {
				_ = s.run.log.send(each, syscall.SIGKILL)
			}
		}
		sleep(s.ctx, firstPause)
	}
}

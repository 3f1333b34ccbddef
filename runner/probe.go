// This file finds out what a trap does with its signal. The game is suspended meanwhile, because only then does a signal to it show.
// src/supervision/probe.ts does the same.

package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// For how long the scripts must have slept before their reaction counts as complete.
const quietTime = 250 * time.Millisecond

type reaction int

const (
	unknownReaction reaction = iota
	askedGame
	// The scripts have done nothing, and only another process can wake them.
	blocked
)

// entry returns the value in a line such as "Name: value". It is empty where the kernel does not show it.
func (p *process) entry(file, name string) string { return entryIn(p.read(file), name) }

func entryIn(text, name string) string {
	_, rest, _ := strings.Cut(text, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// isWaiting is true for a script that waits for a child or a pipe, without a timeout.
func (p *process) isWaiting() bool {
	place := p.read("wchan")
	return hasPrefix(place, "do_wait") || slices.ContainsFunc([]string{"sigsuspend", "pipe_read", "pipe_wait"}, func(name string) bool { return strings.Contains(place, name) })
}

// trace changes with each command and write of a script, with each signal to the game, and when a helper is woken.
func trace(game *process, scripts, helpers []*process) string {
	text := game.entry("status", "ShdPnd")
	for _, each := range scripts {
		if now := readStat(each.pid); now != nil {
			text += fmt.Sprintln(each.read(fmt.Sprintf("task/%d/children", each.pid)), now.childFaults, each.entry("io", "syscw"))
		}
	}
	for _, each := range helpers {
		text += fmt.Sprintln(each.entry("status", "voluntary_ctxt_switches"))
	}
	return text
}

// probe signals the launcher. The scripts lead from that down to the game.
func (s *stopper) probe(launcher, game *process, scripts []*process) reaction {
	if len(scripts) == 0 || s.hasAsked(launcher) || game.entry("status", "ShdPnd") == "" {
		s.ask(launcher, s.signal)
		return unknownReaction
	}
	isAsked := func() bool {
		pending, _ := strconv.ParseUint(game.entry("status", "ShdPnd"), 16, 64)
		// Another signal may only mean "save" or "reload".
		return pending&(1<<(syscall.SIGTERM-1)|1<<(syscall.SIGINT-1)|1<<(s.signal-1)) != 0
	}
	isRunning := func(p *process) bool { return p.hasState("RD") }
	// The trap may ask a helper to stop the game.
	helpers := filter(s.all, func(p *process) bool { return p != game && !slices.Contains(scripts, p) })
	s.pause(game, false)
	defer s.resume(game)
	// A logger may still be copying the game's last lines.
	s.until(func() bool { return game.isGone() || (game.isSuspended() && !slices.ContainsFunc(s.all, isRunning)) }, reactionTime)
	before := trace(game, scripts, helpers)
	s.ask(launcher, s.signal)
	busyAt := time.Now()
	s.until(func() bool {
		if slices.ContainsFunc(scripts, isRunning) {
			busyAt = time.Now()
		}
		return isAsked() || slices.ContainsFunc(scripts, (*process).isGone) || time.Since(busyAt) >= quietTime
	}, reactionTime)
	if isAsked() {
		return askedGame
	}
	isStill := every(scripts, func(p *process) bool { return p.isWaiting() && p.entry("io", "syscw") != "" })
	if isStill && trace(game, scripts, helpers) == before && !slices.ContainsFunc(helpers, isRunning) && game.isSuspended() {
		return blocked
	}
	return unknownReaction
}

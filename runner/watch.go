// This file finds the game by its port, and notices that it has exited below a script that lives on.
// src/supervision/watch-game.ts has the same rules.

package main

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	socketPause = 25 * time.Millisecond
	maxEntries  = 8
	watchPause  = time.Second
	// For how many checks in a row a script must have done nothing. It may be about to exit, or to start the game again.
	idleChecks = 5
	// A loop that sleeps no longer than this may be polling for the game's exit.
	maxPollSeconds = 60
	// For how many checks in all a program that follows the game, such as an upload, does not use up the grace period.
	workChecks = 600
)

// watch reports the port until the SDK server accepts it, and then follows the process and not its socket, which a game may
// close when it is full. It returns true if that process is lost.
func (game *game) watch(ctx context.Context) bool {
	var known, games []*process
	var protocols []string
	checkOnce := sync.OnceFunc(func() { game.checkFamilies(ctx) })
	for isAccepted := false; !isAccepted && sleep(ctx, socketPause); {
		tcp, udp := socketEntries(game.port, "tcp"), socketEntries(game.port, "udp")
		if len(tcp)+len(udp) == 0 {
			continue
		}
		if areGone(games) {
			known = descendants()
			games = mainAmong(holdersAmong(known, slices.Concat(tcp, udp)), known)
			protocols = nil
			for protocol, entries := range map[string][]string{"tcp": tcp, "udp": udp} {
				if len(holdersAmong(known, entries)) > 0 {
					protocols = append(protocols, protocol)
				}
			}
		}
		// Either another container has the port, or the game has just died.
		if len(games) == 0 && len(socketEntries(game.port, "tcp", "udp")) == 0 {
			continue
		}
		game.noteGames(games)
		game.noteScript(games, known)
		checkOnce()
		game.followOwnExit(ctx, games)
		isAccepted = post(ctx, fmt.Sprintf("run=%d&tcp=%s&udp=%s", game.number, encode(tcp), encode(udp))) == "hold"
	}
	debug.FreeOSMemory()
	if len(games) == 0 || games[0].pid == game.pid || game.stopTarget == targetCommand {
		return false
	}
	return game.untilLost(ctx, games, known, protocols)
}

func (game *game) noteGames(games []*process) {
	if len(games) > 0 && games[0].pid != game.pid {
		game.belowScript.Store(&games)
	}
}

// untilLost takes the processes of a time when the game was listening, and the protocols of its sockets.
func (game *game) untilLost(ctx context.Context, games, known []*process, protocols []string) bool {
	var launchers, loggers []*process
	aliveAt := 0
	for _, each := range games {
		launchers = append(launchers, filter(each.ancestors(known), isBusy)...)
		loggers = append(loggers, each.loggers(known)...)
		aliveAt = max(aliveAt, each.startTime+1)
	}
	// A sleep that also ran during the game keeps a script alive. Any other is a pause between two steps.
	isRoutine := func(p *process) bool {
		return p.isIdle() && slices.ContainsFunc(known, func(old *process) bool { return old.parent == p.parent && slices.Equal(old.args, p.args) })
	}
	isWorking := func(p *process) bool {
		isHelper := find(known, p.pid) != nil && find(launchers, p.pid) == nil && find(loggers, p.pid) == nil
		return !isHelper && !p.isShell() && !p.startsGroup() && !p.idlesForever() && !isRoutine(p)
	}
	follows := func(p *process) bool {
		return isWorking(p) && !p.isIdle() && (p.startTime >= aliveAt || find(loggers, p.pid) != nil)
	}
	reportExit := func() string { return postOnce(fmt.Sprintf("run=%d&gameExited", game.number)) }
	// A launcher's own work counts only during a match. An idle server without a game must not stay Ready.
	wasIdle := false
	launcherWorks := func(all []*process) bool {
		left := filter(all, func(p *process) bool { return slices.ContainsFunc(launchers, p.is) })
		if wasIdle || len(left) == 0 || left[len(left)-1].isRelay() || !isWorking(left[len(left)-1]) {
			return false
		}
		order := reportExit()
		wasIdle = order != "hold" && order != "wait"
		return order == "hold"
	}
	patience := idleChecks
	for _, p := range filter(known, (*process).isIdle) {
		text := strings.Join(p.args, "")
		seconds, _ := strconv.ParseFloat(strings.TrimRight(text, "sm"), 64)
		if strings.HasSuffix(text, "m") {
			seconds *= 60
		}
		if seconds <= maxPollSeconds {
			patience = max(patience, idleChecks+int(math.Ceil(seconds)))
		}
	}
	for missing, idle, worked := 0, 0, 0; idle < patience && time.Duration(missing-patience-worked)*watchPause < game.grace; {
		if !sleep(ctx, watchPause) {
			return false
		}
		if now := uptime(); !areGone(games) {
			aliveAt = max(aliveAt, now)
			continue
		}
		all := descendants()
		missing, idle = missing+1, idle+1
		// The holder of an open port may be hidden, as after a change of user.
		if games = mainAmong(listenersAmong(all, game.port), all); len(games) > 0 || len(socketEntries(game.port, protocols...)) > 0 {
			game.noteGames(games)
			game.followOwnExit(ctx, games)
			missing, idle, worked, wasIdle = 0, 0, 0, false
		} else if worked < workChecks && (slices.ContainsFunc(all, follows) || launcherWorks(all)) {
			idle, worked = 0, worked+1
			// In the other case, launcherWorks has reported the exit.
			if slices.ContainsFunc(all, follows) {
				go reportExit()
			}
		} else if slices.ContainsFunc(all, isWorking) {
			idle = 0
		} else if slices.ContainsFunc(all, (*process).mayPrompt) {
			game.pressEnter()
		}
	}
	return true
}

// uptime is in hundredths of a second, like the start time of a process.
func uptime() int {
	text, _ := os.ReadFile("/proc/uptime")
	seconds, _, _ := strings.Cut(string(text), " ")
	ticks, _ := strconv.Atoi(strings.Replace(seconds, ".", "", 1))
	return ticks
}

func encode(entries []string) string {
	return url.QueryEscape(strings.Join(entries[:min(len(entries), maxEntries)], ""))
}

// socketEntries returns the kernel's lines for the sockets that listen on the port.
func socketEntries(port int, protocols ...string) (entries []string) {
	suffix := fmt.Sprintf(":%04X", port)
	for _, protocol := range protocols {
		for _, table := range []string{protocol, protocol + "6"} {
			text, _ := os.ReadFile("/proc/net/" + table)
			for line := range strings.Lines(string(text)) {
				if fields := strings.Fields(line); len(fields) > 9 && strings.HasSuffix(fields[1], suffix) && (protocol == "udp" || fields[3] == "0A") {
					entries = append(entries, line)
				}
			}
		}
	}
	return entries
}

func listenersAmong(processes []*process, port int) []*process {
	return holdersAmong(processes, socketEntries(port, "tcp", "udp"))
}

func holdersAmong(processes []*process, entries []string) []*process {
	var links []string
	for _, entry := range entries {
		links = append(links, "socket:["+strings.Fields(entry)[9]+"]")
	}
	return filter(processes, func(p *process) bool { return p.holdsAny(links...) })
}

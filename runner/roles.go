// This file tells a game from its launchers and helpers. src/runtime/games/roles.ts has the same rules.

package main

import (
	"slices"
	"strings"
	"syscall"
)

func hasPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

func hasShortFlag(word, letters string) bool {
	return hasPrefix(word, "-") && !hasPrefix(word, "--") && strings.ContainsAny(word, letters)
}

func filter(processes []*process, keeps func(*process) bool) []*process {
	return slices.DeleteFunc(slices.Clone(processes), func(each *process) bool { return !keeps(each) })
}

func find(processes []*process, pid int) *process {
	return firstOf(processes, func(each *process) bool { return each.pid == pid })
}

func firstOf(processes []*process, matches func(*process) bool) *process {
	for _, each := range processes {
		if matches(each) {
			return each
		}
	}
	return nil
}

func (p *process) catches(signal syscall.Signal) bool { return p.caught&(1<<(signal-1)) != 0 }
func (p *process) ignores(signal syscall.Signal) bool { return p.ignored&(1<<(signal-1)) != 0 }

func (p *process) isShell() bool {
	return slices.Contains([]string{"sh", "ash", "bash", "dash", "ksh", "zsh"}, strings.TrimPrefix(p.name, "-"))
}

// isInit is false for an init that rewrites signals, because that must get them.
func (p *process) isInit() bool {
	return hasPrefix(p.name, "tini", "dumb-init", "docker-init", "catatonit") &&
		!slices.ContainsFunc(p.args[:min(3, len(p.args))], func(word string) bool { return hasPrefix(word, "-r", "--rewrite") })
}

func (p *process) signalsGroup() bool {
	flags := p.args[:min(3, len(p.args))]
	if hasPrefix(p.name, "dumb-init") {
		return p.isInit() && len(flags) > 0 && flags[0] != "-c" && flags[0] != "--single-child"
	}
	return p.isInit() && slices.ContainsFunc(flags, func(word string) bool { return hasShortFlag(word, "g") })
}

// isRelay is true for a program that only runs a command, and exits when that does.
func (p *process) isRelay() bool {
	// These kill or hang up on their command soon after a signal, or send it twice.
	impatient := []string{"su", "runuser", "sudo", "timeout", "script", "screen", "SCREEN"}
	return p.isInit() || slices.Contains(impatient, p.name) || hasPrefix(p.name, "tmux")
}

// isIdle is true for the programs that scripts use to stay alive.
func (p *process) isIdle() bool { return p.name == "tail" || p.name == "sleep" }

func (p *process) idlesForever() bool {
	awaitsProcess := slices.ContainsFunc(p.args, func(word string) bool { return hasPrefix(word, "--pid") })
	return p.isIdle() && !awaitsProcess && slices.ContainsFunc(p.args, func(word string) bool {
		return hasShortFlag(word, "fF") || hasPrefix(word, "--follow", "inf")
	})
}

// isInBackground relies on a script starting its background commands with these signals ignored. A program can undo that.
func (p *process) isInBackground() bool {
	return p.ignores(syscall.SIGINT) || p.ignores(syscall.SIGQUIT)
}

// Words that can precede a command.
var keywords = []string{"if", "then", "else", "elif", "while", "until", "do", "!", "builtin", "command", "time", "trap"}

// uses is true if the shell's own script has the command.
func (p *process) uses(command string) bool {
	for part := range strings.FieldsFuncSeq(p.script, func(c rune) bool { return strings.ContainsRune("\n;&|(){}'\"`", c) }) {
		for word := range strings.FieldsSeq(part) {
			if word == command {
				return true
			}
			if !slices.Contains(keywords, word) {
				break
			}
		}
	}
	return false
}

// cannotRunTrap relies on a shell running its trap only in `wait`, or between two commands.
// A trap from another file may come with its own `wait`.
func (p *process) cannotRunTrap(child *process) bool {
	return child.parent == p.pid && !child.isInBackground() && p.uses("trap") && !p.uses("wait")
}

// sendsNoSignal is true for a script that relies on an init to signal the whole group.
func (p *process) sendsNoSignal() bool { return p.script != "" && !strings.Contains(p.script, "kill") }

// mayKillAny is true if a script can signal a game without having its process ID.
func (p *process) mayKillAny() bool {
	ways := []string{"kill 0", "pkill", "killall", "pidof", "pgrep", "jobs", "-$$"}
	return slices.ContainsFunc(ways, func(way string) bool { return strings.Contains(p.script, way) })
}

// handles allows for shells, which catch SIGINT even without a trap.
func (p *process) handles(signal syscall.Signal) bool {
	return p.catches(signal) && (signal != syscall.SIGINT || !p.isShell() || p.catches(syscall.SIGTERM) || p.uses("trap"))
}

// isPassive is true for a process that cannot pass the signal on.
func (p *process) isPassive(signal syscall.Signal) bool {
	return p.isIdle() || p.ignores(signal) || (!p.handles(signal) && (p.isShell() || p.awaited&(1<<(signal-1)) == 0))
}

func (p *process) handlesAnyStop() bool {
	return !p.isRelay() && slices.ContainsFunc(passedSignals, p.handles)
}

// ancestors returns the outermost first.
func (p *process) ancestors(all []*process) []*process {
	if parent := find(all, p.parent); parent != nil {
		return append(parent.ancestors(all), parent)
	}
	return nil
}

// dependsOnLaunchers is true if the game would get a signal when its launcher ends: from dumb-init, or because its terminal
// or its output closes.
func (p *process) dependsOnLaunchers(all []*process) bool {
	return slices.ContainsFunc(all, func(each *process) bool { return each.pid == p.terminalOwner || hasPrefix(each.name, "dumb-init") }) ||
		slices.ContainsFunc(p.ancestors(all), func(each *process) bool {
			output, own := p.openFiles()["1"], each.openFiles()
			return hasPrefix(output, "pipe:") && own["1"] != output && own["2"] != output && each.holdsAny(output)
		})
}

func (p *process) newestChild(all []*process) (child *process) {
	for _, each := range all {
		if each.parent == p.pid {
			child = each
		}
	}
	return child
}

// mainAmong leaves out the scripts that have started another candidate, and then whatever a candidate has started.
func mainAmong(candidates, all []*process) []*process {
	var above []*process
	for _, each := range candidates {
		above = append(above, each.ancestors(all)...)
	}
	programs := filter(candidates, func(each *process) bool {
		return !slices.Contains(above, each) || (!each.isShell() && !each.isRelay())
	})
	return filter(programs, func(each *process) bool {
		return !slices.ContainsFunc(each.ancestors(all), func(other *process) bool { return slices.Contains(programs, other) })
	})
}

// pathTo returns the game's launchers, outermost first, and then the game.
// A daemon has lost its parent, and counts as a child of the script that the container runs.
func pathTo(game *process, all []*process, first int, signal syscall.Signal) []*process {
	path := append(game.ancestors(all), game)
	if path[0].pid == first {
		return path
	}
	var adopters []*process
	for each := find(all, first); each != nil; each = each.newestChild(all) {
		adopters = append(adopters, each)
		if !each.isRelay() && !each.isPassive(signal) {
			break
		}
	}
	return append(adopters, path...)
}

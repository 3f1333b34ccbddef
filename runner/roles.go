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
	for _, each := range processes {
		if each.pid == pid {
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

// isRelay is true for a program that only runs a command, and exits when that does.
func (p *process) isRelay() bool {
	// These kill or hang up on their command soon after a signal, or send it twice.
	impatient := []string{"su", "runuser", "sudo", "timeout", "script", "screen", "SCREEN"}
	return p.isInit() || slices.Contains(impatient, p.name) || hasPrefix(p.name, "tmux")
}

// isIdle is true for the programs that scripts use to stay alive.
func (p *process) isIdle() bool { return p.name == "tail" || p.name == "sleep" }

func (p *process) idlesForever() bool {
	return p.isIdle() && slices.ContainsFunc(p.args, func(word string) bool {
		return hasShortFlag(word, "fF") || hasPrefix(word, "--follow", "inf")
	})
}

// isInBackground relies on a script starting its background commands with these signals ignored. A program can undo that.
func (p *process) isInBackground() bool {
	return p.ignores(syscall.SIGINT) || p.ignores(syscall.SIGQUIT)
}

// mayUse is true also if the script cannot be read.
func (p *process) mayUse(command string) bool {
	isBoundary := func(c rune) bool { return c != '_' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') }
	for word := range strings.FieldsFuncSeq(p.script, isBoundary) {
		if word == command || word == "p"+command || word == command+"all" {
			return true
		}
	}
	return p.script == ""
}

// handles allows for shells, which catch SIGINT even without a trap.
func (p *process) handles(signal syscall.Signal) bool {
	return p.catches(signal) && (signal != syscall.SIGINT || !p.isShell() || p.catches(syscall.SIGTERM) || p.mayUse("trap"))
}

// isPassive is true for a process that cannot pass the signal on.
func (p *process) isPassive(signal syscall.Signal) bool {
	return p.isIdle() || p.ignores(signal) || (p.isShell() && !p.handles(signal))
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

// dependsOnScripts is true if the game would get a signal when its script ends: from dumb-init, or because a terminal of
// its own closes.
func (p *process) dependsOnScripts(all []*process) bool {
	return slices.ContainsFunc(all, func(each *process) bool { return each.pid == p.terminalOwner || hasPrefix(each.name, "dumb-init") })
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

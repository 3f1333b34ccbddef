// This file tells a game from its launchers and helpers. src/supervision/decide-roles.ts has the same rules.

package main

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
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

func every(processes []*process, holds func(*process) bool) bool {
	return len(filter(processes, holds)) == len(processes)
}

// among returns the processes that an earlier list has too.
func among(all, earlier []*process) []*process {
	return filter(all, func(p *process) bool { return slices.ContainsFunc(earlier, p.is) })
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

// hasInitFlag leaves out the arguments of the init's command.
func (p *process) hasInitFlag(short, long string) bool {
	for at := 0; at < len(p.args) && hasPrefix(p.args[at], "-") && p.args[at] != "--"; at++ {
		if hasShortFlag(p.args[at], short) || hasPrefix(p.args[at], long) {
			return true
		}
		if p.args[at] == "-p" || p.args[at] == "-e" {
			at++
		}
	}
	return false
}

// isInit is false for an init that rewrites signals, because that must get them.
func (p *process) isInit() bool {
	return hasPrefix(p.name, "tini", "dumb-init", "docker-init", "catatonit") && !p.hasInitFlag("r", "--rewrite")
}

// isDumbInit is true for the init that also sends a signal when its command exits.
func (p *process) isDumbInit() bool { return hasPrefix(p.name, "dumb-init") }

func (p *process) signalsGroup() bool {
	if p.isDumbInit() {
		return p.isInit() && !p.hasInitFlag("c", "--single-child") && !p.hasVariable("DUMB_INIT_SETSID=0")
	}
	return p.isInit() && (p.hasInitFlag("g", "-g") || p.hasVariable("TINI_KILL_PROCESS_GROUP="))
}

// isNodeLauncher is true for the programs that signal only the shell that they have started, and fail if that dies.
func (p *process) isNodeLauncher() bool {
	return p.name == "node" && len(p.args) > 0 && hasPrefix(path.Base(p.args[0])+".", "yarn.", "pnpm.", "nodemon.")
}

// isRelay is true for a program that only runs a command, like Wine's start.exe.
// npm passes a signal only to the shell that it has started.
func (p *process) isRelay() bool {
	return p.startsGroup() || hasPrefix(p.name, "npm ") || p.name == "start.exe" || p.isNodeLauncher()
}

// startsGroup is true for the relays that take their command out of the process group.
func (p *process) startsGroup() bool {
	// These kill or hang up on their command soon after a signal, or send it twice.
	impatient := []string{"su", "runuser", "sudo", "timeout", "script", "screen", "SCREEN"}
	return p.isInit() || slices.Contains(impatient, p.name) || hasPrefix(p.name, "tmux")
}

// isIdle is true for the programs that scripts use to stay alive.
func (p *process) isIdle() bool { return p.name == "tail" || p.name == "sleep" }

func (p *process) idlesForever() bool {
	if _, rest, awaitsProcess := strings.Cut(strings.Join(p.args, " "), "--pid"); awaitsProcess {
		// Without a file, tail reads its input, and never looks at the process.
		words := wordsOf(rest + " 0")
		pid, _ := strconv.Atoi(words[0])
		hasFile := slices.ContainsFunc(p.args, func(word string) bool { return word != "" && word != words[0] && word[0] != '-' })
		return p.isIdle() && !hasFile && p.hasInput() && readStat(pid) == nil
	}
	return p.isIdle() && slices.ContainsFunc(p.args, func(word string) bool {
		return hasShortFlag(word, "fF") || hasPrefix(word, "--follow", "inf")
	})
}

func (p *process) sleepsBeyond(limit time.Duration) bool {
	if p.name != "sleep" || len(p.args) == 0 {
		return false
	}
	seconds, _ := strconv.ParseFloat(strings.TrimSuffix(p.args[0], "s"), 64)
	return strings.TrimRight(p.args[0], "mhd") != p.args[0] || seconds > limit.Seconds()
}

func (p *process) command() string { return p.name + " " + strings.Join(p.args, " ") }

func isBusy(p *process) bool { return !p.isIdle() }

func (p *process) hasInput() bool { return p.input != "" && p.input != os.DevNull }

func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(" \t\n;='\"", c) })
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
	if child.parent != p.pid || !p.uses("trap") {
		return false
	}
	without := strings.NewReplacer("&&", "", ">&", "", "&>", "", "<<", "").Replace(p.script)
	if child.isInBackground() {
		// A script that is itself in the background passes that on to every command.
		return !strings.Contains(without, "&") && !p.uses("coproc") && !p.loadsCode()
	}
	// A background command reads /dev/null, unless the script redirects its input or uses job control.
	keepsInput := child.hasInput() && child.input == p.input && child.group == p.group && !strings.Contains(without, "<")
	_, rest, _ := strings.CutLast(without, "&")
	polls := strings.Contains(rest, "while kill -0")
	return (!p.uses("wait") && !polls) || (keepsInput && !p.loadsCode())
}

// usesConsole is true for a script whose trap may ask the game to save, and so needs it alive.
func (p *process) usesConsole() bool {
	words := []string{"rcon ", "rcon-cli", "telnet ", " nc ", "send-keys", " stuff "}
	script := strings.NewReplacer(" -rcon", "", " --rcon", "", " +rcon", "", "nc -z", "", "nc -vz", "").Replace(p.script)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(script, word) })
}

func (p *process) loadsCode() bool { return p.uses(".") || p.uses("source") }

// mayTrap is false if the script nowhere names the signal. A number counts only in a line that can end a trap command.
func (p *process) mayTrap(name, number string) bool {
	for line := range strings.Lines(strings.ToUpper(p.script)) {
		words := wordsOf(line)
		isTrap := slices.Contains(words, "TRAP") || strings.Count(line, "'")%2 == 1
		if slices.Contains(words, name) || slices.Contains(words, "SIG"+name) || (isTrap && slices.Contains(words, number)) {
			return true
		}
	}
	return p.loadsCode()
}

// runsExitTrapEarly is true for a bash that would run its trap on EXIT at once, and can be left to run it after its child.
// With that trap, bash catches every fatal signal.
func (p *process) runsExitTrapEarly(child *process) bool {
	return p.catches(syscall.SIGVTALRM) && p.cannotRunTrap(child) && !p.mayTrap("TERM", "15") && !p.mayKillAny() && !p.usesConsole()
}

// endsAtTerm is true if SIGTERM ends the script. It may still run a trap on EXIT.
func (p *process) endsAtTerm() bool {
	return !p.ignores(syscall.SIGTERM) && (!p.catches(syscall.SIGTERM) || (p.catches(syscall.SIGVTALRM) && !p.mayTrap("TERM", "15")))
}

// mayPrompt is true for a script that can be waiting for the Enter key.
func (p *process) mayPrompt() bool { return p.uses("read") }

// loggers returns the rest of the pipeline that the process writes to.
func (p *process) loggers(all []*process) []*process {
	next := firstOf(all, func(each *process) bool {
		return hasPrefix(p.output, "pipe:") && each.input == p.output && each.parent == p.parent
	})
	if next == nil {
		return nil
	}
	return append(next.loggers(filter(all, func(each *process) bool { return each != next })), next)
}

// sendsNoSignal is true for a script that relies on an init to signal the whole group.
func (p *process) sendsNoSignal() bool { return p.script != "" && !strings.Contains(p.script, "kill") }

// exitCommands returns the commands of each trap on EXIT, or of the function that it names.
func (p *process) exitCommands() (commands []string) {
	for line := range strings.Lines(strings.ReplaceAll(p.script+"\n", " 0\n", " EXIT\n")) {
		_, rest, _ := strings.Cut(line, "trap ")
		body, _, isOnExit := strings.Cut(strings.NewReplacer("'", "", `"`, "").Replace(rest), " EXIT")
		if !isOnExit {
			continue
		}
		text := strings.NewReplacer(" ()", "()", "\n", "\n ", "\t", " ", ";", "; ").Replace(" " + p.script)
		text = strings.Replace(text, " "+body+" {", " "+body+"()", 1)
		if _, function, isFunction := strings.Cut(text, " "+body+"()"); isFunction {
			// A nested block would hide the rest of the function.
			if start, _, _ := strings.Cut(function, " }"); !strings.Contains(start, "& {") && !strings.Contains(start, "| {") {
				body = function
			}
		}
		body, _, _ = strings.Cut(strings.ReplaceAll(body, "\n}", " }"), " }")
		body = strings.NewReplacer(">/dev/null", "", "> /dev/null", "", ">&1", "", ">&2", "").Replace(body)
		commands = append(commands, strings.FieldsFunc(body, func(c rune) bool { return strings.ContainsRune("\n;&|", c) })...)
	}
	return commands
}

// onlyCleansUp is true for a trap on EXIT that only removes files, such as a PID file.
func (p *process) onlyCleansUp() bool {
	if !p.sendsNoSignal() || p.usesConsole() || p.mayTrap("TERM", "15") || p.mayTrap("INT", "2") {
		return false
	}
	commands := p.exitCommands()
	harmless := []string{"-", "[", "[[", "test", "fi", "true", "rm", "/bin/rm", "rmdir", "echo", "exit"}
	mayStop := func(command string) bool {
		words := strings.Fields(strings.ReplaceAll(command, "{", " "))
		name := slices.IndexFunc(words, func(word string) bool { return !slices.Contains(keywords, word) })
		return strings.Contains(command, ">") || (name >= 0 && !slices.Contains(harmless, words[name]))
	}
	return len(commands) > 0 && !slices.ContainsFunc(commands, mayStop)
}

// mayKillAny is true if a script can signal a game without having its process ID.
func (p *process) mayKillAny() bool {
	ways := []string{"kill 0", " %1", " %%", `"%1"`, "pkill", "killall", "pidof", "pgrep", "jobs", "-$$"}
	return slices.ContainsFunc(ways, func(way string) bool { return strings.Contains(p.script, way) })
}

// killsOnlyLast is true for a script that knows no process of a pipeline but the last.
func (p *process) killsOnlyLast() bool { return strings.Contains(p.script, "$!") && !p.mayKillAny() }

// handles allows for shells, which catch SIGINT even without a trap.
func (p *process) handles(signal syscall.Signal) bool {
	return p.catches(signal) && (signal != syscall.SIGINT || !p.isShell() || p.catches(syscall.SIGTERM) || (p.uses("trap") && p.mayTrap("INT", "2")))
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
// or its output closes. Yarn would fail.
func (p *process) dependsOnLaunchers(all []*process) bool {
	return slices.ContainsFunc(all, func(each *process) bool { return each.pid == p.terminalOwner || each.isDumbInit() }) ||
		slices.ContainsFunc(p.ancestors(all), func(each *process) bool { return each.reads(p.output) || each.isNodeLauncher() })
}

// canPause is true for a launcher that can be suspended while the games save.
func (p *process) canPause(games, all []*process) bool {
	// Parents such as sudo and script would suspend themselves too.
	if parent := find(all, p.parent); parent != nil && !parent.isShell() && !parent.isInit() {
		return false
	}
	// Any pipe but the game's input may carry its output, and would fill up.
	return !slices.ContainsFunc(p.inputPipes(), func(link string) bool {
		return !slices.ContainsFunc(games, func(game *process) bool { return game.input == link }) &&
			slices.ContainsFunc(all, func(other *process) bool { return other.writesTo(link) })
	})
}

// scriptsAboveConsoles returns the parents of the games that read a stop command by themselves.
// Any other script may have to pass the command on.
func scriptsAboveConsoles(games, all []*process) []*process {
	return filter(all, func(p *process) bool {
		return p.isShell() && slices.ContainsFunc(games, func(game *process) bool {
			return game.parent == p.pid && game.hasInput() && game.input == p.input && !game.isInBackground()
		}) && p.canPause(games, all)
	})
}

// isBelowScript is true if the run's exit code comes from a script, and not from a game or another program.
func isBelowScript(games, all []*process, first int) bool {
	for _, game := range games {
		path := pathTo(game, all, first, syscall.SIGTERM)
		if outermost := firstOf(path[:len(path)-1], func(p *process) bool { return !p.isRelay() }); outermost != nil {
			return outermost.isShell()
		}
	}
	return false
}

func (p *process) newestChild(all []*process) (child *process) {
	for _, each := range all {
		if each.parent == p.pid {
			child = each
		}
	}
	return child
}

// withoutWineserver allows for wineserver, which holds the sockets of Windows programs, some of them alone.
// A signal makes it kill those programs.
func withoutWineserver(candidates, all []*process) []*process {
	others := filter(candidates, func(each *process) bool { return !hasPrefix(each.name, "wineserver") })
	if len(others) > 0 || len(candidates) == 0 {
		return others
	}
	programs := filter(all, func(each *process) bool {
		name := strings.ToLower(each.name)
		return strings.HasSuffix(name, ".exe") && !hasPrefix(name, `c:\windows\`)
	})
	if len(programs) > 0 {
		return programs
	}
	return candidates
}

// mainAmong leaves out the scripts that have started another candidate, and then whatever a candidate has started.
func mainAmong(candidates, all []*process) []*process {
	candidates = withoutWineserver(candidates, all)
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

// This file says what a start script does around its game's command. src/supervision/decide-script.ts has the same rules.
// The programs are the game and its launchers, one of which the script has started.

package main

import (
	"slices"
	"strconv"
	"strings"
)

var shellTests = []string{"[", "[[", "test"}

// These neither save nor restore anything.
var noSteps = strings.Fields(": ( ) break cd continue echo esac exit export false kill printf read return set sleep tail trap true wait")

func (c command) isStep() bool {
	return c.name != "" && !c.is(noSteps...) && !c.is(shellTests...) && !c.is(shellKeywords...)
}

type parsedScript struct {
	commands []command
	programs []*process
	// The position of the last command that starts one of the programs, or -1.
	game int
}

// text allows for `sh -c`, whose script has all of the shell's arguments. Only one of them holds commands.
func (p *process) text() string {
	flag := slices.IndexFunc(p.args, func(word string) bool { return hasShortFlag(word, "c") })
	// In `sh -ec './game; ./upload' start`, the commands are the first word after the flags.
	if flag >= 0 && hasPrefix(p.script, p.args[0]+"\n") {
		for _, word := range p.args[flag:] {
			if !hasPrefix(word, "-") {
				return word
			}
		}
	}
	return p.script
}

func (p *process) parse(programs []*process) parsedScript {
	// A subshell has the command line of its script.
	script := parsedScript{commandsOf(p.text()), filter(programs, func(each *process) bool { return each.command() != p.command() }), -1}
	for at, each := range script.commands {
		if script.startsGame(each) {
			script.game = at
		}
	}
	return script
}

func (script parsedScript) startsGame(c command) bool {
	return slices.ContainsFunc(script.programs, c.starts)
}

// at returns an empty command for a position outside the script.
func (script parsedScript) at(position int) command {
	if position < 0 || position >= len(script.commands) {
		return command{}
	}
	return script.commands[position]
}

// hasLoop leaves out loops over options or lines, which do not start the game again.
func (p *process) hasLoop() bool {
	parts := strings.Split(p.script, "while ")
	rest := process{script: parts[0]}
	for _, part := range parts[1:] {
		condition := part
		if hasPrefix(part, "IFS=") {
			_, condition, _ = strings.Cut(part, " ")
		}
		// `while getopts v flag; do` and `while IFS= read -r line; do` do not count.
		if !hasPrefix(condition, "getopts ", "read ") {
			rest.script += "while "
		}
		rest.script += part
	}
	return rest.uses("while") || rest.uses("until")
}

// loopAt returns the commands of the loop that begins at start, after its first keyword.
func (script parsedScript) loopAt(start int) []command {
	depth := 0
	// In `while :; do for map in a b; do :; done; ./game; done`, only the second `done` ends the loop.
	for end, each := range script.commands[start:] {
		if each.is("do") {
			depth++
		} else if each.is("done") {
			if depth--; depth == 0 {
				return script.commands[start+1 : start+end]
			}
		}
	}
	return script.commands[start+1:]
}

func isEndless(loop []command) bool {
	// `while sleep 1; do :; done` never ends, but `while :; do ./upload && break; done` can.
	return loop[0].is(":", "true", "false", "sleep") && !slices.ContainsFunc(loop, func(c command) bool { return c.is("break", "exit", "return") })
}

// loops says what a script's while and until loops can do after the game.
type loops int

const (
	// There are none, or they come before it.
	loopsDoNothing loops = iota
	// The script's loops cannot contain the game, and can end by themselves, like the retry of an upload.
	loopsWait
	// The script's loops may start the game again, or never end. So may a script that cannot be read.
	loopsRestart
)

func (p *process) loopsAfterGame(programs []*process) loops {
	// `./game; ./upload`
	if p.script != "" && !p.hasLoop() {
		return loopsDoNothing
	}
	script := p.parse(programs)
	// `until test -x game; do sleep 1; done; $COMMAND`, where no command is known to be the game's.
	if script.game < 0 {
		return loopsRestart
	}
	var isInBraces []bool
	var functions []string
	depth := 0
	for _, each := range script.commands {
		switch {
		// In `run() { ./game; }`, the game is in braces.
		case each.is("{"):
			depth++
		case each.is("}"):
			depth--
		// `function run { ./game; }`
		case each.is("function"):
			functions = append(functions, each.args...)
		// `run() { ./game; }`
		case each.next == "(":
			functions = append(functions, each.name)
		}
		isInBraces = append(isInBraces, depth > 0)
	}
	// `./game`, `$SERVER`, or `run` after `run() { ./game; }`
	mayStartGame := func(c command) bool {
		return script.startsGame(c) || isExpanded(c.name) || (isInBraces[script.game] && c.is(functions...))
	}
	result := loopsDoNothing
	for at, each := range script.commands {
		if !each.is("while", "until") {
			continue
		}
		loop := script.loopAt(at)
		// `while getopts v flag; do :; done`
		if len(loop) == 0 || loop[0].is("getopts", "read") {
			continue
		}
		// `main() { until ./check; do sleep 1; done; ./game; }` counts as later, because a function can be called at any time.
		// `until test -x game; do sleep 1; done; ./game` does not.
		isLater := at > script.game || isInBraces[at] || isInBraces[script.game]
		// `until ./game; do sleep 1; done`, or `./game; while true; do sleep 5; done`
		if slices.ContainsFunc(loop, mayStartGame) || (isLater && isEndless(loop)) {
			return loopsRestart
		}
		// `./game; until ./upload; do sleep 1; done`
		if isLater {
			result = loopsWait
		}
	}
	return result
}

// canFinish is true for a script that can go on after its game without starting it again. A loop can be ended when it sleeps.
func (p *process) canFinish(programs []*process) bool {
	// `while :; do ./game; ./upload; sleep 3; done` can be ended at its sleep, but `while :; do ./game; done` cannot.
	return p.loopsAfterGame(programs) != loopsRestart || (p.uses("while") && p.uses("sleep"))
}

// failureBranch returns the position of the commands that run only if the game fails, or -1.
func (script parsedScript) failureBranch(hasPipefail bool) int {
	last := script.game
	// The failure passes through `./game && ./upload`, and with pipefail through `./game | tee log`.
	for script.at(last).next == "&&" || (hasPipefail && script.at(last).next == "|") {
		last++
	}
	isNegated := script.at(script.game - 1).is("!")
	// `if ! ./game; then ./restore; fi`, or `./game || ./restore`
	if (isNegated && script.at(last+1).is("then")) || (!isNegated && script.at(last).next == "||") {
		return last + 1
	}
	// `./game; if [ $? -ne 0 ]; then ./restore; fi`, or `./game; [ $? != 0 ] && ./restore`.
	// After `./game &`, the code is not the game's.
	at := last + 1
	if script.at(at).is("if") {
		at++
	}
	test := script.at(at)
	testsCode := test.is(shellTests...) && hasPrefix(strings.Join(test.args, " ")+" ", "$? -ne 0 ", "$? -gt 0 ", "$? != 0 ")
	if !isNegated && testsCode && script.at(last).next != "&" && (test.next == "&&" || at == last+2) {
		return at + 1
	}
	return -1
}

// recoversFrom is true if the game's exit code would start a step that is meant for a crash. A script that names the code is trusted.
func (p *process) recoversFrom(exitCode int, programs []*process) bool {
	script, code := p.parse(programs), strconv.Itoa(exitCode)
	// `./game || { [ $? = 143 ] || ./restore; }` names the code.
	if script.game < 0 || slices.ContainsFunc(script.commands, func(c command) bool { return c.is(code) || slices.Contains(c.args, code) }) {
		return false
	}
	start := script.failureBranch(strings.Contains(p.script, "pipefail"))
	// `./game || ./restore` recovers, but `./game || true` does not.
	if !script.at(start).is("{", "(", "then") {
		return script.at(start).isStep()
	}
	// `./game || { echo Crashed; ./restore; }` recovers, but `./game || { echo Crashed; exit 1; }` does not.
	for _, each := range script.commands[start:] {
		if each.isStep() || each.is("}", ")", "fi", "else", "elif", "exit") {
			return each.isStep()
		}
	}
	return false
}

// point is a place in a script.
type point int

const (
	atGame point = iota
	// The first pause or end of a loop after the game.
	atPause
)

func (p *process) hasStepsAfter(point point, programs []*process) bool {
	script := p.parse(programs)
	last := script.game
	// In `nice $COMMAND; ./upload`, the first step stands for the game.
	if last < 0 {
		last = slices.IndexFunc(script.commands, command.isStep)
	}
	// In `./game | tee log`, the logger is no step after the game.
	for script.at(last).next == "|" {
		last++
	}
	rest := script.commands[min(last+1, len(script.commands)):]
	// In `while :; do ./game; sleep 3; ./upload; done`, the upload follows the pause.
	if point == atPause {
		for len(rest) > 0 && !rest[0].is("sleep", "wait", "done") {
			rest = rest[1:]
		}
	}
	return p.script == "" || slices.ContainsFunc(rest, command.isStep)
}

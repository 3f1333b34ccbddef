// This file pauses a script that only waits for its game. The game then stays a zombie after its exit, and /proc shows how it ended.
// Nothing here reads a script's text. src/supervision/pause-script.ts has the same rules.
// No script stays paused after the runner's death, because that ends the container.

package main

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// The longest that a paused script's next step, or a signal to it, is delayed.
const pausePoll = 100 * time.Millisecond

// Resuming a script would run its trap on SIGCONT, and discard any of the other signals that is pending.
var jobControl = []syscall.Signal{syscall.SIGCONT, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}

// pendingSignals returns the mask of the signals that the process would act on if it ran.
func (p *process) pendingSignals() uint64 {
	status := p.read("status")
	mask := func(name string) uint64 {
		value, _ := strconv.ParseUint(entryIn(status, name), 16, 64)
		return value
	}
	return (mask("SigPnd") | mask("ShdPnd")) &^ mask("SigBlk")
}

// systemCall returns the number and arguments of the current call, and then the stack pointer and the program counter.
func (p *process) systemCall() []string { return strings.Fields(p.read("syscall")) }

// awaitsExit is true in wait4(2) without options. With job control, a shell also wants to hear of a child that is paused.
func (p *process) awaitsExit(call []string) bool {
	return len(call) > 3 && call[3] == "0x0" && hasPrefix(p.read("wchan"), "do_wait")
}

// onlyChild returns 0 unless the process has exactly one child. A zombie counts.
func (p *process) onlyChild() int {
	pid, _ := strconv.Atoi(strings.TrimSpace(p.read("task/" + strconv.Itoa(p.pid) + "/children")))
	return pid
}

// waitingScript is a script as it was while it waited.
type waitingScript struct {
	*process
	call []string
}

// waitingScriptOf returns the game's parent, if that is a shell which waits for nothing else, and no launcher above it would
// notice its pause.
func waitingScriptOf(game *process, first int) *waitingScript {
	for launcher := readStat(first); launcher != nil; {
		child := launcher.onlyChild()
		if child == 0 {
			return nil
		}
		launcher.readName()
		call := launcher.systemCall()
		if child == game.pid {
			// The builtin `wait` of dash and BusyBox sleeps until a signal comes.
			waits := launcher.awaitsExit(call) || (len(call) > 3 && strings.Contains(launcher.read("wchan"), "sigsuspend"))
			if launcher.isShell() && waits && !slices.ContainsFunc(jobControl, launcher.catches) {
				return &waitingScript{launcher, call}
			}
			return nil
		}
		if !launcher.isInit() && (!launcher.isShell() || !launcher.awaitsExit(call)) {
			return nil
		}
		launcher = readStat(child)
	}
	return nil
}

// isPausedInWait is false if the script has started a command, collected one or received a signal just before its pause took effect.
func (script *waitingScript) isPausedInWait() bool {
	fromEnd := func(call []string, position int) (value uint64) {
		if len(call) >= position {
			value, _ = strconv.ParseUint(call[len(call)-position], 0, 64)
		}
		return value
	}
	before, now, stat := script.call, script.systemCall(), readStat(script.pid)
	// On arm64, the kernel hides the call, and moves the program counter back to repeat it.
	isRewound := fromEnd(now, 2) == fromEnd(before, 2) && fromEnd(now, 1) < fromEnd(before, 1)
	return script.is(stat) && stat.state == "T" && (slices.Equal(now, before) || isRewound) &&
		script.onlyChild() != 0 && stat.childFaults == script.childFaults
}

// pauseScript returns when the script runs again: after the game's exit, a signal to the script, or the context's end.
// The script may never be paused. It goes on after the call of exited.
func pauseScript(ctx context.Context, game *process, first int, exited func(syscall.WaitStatus)) {
	script := waitingScriptOf(game, first)
	if script == nil || script.send(syscall.SIGSTOP) != nil {
		return
	}
	(&stopper{ctx: ctx}).until(func() bool { return script.isSuspended() || script.isGone() }, reactionTime)
	if script.isPausedInWait() {
		for !game.isGone() && script.isSuspended() && script.pendingSignals() == 0 && sleep(ctx, pausePoll) {
		}
		if status, isKnown := game.zombieStatus(); isKnown && game.isGone() {
			exited(status)
		}
		// A second SIGSTOP stays pending. Its sender also decides when the script goes on.
		if script.pendingSignals()&(1<<(syscall.SIGSTOP-1)) != 0 {
			return
		}
	}
	_ = script.send(syscall.SIGCONT)
	// A stop that follows must find the script where it would be without the pause.
	(&stopper{ctx: context.Background()}).until(func() bool { return !script.hasState("R") }, reactionTime)
	if game.isGone() {
		time.Sleep(pausePoll)
	}
}

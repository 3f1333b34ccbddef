// This file has the actions that all ways of stopping a game share. src/supervision/stopper.ts has the same ones.

package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// How long a script gets to run its trap, and a logger to copy the last lines.
	reactionTime = time.Second
	forever      = time.Duration(1 << 62)
)

// stopper signals the processes of a run, and waits for them.
type stopper struct {
	ctx context.Context
	run *game
	// The processes at its start.
	all    []*process
	signal syscall.Signal

	mutex sync.Mutex
	asked []*process
	// The processes that this stop has suspended, and will resume.
	paused []*process
}

// noteEnd is called before a launcher of the programs gets a signal that it cannot handle. The point is how far it has got.
func (s *stopper) noteEnd(launcher *process, programs []*process, point point) {
	if s.ctx.Err() == nil && launcher.isShell() && launcher.endsAtTerm() && !launcher.isGone() && launcher.hasStepsAfter(point, programs) {
		s.run.log.warnOfSkippedSteps(launcher, "its steps after the game")
	}
}

// terminate sends SIGTERM, and ends a pause.
func (s *stopper) terminate(p *process) {
	s.ask(p, syscall.SIGTERM)
	s.resume(p)
}

// pause keeps a script from starting its game again, and leaves that a zombie, whose exit code can be read.
// Until the pause has taken effect, the script could still reap its game, or die of another signal.
func (s *stopper) pause(p *process, isLogged bool) {
	defer s.until(func() bool { return p.isSuspended() || p.isGone() }, reactionTime)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.ctx.Err() != nil || slices.ContainsFunc(s.paused, p.is) {
		return
	}
	if s.paused = append(s.paused, p); isLogged {
		_ = s.run.log.send(p, syscall.SIGSTOP)
	} else {
		_ = p.send(syscall.SIGSTOP)
	}
}

func (s *stopper) resume(processes ...*process) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, each := range processes {
		if s.paused = slices.DeleteFunc(s.paused, each.is); s.ctx.Err() == nil {
			_ = each.send(syscall.SIGCONT)
		}
	}
}

// wake resumes the given processes, unless this stop has paused them.
func (s *stopper) wake(processes []*process) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, each := range filter(processes, (*process).isSuspended) {
		if s.ctx.Err() == nil && !slices.ContainsFunc(s.paused, each.is) {
			_ = each.send(syscall.SIGCONT)
		}
	}
}

// keepAwake wakes the games and their children each second, because a script that suspends an idle game can do so again.
func (s *stopper) keepAwake(games []*process) {
	needed := filter(s.all, func(p *process) bool { return len(among(append(p.ancestors(s.all), p), games)) > 0 })
	s.wake(needed)
	go func() {
		for !areGone(games) && sleep(s.ctx, reactionTime) {
			s.wake(needed)
		}
	}()
}

// noteExit reports and returns the exit code, which is known only while the game's parent is paused.
func (s *stopper) noteExit(game *process) int {
	code := s.noteFailure(game)
	if code >= 0 {
		s.run.gameCode.Store(&code)
	}
	return code
}

// noteFailure is like noteExit, for a parent that runs. The code is then seen only by chance, so only a failure is reported.
func (s *stopper) noteFailure(game *process) int {
	code := game.zombieCode()
	clean := []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGTERM}
	if isSignal := code > 128 && code < 160; isSignal && !slices.Contains(clean, syscall.Signal(code-128)) {
		s.run.killedWith.Store(int32(code))
	} else if !isSignal && code > 0 {
		s.run.failedWith.Store(int32(code))
	}
	return code
}

func (s *stopper) noteExitsBelow(paused, games []*process) {
	for _, each := range games {
		if find(paused, each.parent) != nil {
			s.noteExit(each)
		}
	}
}

func (s *stopper) write(lines []string) {
	// The command is not logged, because it may contain a password.
	s.run.log.note("wrote the stop command")
	// The console may have filled the pipe.
	go func(all []*process) {
		if err := s.run.write(strings.Join(lines, "\n") + "\n"); err != nil && !areGone(all) {
			say("cannot write the stop command: %v", err)
		}
	}(s.all)
}

// until returns false after the timeout. It checks often at first, because most games exit at once.
func (s *stopper) until(isDone func() bool, timeout time.Duration) bool {
	return s.poll(isDone, timeout, stoppingPause)
}

func (s *stopper) poll(isDone func() bool, timeout, maxPause time.Duration) bool {
	started := time.Now()
	for pause := firstPause; !isDone() && sleep(s.ctx, pause); pause = min(2*pause, maxPause) {
		if time.Since(started) >= timeout {
			return isDone()
		}
	}
	return true
}

func (s *stopper) outlast(processes []*process, timeout time.Duration) bool {
	return s.until(func() bool { return areGone(processes) }, timeout)
}

func (s *stopper) isNew(p *process) bool { return !slices.ContainsFunc(s.all, p.is) }

func (s *stopper) hasAsked(p *process) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.ContainsFunc(s.asked, p.is)
}

// ask signals a process, unless it has had a signal already.
func (s *stopper) ask(p *process, signal syscall.Signal) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.ctx.Err() != nil || slices.ContainsFunc(s.asked, p.is) {
		return
	}
	s.asked = append(s.asked, p)
	if err := s.run.log.send(p, signal); err != nil {
		say("%v", err)
	}
}

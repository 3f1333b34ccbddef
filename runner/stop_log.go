// This file logs the signals and exits of a stop. src/supervision/stop-log.ts writes the same lines.

package main

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"time"
)

// More lines would push the game's own output out of a record.
const maxStopLines = 12

var signalNames = map[syscall.Signal]string{
	syscall.SIGHUP: "SIGHUP", syscall.SIGINT: "SIGINT", syscall.SIGQUIT: "SIGQUIT", syscall.SIGKILL: "SIGKILL",
	syscall.SIGUSR1: "SIGUSR1", syscall.SIGUSR2: "SIGUSR2", syscall.SIGTERM: "SIGTERM", syscall.SIGSTOP: "SIGSTOP",
}

// stopLog sends each step to the SDK server, because the game may be in the middle of a line. It is silent until it has begun.
type stopLog struct {
	mutex sync.Mutex
	run   *game
	began time.Time
	lines []string
	// The lines on their way to the SDK server. sent is closed after the last.
	unsent chan string
	sent   chan struct{}
	// The processes whose exit is yet to be logged.
	followed        []*process
	hasSkippedSteps bool
}

// begin leaves the log silent for a single process without a target, where there is no choice to explain.
func (log *stopLog) begin(ctx context.Context, run *game) {
	all := descendants()
	if log.run != nil || (len(all) < 2 && run.stopTarget == "") {
		return
	}
	log.mutex.Lock()
	defer log.mutex.Unlock()
	log.run, log.began = run, time.Now()
	log.followed = filter(all, func(p *process) bool { return p.pid == run.pid })
	log.unsent, log.sent = make(chan string, maxStopLines+2), make(chan struct{})
	go func() {
		defer close(log.sent)
		for line := range log.unsent {
			_, _ = exchange(ctx, sdkAddress(), fmt.Sprintf("run=%d&stopStep=%s", run.number, url.QueryEscape(line)))
		}
	}()
	go func() {
		for sleep(ctx, stoppingPause) {
			log.follow()
		}
	}()
}

// follow logs the exits so far, and adds processes whose exit is to be logged.
func (log *stopLog) follow(added ...*process) {
	log.mutex.Lock()
	defer log.mutex.Unlock()
	if log.run == nil {
		return
	}
	// Children come first, as they usually exit first.
	for at, each := range slices.Backward(slices.Clone(log.followed)) {
		if !each.isGone() {
			continue
		}
		code := each.zombieCode()
		if each.pid == log.run.pid {
			<-log.run.exited
			code = log.run.code
		}
		if log.followed = slices.Delete(log.followed, at, at+1); code < 0 {
			log.print(each.label() + " exited")
		} else {
			log.print(fmt.Sprintf("%s exited with code %d", each.label(), code))
		}
	}
	for _, each := range added {
		if !slices.ContainsFunc(log.followed, each.is) && !each.isGone() {
			log.followed = append(log.followed, each)
		}
	}
}

func (log *stopLog) send(p *process, signal syscall.Signal) error {
	if log.follow(p); !p.isGone() {
		log.note(fmt.Sprintf("sending %s to %s", signalNames[signal], p.label()))
	}
	return p.send(signal)
}

func (log *stopLog) note(text string) {
	log.mutex.Lock()
	defer log.mutex.Unlock()
	log.print(text)
}

func (log *stopLog) print(text string) {
	if log.run == nil || len(log.lines) > maxStopLines {
		return
	}
	if len(log.lines) == maxStopLines {
		text = "further steps are not logged"
	}
	log.add(text)
}

func (log *stopLog) add(text string) {
	line := fmt.Sprintf("stop +%.1fs: %s", time.Since(log.began).Seconds(), text)
	log.lines = append(log.lines, line)
	log.unsent <- line
}

// warnOfBothSignalled also tells the SDK server, because a game could forge a line of the log.
func (log *stopLog) warnOfBothSignalled() {
	log.mutex.Lock()
	defer log.mutex.Unlock()
	if log.run != nil {
		log.print("both a trap and its game were signalled")
		postOnce(fmt.Sprintf("run=%d&bothSignalled", log.run.number))
	}
}

// warnOfSkippedSteps acts once, also beyond the limit of lines.
func (log *stopLog) warnOfSkippedSteps(script *process, steps string) {
	log.mutex.Lock()
	defer log.mutex.Unlock()
	if log.run != nil && !log.hasSkippedSteps {
		log.hasSkippedSteps = true
		log.add(fmt.Sprintf("ending %s, which skips %s", script.label(), steps))
		postOnce(fmt.Sprintf("run=%d&stepsSkipped", log.run.number))
	}
}

// end logs the last exits, and waits briefly for the SDK server to get them.
func (log *stopLog) end() {
	log.follow()
	log.mutex.Lock()
	defer log.mutex.Unlock()
	if log.run == nil {
		return
	}
	log.run = nil
	close(log.unsent)
	select {
	case <-log.sent:
	case <-time.After(announceTimeout):
	}
}

// label quotes the name, which a process can set to any text.
func (p *process) label() string { return fmt.Sprintf("%.32q (pid %d)", p.name, p.pid) }

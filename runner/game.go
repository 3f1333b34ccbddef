package main

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// TCFLSH, which discards what the last run has not read from the terminal.
const flushTerminal = 0x540b

// launch says how to start and stop one process.
type launch struct {
	number   int
	replacer *strings.Replacer
	port     int
	// Empty if it is to be guessed.
	stopTarget string
	// Zero stands for the signal that stops the container, or else SIGTERM.
	stopSignal      syscall.Signal
	stopCommand     []string
	normalExitCodes []string
	grace           time.Duration
}

// parseLaunch reads the order "start", which may have a query string.
func parseLaunch(order string, number, graceSeconds int) launch {
	_, query, _ := strings.Cut(order, "?")
	values, _ := url.ParseQuery(query)
	integer := func(name string, fallback int) int {
		if value, err := strconv.Atoi(values.Get(name)); err == nil {
			return value
		}
		return fallback
	}
	pairs := values["replace"]
	return launch{
		number:          integer("run", number),
		replacer:        strings.NewReplacer(pairs[:len(pairs)/2*2]...),
		port:            integer("port", 0),
		stopTarget:      values.Get("stopTarget"),
		stopSignal:      syscall.Signal(integer("stopSignal", 0)),
		stopCommand:     values["stopCommand"],
		normalExitCodes: values["normalExitCode"],
		grace:           time.Duration(integer("graceSeconds", graceSeconds)) * time.Second,
	}
}

func (launch launch) hasOwnStop() bool { return launch.stopSignal != 0 || launch.stopCommand != nil }

// gamePort tells the game from its helpers. Zero if it is unknown.
func (launch launch) gamePort() int {
	port, _ := strconv.Atoi(cmp.Or(os.Getenv(defaultPrefix+"PORT"), os.Getenv("PORT")))
	return cmp.Or(launch.port, port)
}

// declaredPorts returns the container's first port and its named ports.
func declaredPorts() (ports []int) {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if port, err := strconv.Atoi(value); err == nil && (name == "PORT" || hasPrefix(name, "STADION_PORT_")) {
			ports = append(ports, port)
		}
	}
	return ports
}

// game is one run: the command's process, and all that it starts.
type game struct {
	launch
	pid, code int
	// Closed when the first process has exited, and when the last has.
	exited, empty chan struct{}
	// The holders of the ready port, if a script has started them.
	belowScript atomic.Pointer[[]*process]
	// SIGTERM has killed that script after they had exited, as with `kill 0`. Set before `exited` is closed.
	hasLostCode bool
	// Nil if the game has the runner's standard input.
	input   *os.File
	writing sync.Mutex
	// The container was told to stop.
	isLast bool
	// That, or the SDK server has ordered a stop.
	wasAskedToStop bool
	log            stopLog
	// How the last game has exited by itself below a script, unless another has started since.
	ownExit atomic.Pointer[ownExit]
	// Locked while that script is paused.
	pausing sync.Mutex
	// The last known holder of the port.
	seen atomic.Pointer[seenGame]
	// The exit code of a game that was killed below its script during the stop.
	killedWith atomic.Int32
	// The error code with which the game has exited. A script may not pass it on, or be stopped before it can.
	failedWith atomic.Int32
	// The stop has gone past the command to a running game, so a normal exit does not mean that the match was complete.
	isInterrupted atomic.Bool
	// The match was over when the stop began, so the stop has interrupted nothing. Known once `asking` is done.
	hadMatchEnded atomic.Bool
	asking        sync.WaitGroup
	// The game's own exit code, if it was seen.
	gameCode atomic.Pointer[int]
	// The game was seen below a script, whose exit code may not be the game's.
	hasScript atomic.Bool
	// A script was ended, because it would have taken the stop for a crash.
	isRecoverySkipped atomic.Bool
}

func start(command []string, launch launch, console *console) (*game, error) {
	path, err := exec.LookPath(command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return nil, err
	}
	started, stdin := &game{launch: launch, exited: make(chan struct{}), empty: make(chan struct{})}, os.Stdin
	// The end of its input makes a game's console quit.
	if console != nil || launch.stopCommand != nil || (launch.port != 0 && isNullDevice(stdin)) {
		if stdin, started.input, err = os.Pipe(); err != nil {
			return nil, err
		}
		defer func() { _ = stdin.Close() }()
	}
	if console != nil {
		console.connect(started)
	}
	// With a process group of its own, a script's `kill 0` does not reach the runner. A new session would lose the terminal.
	group := &syscall.SysProcAttr{Setsid: true}
	if ownsTerminal() {
		group = &syscall.SysProcAttr{Foreground: true}
		_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, 0, flushTerminal, syscall.TCIFLUSH)
	}
	first, err := os.StartProcess(path, launch.fill(command), &os.ProcAttr{
		Env:   launch.fill(os.Environ()),
		Files: []*os.File{stdin, os.Stdout, os.Stderr},
		Sys:   group,
	})
	if err != nil {
		return nil, err
	}
	started.pid = first.Pid
	go func() {
		defer close(started.empty)
		reap(started.pid, func(code int, signal syscall.Signal) {
			started.code = code
			// A game that the same signal has killed is still a zombie here.
			games := started.belowScript.Load()
			started.hasLostCode = signal == syscall.SIGTERM && games != nil && !slices.ContainsFunc(*games, (*process).exists)
			close(started.exited)
		})
	}()
	return started, first.Release()
}

// fill replaces the placeholders of parameters. A value stays within its word, and is not searched again.
func (launch launch) fill(words []string) (filled []string) {
	for _, word := range words {
		filled = append(filled, launch.replacer.Replace(word))
	}
	return filled
}

// exitCode is that of the first process, or -1 while it runs.
func (game *game) exitCode() int {
	select {
	case <-game.exited:
		return game.code
	default:
		return -1
	}
}

// release kills what is left of the run.
func (game *game) release() error {
	defer func() { _ = game.input.Close() }()
	return killAll(game.empty)
}

// ownsTerminal is true if the standard input is the terminal of the runner's session.
func ownsTerminal() bool {
	var group int32
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, 0, syscall.TIOCGPGRP, uintptr(unsafe.Pointer(&group)))
	return errno == 0
}

func isNullDevice(file *os.File) bool {
	actual, _ := file.Stat()
	null, _ := os.Stat(os.DevNull)
	return actual != nil && null != nil && os.SameFile(actual, null)
}

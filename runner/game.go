package main

import (
	"errors"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// launch says how to start and stop one process.
type launch struct {
	number          int
	replacer        *strings.Replacer
	port            int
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
		stopSignal:      syscall.Signal(integer("stopSignal", int(syscall.SIGTERM))),
		stopCommand:     values["stopCommand"],
		normalExitCodes: values["normalExitCode"],
		grace:           time.Duration(integer("graceSeconds", graceSeconds)) * time.Second,
	}
}

type game struct {
	*os.Process
	// Nil if the game has the runner's standard input.
	input *os.File
}

func start(command []string, launch launch) (*game, error) {
	path, err := exec.LookPath(command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return nil, err
	}
	started, stdin := &game{}, os.Stdin
	// The end of its input makes a game's console quit.
	if launch.stopCommand != nil || (launch.port != 0 && isNullDevice(stdin)) {
		if stdin, started.input, err = os.Pipe(); err != nil {
			return nil, err
		}
		defer func() { _ = stdin.Close() }()
	}
	started.Process, err = os.StartProcess(path, launch.fill(command), &os.ProcAttr{
		Env:   launch.fill(os.Environ()),
		Files: []*os.File{stdin, os.Stdout, os.Stderr},
		// As for any entry point. Otherwise a script's `kill 0` would reach the runner.
		Sys: &syscall.SysProcAttr{Setsid: true},
	})
	return started, err
}

// fill replaces the placeholders of parameters. A value stays within its word, and is not searched again.
func (launch launch) fill(words []string) (filled []string) {
	for _, word := range words {
		filled = append(filled, launch.replacer.Replace(word))
	}
	return filled
}

// stop fails only if the game has just exited.
func (game *game) stop(launch launch) {
	if launch.stopCommand != nil {
		_, _ = game.input.WriteString(strings.Join(launch.stopCommand, "\n") + "\n")
	} else {
		_ = game.Signal(launch.stopSignal)
	}
}

func (game *game) release() {
	_ = game.Release()
	_ = game.input.Close()
}

func isNullDevice(file *os.File) bool {
	actual, _ := file.Stat()
	null, _ := os.Stat(os.DevNull)
	return actual != nil && null != nil && os.SameFile(actual, null)
}

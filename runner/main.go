// The runner is the entry point of a game's container. It starts, signals and reaps the game's processes, and reports to the
// SDK server, which makes every decision.
//
//	runner install FOLDER
//	runner run GRACE_SECONDS COMMAND [ARGUMENT...]
//	runner launch GRACE_SECONDS COMMAND [ARGUMENT...]
//	runner forward HOST PORT...
//
// With launch, even the first process waits for an order.
package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The exit code of a shell for a command that it cannot run.
const cannotStart = 127

// How long the SDK server has to decide after a process has exited. The container then ends.
const decisionTimeout = time.Minute

// An image's STOPSIGNAL can replace SIGTERM.
var stopSignals = []os.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM}

func main() {
	// The default lets the heap grow to 4 MB before the first collection.
	debug.SetGCPercent(10)
	runtime.GOMAXPROCS(1)
	arguments := os.Args[1:]
	var err error
	switch {
	case len(arguments) == 2 && arguments[0] == "install":
		err = install(arguments[1])
	case len(arguments) > 2 && (arguments[0] == "run" || arguments[0] == "launch"):
		err = run(arguments[1], arguments[2:], arguments[0] == "launch")
	case len(arguments) > 2 && arguments[0] == "forward":
		err = forward(arguments[1], arguments[2:])
	default:
		err = errors.New("usage: runner install FOLDER | run|launch GRACE_SECONDS COMMAND [ARGUMENT...] | forward HOST [PORT...]")
	}
	if err != nil {
		say("%v", err)
		os.Exit(cannotStart)
	}
}

func say(format string, values ...any) {
	fmt.Fprintf(os.Stderr, "stadion-runner: "+format+"\n", values...)
}

// install copies the runner into the folder, for any user to run. An init container can run more than once.
func install(folder string) error {
	program, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return err
	}
	partial := filepath.Join(folder, "runner.partial")
	return errors.Join(
		os.WriteFile(partial, program, 0o755),
		os.Chmod(partial, 0o755),
		os.Rename(partial, filepath.Join(folder, "runner")),
	)
}

// run returns only if the game cannot be started. Otherwise it exits with the code of the game's last process.
func run(graceSeconds string, command []string, awaitsOrder bool) error {
	grace, err := strconv.Atoi(graceSeconds)
	if err != nil {
		return fmt.Errorf("GRACE_SECONDS must be an integer: %q", graceSeconds)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := adoptOrphans(); err != nil {
		return err
	}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)
	terminating, _ := signal.NotifyContext(context.Background(), stopSignals...)
	temporary := filepath.Join(filepath.Dir(self), "tmp")
	if err := errors.Join(emptyFolder(temporary), os.Setenv("TMPDIR", temporary)); err != nil {
		return err
	}
	order, number, code := "start", 0, 0
	if awaitsOrder {
		order = "hold"
	}
	for isFirst := true; ; isFirst = false {
		for order == "hold" {
			order = report(terminating, "", "hold", "start", "exit")
		}
		// A signal that came between two runs was not meant for the next one.
		for len(signals) > 0 {
			<-signals
		}
		if !strings.HasPrefix(order, "start") || terminating.Err() != nil {
			os.Exit(code)
		}
		launch := parseLaunch(order, number+1, grace)
		number = launch.number
		if !isFirst {
			say("run %d", number)
		}
		game, err := start(command, launch)
		if err != nil {
			return err
		}
		// Go would otherwise keep over 1 MB of free heap.
		debug.FreeOSMemory()
		code = supervise(game, launch, signals)
		if slices.Contains(launch.normalExitCodes, strconv.Itoa(code)) {
			code = 0
		}
		if err := errors.Join(killChildren(), emptyFolder(temporary)); err != nil {
			say("cannot clean up after run %d: %v", number, err)
			os.Exit(code)
		}
		deciding, cancel := context.WithTimeout(terminating, decisionTimeout)
		order = report(deciding, fmt.Sprintf("run=%d&exitCode=%d", number, code), "hold", "start", "exit")
		cancel()
		if order == "hold" {
			code = 0
		}
	}
}

// supervise passes signals and the order to stop on to the game, and returns its exit code.
func supervise(game *game, launch launch, signals <-chan os.Signal) int {
	defer game.release()
	running, cancel := context.WithCancel(context.Background())
	defer cancel()
	exited := make(chan int, 1)
	stop := make(chan struct{}, 1)
	go func() { exited <- reapUntil(game.Pid) }()
	go awaitStop(running, launch.number, stop)
	starting, stopStarting := context.WithCancel(running)
	defer stopStarting()
	if launch.port != 0 {
		go reportSockets(starting, launch.number, launch.port)
	}
	// Many games take a second SIGTERM as an order to quit without saving.
	terminate := sync.OnceFunc(func() {
		// A game may finish loading before it stops. It must not be offered to players.
		stopStarting()
		game.stop(launch)
	})
	var graceOver <-chan time.Time
	for {
		select {
		case code := <-exited:
			return code
		case received := <-signals:
			if slices.Contains(stopSignals, received) {
				announceTermination(launch.number)
			}
			if received == syscall.SIGTERM {
				terminate()
			} else {
				_ = game.Signal(received)
			}
		case <-stop:
			terminate()
			graceOver = time.After(launch.grace)
		case <-graceOver:
			_ = game.Kill()
		}
	}
}

// emptyFolder replaces the folder with an empty one that any user can write to, like /tmp.
func emptyFolder(folder string) error {
	if os.RemoveAll(folder) != nil {
		// The game has made a folder read-only. WalkDir visits a folder before it reads it, and follows no link.
		_ = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				_ = os.Chmod(path, 0o700)
			}
			return nil
		})
		if err := os.RemoveAll(folder); err != nil {
			return err
		}
	}
	return errors.Join(os.Mkdir(folder, 0o700), os.Chmod(folder, 0o777|fs.ModeSticky))
}

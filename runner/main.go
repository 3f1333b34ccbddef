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
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// The exit code of a shell for a command that it cannot run.
const cannotStart = 127

// How long the SDK server has to decide after a process has exited. The container then ends.
const decisionTimeout = time.Minute

// An image's STOPSIGNAL can replace SIGTERM.
var stopSignals = []os.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM}

// The signals that the runner catches, and that can stop a game.
var passedSignals = []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2}

// The prefix of a variable that gives another its default value.
const defaultPrefix = "STADION_DEFAULT_"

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
		err = forward(arguments[1:])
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

// endOutput completes the run's part of the log, once its processes have exited.
func (game *game) endOutput(code int) {
	isClean := code == 0 || code == exitCodeLost || slices.Contains(passedSignals, syscall.Signal(code-128))
	mayRestart := isClean && !game.isLast && postOnce(fmt.Sprintf("run=%d&mayRestart", game.number)) != "exit"
	showsSteps := len(game.log.lines) > 0 && (game.stopTarget != "" || game.log.hasSkippedSteps || code == codeOf(syscall.SIGKILL))
	// The container runtime stamps a line when it ends, so an unfinished one would land in the next match's log.
	if mayRestart {
		_, _ = os.Stdout.WriteString("\n")
	}
	if mayRestart || showsSteps {
		_, _ = os.Stderr.WriteString("\n")
	}
	if showsSteps {
		for _, line := range game.log.lines {
			say("%s", line)
		}
	}
}

// forward replaces this process with the forwarder, which lies beside the runner in its image.
func forward(arguments []string) error {
	runner, err := os.Executable()
	if err != nil {
		return err
	}
	program := filepath.Join(filepath.Dir(runner), "forwarder")
	return fmt.Errorf("cannot run %s: %w", program, syscall.Exec(program, append([]string{program}, arguments...), os.Environ()))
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
	for _, each := range passedSignals {
		signal.Notify(signals, each)
	}
	// During a run, the meaning of SIGQUIT depends on the game.
	interrupted, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	terminating, forgetQuit := signal.NotifyContext(interrupted, syscall.SIGQUIT)
	temporary := filepath.Join(filepath.Dir(self), "tmp")
	// A mount point at the start is a volume of the Pod. It rules out only a second run.
	if err := emptyFolder(temporary); err != nil && !errors.Is(err, errMountPoint) {
		return err
	}
	applyDefaults(command, append(os.Environ(), defaultPrefix+"TMPDIR="+temporary))
	console := openConsole()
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
		if isFirst && order == "exit" {
			say("exiting, because the SDK server starts no game here")
		}
		if !strings.HasPrefix(order, "start") || terminating.Err() != nil {
			os.Exit(code)
		}
		launch := parseLaunch(order, number+1, grace)
		number = launch.number
		if !isFirst {
			say("run %d", number)
		}
		game, err := start(command, launch, console)
		if err != nil {
			return err
		}
		// Go would otherwise keep over 1 MB of free heap.
		debug.FreeOSMemory()
		code = game.supervise(signals)
		forgetQuit()
		terminating, forgetQuit = signal.NotifyContext(interrupted, syscall.SIGQUIT)
		if err := errors.Join(game.release(), emptyFolder(temporary)); err != nil {
			say("cannot clean up after run %d: %v", number, err)
			os.Exit(code)
		}
		deciding, cancel := context.WithTimeout(terminating, decisionTimeout)
		code = game.reportUnseenCode(deciding, game.revealCrash(deciding, code))
		game.endOutput(code)
		if game.isLast {
			os.Exit(code)
		}
		order = report(deciding, fmt.Sprintf("run=%d&exitCode=%d", number, code), "hold", "start", "exit")
		if errors.Is(deciding.Err(), context.DeadlineExceeded) {
			say("exiting, because the SDK server has given no order for %v", decisionTimeout)
		}
		cancel()
		if order == "hold" {
			code = 0
		}
	}
}

// applyDefaults sets the variables that the container lacks, and expands the references that the kubelet has left.
// In the Pod itself, they would override the values of envFrom and of the image.
func applyDefaults(command, environment []string) {
	for _, entry := range environment {
		entry, isDefault := strings.CutPrefix(entry, defaultPrefix)
		name, value, _ := strings.Cut(entry, "=")
		if _, isSet := os.LookupEnv(name); isSet || !isDefault {
			continue
		}
		expand := strings.NewReplacer("$("+name+")", value).Replace
		for at, word := range command {
			command[at] = expand(word)
		}
		for _, other := range append(os.Environ(), entry) {
			name, value, _ := strings.Cut(other, "=")
			_ = os.Setenv(name, expand(value))
		}
	}
}

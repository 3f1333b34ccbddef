package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// recordedProcess is an entry of testdata/plans.json. src/supervision/decide-guessed-stop.test.ts explains the fields.
type recordedProcess struct {
	Command, Script                         string
	Parent, Group, TerminalOwner            int
	Catches, Ignores, InputPipes, Variables []string
	Files                                   map[string]string
	Listens, Awaits, HasExited, StartsLate  bool
}

var signalNumbers = map[string]syscall.Signal{
	"SIGHUP": syscall.SIGHUP, "SIGINT": syscall.SIGINT, "SIGQUIT": syscall.SIGQUIT, "SIGTERM": syscall.SIGTERM, "SIGVTALRM": syscall.SIGVTALRM,
}

func maskOf(names []string) (mask int) {
	for _, name := range names {
		mask |= 1 << (signalNumbers[name] - 1)
	}
	return mask
}

// restore writes the process's files to procFolder. A link to a pipe leads to a FIFO only if the process reads it.
func (recorded recordedProcess) restore(t *testing.T, pid int) *process {
	words := strings.Split(recorded.Command, " ")
	p := &process{
		pid: pid, startTime: pid, parent: recorded.Parent, group: cmp.Or(recorded.Group, 1), terminalOwner: recorded.TerminalOwner,
		name: words[0], args: words[1:], script: recorded.Script, caught: maskOf(recorded.Catches), ignored: maskOf(recorded.Ignores),
	}
	if recorded.Awaits {
		p.awaited = -1
	}
	asPath := strings.NewReplacer("pipe:", "pipe:/").Replace
	p.input, p.output = asPath(recorded.Files["0"]), asPath(recorded.Files["1"])
	err := errors.Join(
		os.MkdirAll(p.file("fd/pipe:"), 0o700),
		os.WriteFile(p.file("environ"), []byte(strings.Join(recorded.Variables, "\x00")), 0o600),
	)
	for descriptor, link := range recorded.Files {
		err = errors.Join(err, os.Symlink(asPath(link), p.file("fd/"+descriptor)))
	}
	for _, link := range recorded.InputPipes {
		err = errors.Join(err, syscall.Mkfifo(p.file("fd/"+asPath(link)), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// facts collects the parts of a line.
type facts []string

func (line *facts) add(holds bool, format string, values ...any) {
	if holds {
		*line = append(*line, fmt.Sprintf(format, values...))
	}
}

func (line *facts) addEach(label string, processes ...*process) {
	for _, each := range slices.SortedFunc(slices.Values(processes), func(a, b *process) int { return a.pid - b.pid }) {
		line.add(true, "%s %d", label, each.pid)
	}
}

func describeStep(step step) string {
	var line facts
	line.addEach([]string{"Entrust", "Finish", "FinishIfSaved", "Spare", "End"}[step.action], step.launcher)
	if step.action == entrust {
		line.add(true, "hasAsked %s", []string{"No", "IfSurvived", "Maybe", "Probably"}[step.doubt])
		line.addEach("probes", step.probed...)
		line.addEach("logger", step.loggers...)
		line.add(step.waitsOnlyForGame, "waitsOnlyForGame")
		line.add(step.isHeldUp, "isHeldUp")
		line.add(step.isTrusted, "isTrusted")
		line.add(step.endsInit, "endsInit")
	}
	return strings.Join(line, ", ")
}

func describePlan(round plan, seen *seenGame) (lines facts) {
	if seen != nil {
		if lines.addEach("leave", round.lateScripts(seen)...); len(lines) > 0 {
			return lines
		}
	}
	for _, game := range round.games {
		planned := round.delivery(game)
		var line facts
		line.add(true, "game %d by %s", game.pid, []string{"None", "Handler", "Port"}[round.evidence])
		if planned.parent != nil {
			line.addEach("pauses", planned.parent)
		}
		line.add(planned.sparesLaunchers, "sparesLaunchers")
		line.add(!isBelowScript([]*process{game}, round.all, round.first), "noScript")
		lines = append(lines, strings.Join(line, ", "))
		for _, step := range planned.steps {
			lines = append(lines, describeStep(step))
		}
	}
	return lines
}

func readCases[Case any](t *testing.T, file string) (cases []Case) {
	text, err := os.ReadFile("testdata/" + file)
	if err := errors.Join(err, json.Unmarshal(text, &cases)); err != nil || len(cases) == 0 {
		t.Fatalf("cannot read the cases: %v", err)
	}
	return cases
}

func TestPlans(t *testing.T) {
	cases := readCases[struct {
		Name, Signal string
		Processes    []recordedProcess
		Plan         []string
	}](t, "plans.json")
	defer func(folder string) { procFolder = folder }(procFolder)
	for _, each := range cases {
		t.Run(each.Name, func(t *testing.T) {
			procFolder = t.TempDir()
			var earlier, exited, all, listeners []*process
			for at, recorded := range each.Processes {
				p := recorded.restore(t, at+1)
				if !recorded.StartsLate {
					earlier = append(earlier, p)
				}
				if recorded.HasExited {
					exited = append(exited, p)
				} else if all = append(all, p); recorded.Listens {
					listeners = append(listeners, p)
				}
			}
			var seen *seenGame
			if len(exited) > 0 {
				seen = new(describeGames(exited, earlier))
			}
			round := planRound(all, listeners, 1, signalNumbers[cmp.Or(each.Signal, "SIGTERM")], true, seen)
			if got := describePlan(round, seen); !slices.Equal(got, each.Plan) {
				t.Errorf("got %q, want %q", got, each.Plan)
			}
		})
	}
}

package main

import (
	"cmp"
	"strings"
	"testing"
)

// src/supervision/decide-script.test.ts expects the same.
func TestScripts(t *testing.T) {
	for _, each := range readCases[struct{ Script, Game, Facts string }](t, "scripts.json") {
		words := strings.Split(cmp.Or(each.Game, "game"), " ")
		shell, programs := &process{name: "sh", script: each.Script}, []*process{{name: words[0], args: words[1:]}}
		if hasPrefix(each.Script, "-") {
			shell.args = strings.Split(each.Script, "\n")
		}
		var got facts
		got.add(true, "loops %s", []string{"Nothing", "Wait", "Restart"}[shell.loopsAfterGame(programs)])
		got.add(shell.hasStepsAfter(atGame, programs), "steps")
		got.add(shell.hasStepsAfter(atPause, programs), "steps after a pause")
		got.add(shell.recoversFrom(143, programs), "recovery")
		if text := strings.Join(got, ", "); text != each.Facts {
			t.Errorf("%q: got %q, want %q", each.Script, text, each.Facts)
		}
	}
}

// A panic would end the container, and its game with it.
func TestUnfinishedScripts(t *testing.T) {
	for _, each := range readCases[struct{ Script string }](t, "scripts.json") {
		for end := range len(each.Script) {
			for _, text := range []string{each.Script[:end], each.Script[end:]} {
				shell, programs := &process{name: "sh", script: text}, []*process{{name: "game"}}
				shell.loopsAfterGame(programs)
				shell.hasStepsAfter(atPause, programs)
				if shell.recoversFrom(143, programs) && !strings.Contains(text, "game") {
					t.Errorf("%q has a recovery without a game", text)
				}
			}
		}
	}
}

// This file keeps a saving game from dying of SIGPIPE when a signal has ended its logger or its launcher.
// src/runtime/games/hold-output.ts has the same rules.

package main

import (
	"io"
	"os"
	"syscall"
)

// holdOutput opens the pipes that the game writes to, and copies them to the log once their readers have exited.
func (r *round) holdOutput(game *process) {
	links, own := game.openFiles(), (&process{pid: os.Getpid()}).openFiles()
	for _, descriptor := range []string{"1", "2"} {
		link := links[descriptor]
		if !hasPrefix(link, "pipe:") || link == own["1"] || link == own["2"] || (descriptor == "2" && link == links["1"]) {
			continue
		}
		readers := filter(r.all, func(each *process) bool { return each.reads(link) })
		var pipe *os.File
		open := func() (err error) {
			pipe, err = os.OpenFile(game.file("fd/"+descriptor), os.O_RDONLY|syscall.O_NONBLOCK, 0)
			return err
		}
		if len(readers) == 0 || game.withAccess(open) != nil {
			continue
		}
		go func() {
			defer func() { _ = pipe.Close() }()
			if r.outlast(readers, forever); areGone(readers) {
				_, _ = io.Copy(os.Stdout, pipe)
			}
		}()
	}
}

// reads is true if the process has the pipe, and not as its output.
func (p *process) reads(link string) bool {
	own := p.openFiles()
	return hasPrefix(link, "pipe:") && own["1"] != link && own["2"] != link && p.holdsAny(link)
}

// This file keeps a saving game from dying of SIGPIPE when a signal has ended its logger or its launcher.
// src/supervision/hold-output.ts has the same rules.

package main

import (
	"io"
	"os"
	"syscall"
)

// holdOutput opens the pipes that the game writes to, and copies them to the log once their readers have exited.
func (s *stopper) holdOutput(game *process) {
	links, own := game.openFiles(), (&process{pid: os.Getpid()}).openFiles()
	for _, descriptor := range []string{"1", "2"} {
		link := links[descriptor]
		if !hasPrefix(link, "pipe:") || link == own["1"] || link == own["2"] || (descriptor == "2" && link == links["1"]) {
			continue
		}
		readers := filter(s.all, func(each *process) bool { return each.reads(link) })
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
			if s.outlast(readers, forever); areGone(readers) {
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

// inputPipes returns the pipes, named or not, that the process has open for reading.
func (p *process) inputPipes() (links []string) {
	for descriptor, link := range p.openFiles() {
		_ = p.withAccess(func() error {
			target, err := os.Stat(p.file("fd/" + descriptor))
			// The link's own permissions show how it was opened.
			if own, _ := os.Lstat(p.file("fd/" + descriptor)); err == nil && own != nil && target.Mode()&os.ModeNamedPipe != 0 && own.Mode()&0o400 != 0 {
				links = append(links, link)
			}
			return err
		})
	}
	return links
}

func (p *process) writesTo(link string) bool {
	own := p.openFiles()
	return own["1"] == link || own["2"] == link
}

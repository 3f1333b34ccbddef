package main

import (
	"bufio"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"
)

// After a line that no run has taken, the input counts as a backlog until it pauses for this long.
const backlogPause = 100 * time.Millisecond

// console passes the container's standard input on. Each run has its own pipe, so unread input never reaches the next.
type console struct {
	game  atomic.Pointer[game]
	ended chan struct{}
}

// openConsole returns nil if the container has no input, or has a terminal.
func openConsole() *console {
	if isNullDevice(os.Stdin) || ownsTerminal() {
		return nil
	}
	opened := &console{ended: make(chan struct{})}
	go opened.copyLines(os.Stdin)
	return opened
}

// connect gives the input to a game. One with a stop command must not see its end.
func (c *console) connect(game *game) {
	c.game.Store(game)
	if game.stopCommand != nil {
		return
	}
	go func() {
		select {
		case <-c.ended:
			_ = game.input.Close()
		case <-game.empty:
		}
	}()
}

// copyLines waits while the game does not read, which holds up the sender.
func (c *console) copyLines(input io.Reader) {
	defer close(c.ended)
	lines := bufio.NewReader(input)
	var droppedAt time.Time
	for {
		if _, err := lines.Peek(1); err != nil {
			return
		}
		// A line belongs to the run in which it began.
		game, isBacklog := c.game.Load(), time.Since(droppedAt) < backlogPause
		line, err := lines.ReadSlice('\n')
		if isBacklog || game == nil || game.write(string(line)) != nil {
			if !isBacklog {
				say("dropping input, because its game is not running")
			}
			droppedAt = time.Now()
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return
		}
	}
}

// write fails if the game has the runner's standard input. Unlike the file's own lock, the mutex lets no writer starve.
func (game *game) write(text string) error {
	game.writing.Lock()
	defer game.writing.Unlock()
	_, err := game.input.WriteString(text)
	return err
}

// pressEnter does not wait, because the console may have filled the pipe.
func (game *game) pressEnter() { go func() { _ = game.write("\n") }() }

package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
)

const wideText = "aé世🎮"

// splits returns readers of the text: byte by byte, and in two pieces at every offset.
func splits(text string) []io.Reader {
	readers := []io.Reader{iotest.OneByteReader(strings.NewReader(text))}
	for at := range len(text) {
		readers = append(readers, io.MultiReader(strings.NewReader(text[:at]), strings.NewReader(text[at:])))
	}
	return readers
}

func TestChunkingChangesNoResponse(t *testing.T) {
	body := "start MAP=" + wideText + "\n"
	for _, rest := range []string{
		fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body),
		fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\nc\r\n%s\r\n%x\r\n%s\r\n0\r\n\r\n", body[:12], len(body)-12, body[12:]),
		"\r\n" + body,
	} {
		for at, reader := range splits("HTTP/1.1 200 OK\r\n" + rest) {
			if status, got, err := readResponse(bufio.NewReaderSize(reader, 16)); status != 200 || got != body || err != nil {
				t.Errorf("%q, split %d: got %d, %q and %v", rest, at, status, got, err)
			}
		}
	}
}

func TestChunkingChangesNoInput(t *testing.T) {
	text := "say " + wideText + "\r\n\nstop"
	for at, reader := range splits(text) {
		received, input, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		opened := &console{ended: make(chan struct{})}
		opened.game.Store(&game{input: input})
		opened.copyLines(reader)
		_ = input.Close()
		if got, _ := io.ReadAll(received); string(got) != text {
			t.Errorf("split %d: got %q", at, got)
		}
		_ = received.Close()
	}
}

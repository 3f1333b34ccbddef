package main

import (
	"bufio"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// splits returns readers of the text: byte by byte, and in two pieces at every offset.
func splits(text string) []io.Reader {
	readers := []io.Reader{iotest.OneByteReader(strings.NewReader(text))}
	for at := range len(text) {
		readers = append(readers, io.MultiReader(strings.NewReader(text[:at]), strings.NewReader(text[at:])))
	}
	return readers
}

func TestChunkingChangesNoMessage(t *testing.T) {
	watch := func(read func(*buffer, *bufio.Reader) error) func(io.Reader) []string {
		return func(source io.Reader) (messages []string) {
			message := buffer{budget: &budget{}}
			for reader := bufio.NewReaderSize(source, 16); read(&message, reader) == nil; message.release() {
				messages = append(messages, string(message.bytes))
			}
			return messages
		}
	}
	pings := func(httpVersion int, contentType string) func(io.Reader) []string {
		return func(source io.Reader) (messages []string) {
			request := &http.Request{ProtoMajor: httpVersion, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(source)}
			_ = (&call{r: request}).readPings(func(ping []byte) { messages = append(messages, string(ping)) })
			return messages
		}
	}
	frames := []string{"\x00\x00\x00\x00\x14aé世🎮aé世🎮", "\x00\x00\x00\x00\x00", "\x00\x00\x00\x00\x01\n"}
	for name, each := range map[string]struct {
		messages []string
		read     func(io.Reader) []string
	}{
		"watch frames": {frames, watch((*buffer).readFrame)},
		"watch lines":  {[]string{"{\"a\":\"aé世🎮aé世🎮\"}\n", "{}\r\n"}, watch((*buffer).readLine)},
		"gRPC pings":   {frames, pings(2, "application/grpc")},
		"JSON pings":   {[]string{`{"a":"}é世🎮"}`, "{}"}, pings(1, "application/json")},
	} {
		for at, reader := range splits(strings.Join(each.messages, "")) {
			if got := each.read(reader); !slices.Equal(got, each.messages) {
				t.Errorf("%s, split %d: got %q", name, at, got)
			}
		}
	}
}

func TestChunkingChangesNoConnection(t *testing.T) {
	// The preface, a HEADERS frame and a DATA frame.
	const http2 = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + "\x00\x00\x02\x01\x00\x00\x00\x00\x01é" + "\x00\x00\x07\x00\x00\x00\x00\x00\x01\nhost:a"
	for text, expected := range map[string]string{
		"POST / HTTP/1.1\r\nHost:a/b\r\n\r\n世": "POST / HTTP/1.1\r\nHost:---\r\n\r\n世",
		http2:                                  http2,
	} {
		for at, reader := range splits(text) {
			ordered := newOrderedReader(reader)
			if got, _ := io.ReadAll(&link{reader: ordered}); string(got) != expected || (len(ordered.starting) == 1) != (text == http2) {
				t.Errorf("split %d: got %q and %d requests", at, got, len(ordered.starting))
			}
		}
	}
}

package main

import (
	"bufio"
	"io"
	"time"
)

// From RFC 9113.
const (
	prefaceStart    = "PRI "
	prefaceSize     = 24
	frameHeaderSize = 9
	headersFrame    = 1
)

// A stream that the HTTP/2 server refuses gets no handler.
const handlerTimeout = 50 * time.Millisecond

// An orderedReader withholds each HTTP/2 request until the last one has joined the queue. Go starts their handlers in no fixed
// order, and does not tell them their stream's number.
type orderedReader struct {
	source              *bufio.Reader
	hasStarted, isHTTP2 bool
	// The unread bytes of the current frame.
	left int
	// Holds a value while a request has been read, and its handler has not begun.
	starting chan struct{}
}

func newOrderedReader(game io.Reader) *orderedReader {
	return &orderedReader{source: bufio.NewReaderSize(game, 512), starting: make(chan struct{}, 1)}
}

func (o *orderedReader) Read(into []byte) (int, error) {
	if !o.hasStarted {
		start, _ := o.source.Peek(len(prefaceStart))
		o.hasStarted, o.isHTTP2, o.left = true, string(start) == prefaceStart, prefaceSize
	}
	if !o.isHTTP2 {
		return o.source.Read(into)
	}
	if o.left == 0 {
		header, err := o.source.Peek(frameHeaderSize)
		if err != nil {
			return 0, err
		}
		o.left = frameHeaderSize + int(header[0])<<16 + int(header[1])<<8 + int(header[2])
		if header[3] == headersFrame {
			select {
			case o.starting <- struct{}{}:
			case <-time.After(handlerTimeout):
			}
		}
	}
	count, err := o.source.Read(into[:min(len(into), o.left)])
	o.left -= count
	return count, err
}

func (o *orderedReader) allowNext() {
	select {
	case <-o.starting:
	default:
	}
}

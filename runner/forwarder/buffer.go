package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"runtime/debug"
	"sync/atomic"
)

const (
	// For all larger messages together. It holds two of the largest GameServers.
	maxBufferedBytes = 3 << 20
	// A message of this size always has room, so that a watch that the game does not read blocks no usual call.
	smallMessage = 4 << 10
)

// A budget counts the bytes of the large buffers: those in use, and those allocated since the last collection.
type budget struct{ used, allocated atomic.Int64 }

// A buffer holds one message.
type buffer struct {
	budget  *budget
	bytes   []byte
	charged int64
}

// reserve makes room for a message of this size.
func (b *buffer) reserve(size int64) error {
	if size <= int64(cap(b.bytes)) {
		return nil
	}
	if size > smallMessage {
		if b.budget.used.Add(size-b.charged) > maxBufferedBytes {
			b.budget.used.Add(b.charged - size)
			return errTooLarge
		}
		b.charged = size
		// The background collector falls behind a series of large messages.
		if b.budget.allocated.Add(size) > maxBufferedBytes/2 {
			b.budget.allocated.Store(0)
			debug.FreeOSMemory()
		}
	}
	b.bytes = append(make([]byte, 0, size), b.bytes...)
	return nil
}

func (b *buffer) Write(part []byte) (int, error) {
	if size := len(b.bytes) + len(part); size > cap(b.bytes) {
		if size > smallMessage {
			size += size / 4
		}
		if err := b.reserve(int64(size)); err != nil {
			return 0, err
		}
	}
	b.bytes = append(b.bytes, part...)
	return len(part), nil
}

func (b *buffer) release() {
	b.budget.used.Add(-b.charged)
	b.bytes, b.charged = nil, 0
}

// readFrame reads one gRPC message with its prefix.
func (b *buffer) readFrame(reader *bufio.Reader) error {
	size, err := frameSize(reader)
	if err == nil {
		err = b.reserve(size)
	}
	if err == nil {
		b.bytes = b.bytes[:size]
		_, err = io.ReadFull(reader, b.bytes)
	}
	return err
}

func frameSize(reader *bufio.Reader) (int64, error) {
	prefix, err := reader.Peek(5)
	if err != nil {
		return 0, err
	}
	return 5 + int64(binary.BigEndian.Uint32(prefix[1:])), nil
}

func (b *buffer) readLine(reader *bufio.Reader) error {
	for {
		part, err := reader.ReadSlice('\n')
		if _, err := b.Write(part); err != nil {
			return err
		}
		if err != bufio.ErrBufferFull {
			return err
		}
	}
}

// pipe is io.Copy with a small buffer. It hides the methods that would bring a buffer of their own.
func pipe(to io.Writer, from io.Reader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, smallMessage))
	return err
}

package main

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// An arrivalReader has the kernel say when the data that it has read arrived. At its CPU limit, the forwarder is paused for a tenth of a second
// or more, and then finds several requests, which Go handles in no fixed order.
type arrivalReader struct {
	raw     syscall.RawConn
	arrived atomic.Pointer[time.Time]
}

func (a *arrivalReader) Read(into []byte) (count int, err error) {
	var control [32]byte
	var controlSize int
	waitErr := a.raw.Read(func(fd uintptr) bool {
		for err = syscall.EINTR; err == syscall.EINTR; {
			count, controlSize, _, _, err = syscall.Recvmsg(int(fd), into, control[:], 0)
		}
		return err != syscall.EAGAIN
	})
	switch {
	case waitErr != nil:
		return 0, waitErr
	case err != nil:
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: err}
	case count == 0:
		return 0, io.EOF
	}
	arrived := time.Now()
	// A header and a timespec, on 64-bit Linux.
	if controlSize == len(control) {
		seconds, nanoseconds := binary.NativeEndian.Uint64(control[16:]), binary.NativeEndian.Uint64(control[24:])
		// Add keeps the monotonic clock's reading.
		arrived = arrived.Add(time.Unix(int64(seconds), int64(nanoseconds)).Sub(arrived))
	}
	a.arrived.Store(&arrived)
	return count, nil
}

func (a *arrivalReader) last() time.Time { return *a.arrived.Load() }

// hasData is true once the game has sent anything, even if it has not been read yet.
func (a *arrivalReader) hasData() bool {
	waiting := 0
	_ = a.raw.Control(func(fd uintptr) {
		waiting, _, _ = syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	return waiting > 0 || a.arrived.Load() != nil
}

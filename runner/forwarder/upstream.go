package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"time"
)

// The protocol with the node SDK server, which src/sdkserver/node/forwarder-protocol.ts describes.
const (
	runPath       = "/stadion/run"
	runnerPath    = "/stadion/runner"
	healthPath    = "/health"
	runHeader     = "Stadion-Run"
	pingedHeader  = "Stadion-Pinged"
	heldHeader    = "Stadion-Held-Ms"
	refusedCaller = "none"
	stoppingText  = "the SDK server is stopping"
)

// TCP_USER_TIMEOUT in Linux.
const tcpUserTimeout = 18

// A server's Pod can vanish without closing its connections, and an attempt to connect can get no reply at all.
var dialer = net.Dialer{
	Timeout:         2 * time.Second,
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second},
	Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, 10_000) })
	},
}

// Tests replace it, because their clock cannot advance while a real socket is open.
var dialContext = dialer.DialContext

// A transport asks for a second connection if its first has closed, or if HTTP/2 has shown that a call was not processed.
var errSecondDial = errors.New("the connection takes no more calls")

// An upstream is one connection to the SDK server, which serves it for one run only.
type upstream struct {
	net.Conn
	address string
	// It can use only this connection, so it never repeats a call by itself.
	transport *http.Transport
	// Empty if the server names no run.
	run        string
	calls      atomic.Int32
	isRetired  atomic.Bool
	closed     context.Context
	markClosed func()
}

func dial(ctx context.Context, address string, isGRPC bool) (*upstream, error) {
	connection, err := dialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	u := &upstream{Conn: connection, address: address}
	u.closed, u.markClosed = context.WithCancel(context.Background())
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(isGRPC)
	protocols.SetHTTP1(!isGRPC)
	var isTaken atomic.Bool
	u.transport = &http.Transport{
		Protocols:              &protocols,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeaderBytes,
		ReadBufferSize:         1 << 10,
		WriteBufferSize:        1 << 10,
		HTTP2:                  &http.HTTP2Config{MaxReadFrameSize: 16 << 10, MaxReceiveBufferPerStream: 16 << 10},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			if isTaken.Swap(true) {
				return nil, errSecondDial
			}
			return u, nil
		},
	}
	return u, nil
}

// askForRun must come before any call. It closes the connection if it fails.
func (u *upstream) askForRun(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+u.address+runPath, nil)
	if err != nil {
		return errors.Join(err, u.Close())
	}
	response, err := u.transport.RoundTrip(request)
	if err == nil {
		u.run = response.Header.Get(runHeader)
		_, err = readStart(response)
		_ = response.Body.Close()
	}
	if err != nil {
		_ = u.Close()
	}
	return err
}

func (u *upstream) isUsable() bool { return u != nil && !u.isRetired.Load() }

// retire closes the connection once its calls have ended.
func (u *upstream) retire() {
	u.isRetired.Store(true)
	if u.calls.Load() == 0 {
		_ = u.Close()
	}
}

func (u *upstream) endCall() {
	if u.calls.Add(-1) == 0 && u.isRetired.Load() {
		_ = u.Close()
	}
}

func (u *upstream) Close() error {
	u.isRetired.Store(true)
	u.markClosed()
	return u.Conn.Close()
}

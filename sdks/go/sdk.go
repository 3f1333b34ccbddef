// Package sdk is the game server SDK for Stadion and Agones.
package sdk

import (
	"cmp"
	"context"
	"math"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"stadion.dev/sdk/pkg/sdk"
)

// SDK is a game server's client for its SDK server. It is safe for concurrent use.
type SDK struct {
	transport    *transport
	cancel       context.CancelFunc
	pinging      atomic.Bool
	shuttingDown atomic.Bool
}

// Options configures an SDK. A zero field selects the default.
type Options struct {
	// Host defaults to AGONES_SDK_GRPC_HOST, or 127.0.0.1.
	Host string
	// Port is the SDK server's HTTP port. It defaults to AGONES_SDK_HTTP_PORT, or 9358.
	Port uint16
	// ConnectTimeout limits the wait for the SDK server. It defaults to 30 seconds.
	ConnectTimeout time.Duration
	// RequestTimeout is the deadline of each call, including retries. It defaults to 15 seconds.
	RequestTimeout time.Duration
}

func (o Options) address() (string, error) {
	if o.Port == 0 {
		value := cmp.Or(os.Getenv("AGONES_SDK_HTTP_PORT"), "9358")
		port, err := strconv.ParseUint(value, 10, 16)
		if err != nil || port == 0 {
			return "", errorf(CodeInvalidArgument, "AGONES_SDK_HTTP_PORT must be an integer from 1 to 65535, got %q", value)
		}
		o.Port = uint16(port)
	}
	host := cmp.Or(o.Host, os.Getenv("AGONES_SDK_GRPC_HOST"), "127.0.0.1")
	return net.JoinHostPort(host, strconv.Itoa(int(o.Port))), nil
}

// NewSDK waits up to 30 seconds for the SDK server to respond.
func NewSDK() (*SDK, error) {
	return NewSDKWithOptions(Options{})
}

// NewSDKWithOptions is like NewSDK, with another address or other timeouts.
func NewSDKWithOptions(options Options) (*SDK, error) {
	address, err := options.address()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := newTransport(ctx, address, cmp.Or(options.RequestTimeout, 15*time.Second))
	timeout := cmp.Or(options.ConnectTimeout, 30*time.Second)
	if err := t.call(timeout, http.MethodGet, "/gameserver?probe=true", nil, &struct{}{}); err != nil {
		cancel()
		return nil, err
	}
	return &SDK{transport: t, cancel: cancel}, nil
}

// Close ends all watches and cancels pending calls.
func (s *SDK) Close() { s.cancel() }

// Alpha returns the player tracking API.
func (s *SDK) Alpha() *Alpha { return &Alpha{s.transport} }

// Beta is where Agones 1.62 and earlier have the methods for counters and lists.
type Beta = SDK

// Beta returns the SDK itself.
func (s *SDK) Beta() *Beta { return s }

// Ready makes the game server available for allocation.
func (s *SDK) Ready() error {
	return s.transport.send(http.MethodPost, "/ready", fields{})
}

// Allocate marks the game server as Allocated.
func (s *SDK) Allocate() error {
	return s.transport.send(http.MethodPost, "/allocate", fields{})
}

// Reserve keeps the game server Reserved for d, rounded up to seconds, after which it is Ready.
// Zero means no limit.
func (s *SDK) Reserve(d time.Duration) error {
	return s.transport.send(http.MethodPost, "/reserve", intField("seconds", int64(math.Ceil(d.Seconds()))))
}

// Shutdown asks for the game server to be deleted.
func (s *SDK) Shutdown() error {
	s.shuttingDown.Store(true)
	return s.transport.send(http.MethodPost, "/shutdown", fields{})
}

// Health sends a ping in the background, unless one is still in flight.
// A failed ping goes to Logger. Health returns an error only after Close.
func (s *SDK) Health() error {
	if s.transport.ctx.Err() != nil {
		return errClosed
	}
	if s.pinging.CompareAndSwap(false, true) {
		go func() {
			defer s.pinging.Store(false)
			if err := s.transport.send(http.MethodPost, "/health", fields{}); err != nil {
				s.report("health ping failed", err)
			}
		}()
	}
	return nil
}

// GameServer returns the current GameServer.
func (s *SDK) GameServer() (*sdk.GameServer, error) {
	return s.transport.fetch[*sdk.GameServer](http.MethodGet, "/gameserver", nil)
}

// SetLabel sets the label agones.dev/sdk-KEY.
func (s *SDK) SetLabel(key, value string) error {
	return s.transport.send(http.MethodPut, "/metadata/label", fields{"key": key, "value": value})
}

// SetAnnotation sets the annotation agones.dev/sdk-KEY.
func (s *SDK) SetAnnotation(key, value string) error {
	return s.transport.send(http.MethodPut, "/metadata/annotation", fields{"key": key, "value": value})
}

// report is silent after Shutdown, when the SDK server is expected to go away.
func (s *SDK) report(message string, err error) {
	if !s.shuttingDown.Load() && s.transport.ctx.Err() == nil {
		Logger(message, err)
	}
}

func intField(name string, value int64) fields {
	return fields{name: strconv.FormatInt(value, 10)}
}

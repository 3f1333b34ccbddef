package allocator

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// idleTimeout is below the 60 seconds after which common load balancers drop a connection.
	idleTimeout      = 50 * time.Second
	connectTimeout   = 30 * time.Second
	maxIdle          = 256
	maxResponseBytes = 16 << 20
)

// transportError means that no complete response arrived.
type transportError struct {
	message          string
	isTimeout, isTLS bool
	// If wasConnected is false, the request was certainly not sent.
	wasConnected bool
}

// transport sends HTTP/1.1 requests to one URL. With HTTP/2, one silent connection would hold up every call.
type transport struct {
	url         string
	credentials *credentials
	addHeaders  func(context.Context, http.Header)
	responses   activity

	mu     sync.Mutex
	config *tls.Config
	pool   *http.Transport
}

func (t *transport) current() (string, *http.Transport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	token, config := t.credentials.current()
	if config != t.config {
		if t.pool != nil {
			t.pool.CloseIdleConnections()
		}
		t.config, t.pool = config, &http.Transport{
			DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
			TLSClientConfig:     config,
			TLSHandshakeTimeout: connectTimeout,
			IdleConnTimeout:     idleTimeout,
			MaxIdleConnsPerHost: maxIdle,
		}
	}
	return token, t.pool
}

// send makes a GET, which allocates nothing, if body is nil. call is the header Stadion-Call.
func (t *transport) send(parent context.Context, body []byte, path, call string, limit time.Duration) (*response, *transportError) {
	token, pool := t.current()
	started := time.Now()
	ctx, cancel := context.WithTimeout(parent, limit)
	defer cancel()
	var isConnected atomic.Bool
	fail := func(err error) (*response, *transportError) {
		failure := &transportError{isTimeout: ctx.Err() != nil, isTLS: isTLSError(err), wasConnected: isConnected.Load()}
		// A cut connection, or silence on all of them, suggests that the idle ones are dead too.
		// An allocator that is only slow keeps them, because new handshakes would slow it further.
		isCut := failure.wasConnected && !failure.isTimeout
		if parent.Err() != context.Canceled && (isCut || t.responses.hasStopped(started)) {
			pool.CloseIdleConnections()
		}
		// An error about a malformed response quotes it.
		failure.message = redact(err.Error(), token)
		if failure.isTimeout {
			failure.message = fmt.Sprintf("no response within %v", limit.Round(time.Millisecond))
		}
		return nil, failure
	}

	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { isConnected.Store(true) }}
	request, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), method, t.url+path, bytes.NewReader(body))
	if err != nil {
		return fail(err)
	}
	if t.addHeaders != nil {
		t.addHeaders(parent, request.Header)
	}
	request.Header.Set("Content-Type", "application/json")
	// A little less than the limit, so that the allocator's own error still arrives.
	request.Header.Set("Grpc-Timeout", fmt.Sprintf("%dm", max(1, (limit-min(limit/10, 250*time.Millisecond)).Milliseconds())))
	if call != "" {
		request.Header.Set("Stadion-Call", call)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	reply, err := pool.RoundTrip(request)
	if err != nil {
		return fail(err)
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(http.MaxBytesReader(nil, reply.Body, maxResponseBytes))
	if err != nil {
		return fail(err)
	}
	t.responses.record()
	r := &response{status: reply.StatusCode, retryAfter: reply.Header.Get("Retry-After"), features: reply.Header.Get("Stadion-Features")}
	var decoded *responseBody
	if check := new(checkBody); path == "/matches/check" && r.status == 200 {
		if json.Unmarshal(text, check) == nil && check.Ended != nil {
			r.body.check = check
		}
	} else if r.isJSON = json.Unmarshal(text, &decoded) == nil && decoded != nil; r.isJSON {
		r.body = *decoded
		// A proxy may quote the request's headers in its error.
		r.body.Message = redact(r.body.Message, token)
	}
	return r, nil
}

func (t *transport) close() {
	_, pool := t.current()
	pool.CloseIdleConnections()
}

func isTLSError(err error) bool {
	var alert *net.OpError
	return errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.RecordHeaderError)) ||
		(errors.As(err, &alert) && alert.Op == "remote error")
}

func redact(text, token string) string {
	if token == "" {
		return text
	}
	return strings.ReplaceAll(text, token, "[token]")
}

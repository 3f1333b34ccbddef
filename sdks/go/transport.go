package sdk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	minBackoff      = 50 * time.Millisecond
	maxBackoff      = time.Second
	maxMessageBytes = 16 << 20

	// A sidecar starts together with its game. For this long, a failed connection causes no back-off.
	startTime = 5 * time.Second
	// A connection routed to a replaced SDK server gets no reply, so it is abandoned early and retried.
	dialTimeout = 2 * time.Second
)

// fields is a request body. An int64 is sent as a string.
type fields map[string]string

// transport makes HTTP requests to the SDK server, with deadlines and retries.
type transport struct {
	ctx     context.Context // Ends when the SDK is closed.
	baseURL string
	timeout time.Duration
	created time.Time
	http    http.RoundTripper
}

func newTransport(ctx context.Context, address string, timeout time.Duration) *transport {
	dial := (&net.Dialer{Timeout: dialTimeout}).DialContext
	// Connections are not reused: a write that failed on a stale one could not safely be resent.
	return &transport{ctx, "http://" + address, timeout, time.Now(), &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

// send makes a call whose response has no content.
func (t *transport) send(method, path string, body fields) error {
	return t.call(t.timeout, method, path, body, &struct{}{})
}

// fetch makes a call and returns its response, or the zero value and an error.
func (t *transport) fetch[T any](method, path string, body fields) (T, error) {
	var result, zero T
	if err := t.call(t.timeout, method, path, body, &result); err != nil {
		return zero, err
	}
	return result, nil
}

// call retries reads and health pings after any transient error, and other calls only if they were never sent.
func (t *transport) call(timeout time.Duration, method, path string, body fields, result any) error {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	repeatable := method == http.MethodGet || path == "/health"
	lastError := "no response"
	for delay := minBackoff; ctx.Err() == nil; delay = backOff(ctx, delay) {
		response, err := t.open(ctx, method, path, body)
		if err == nil {
			err = readBody(response, result)
		}
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			break
		}
		transient := err.Code == CodeUnavailable || err.Code == CodeResourceExhausted
		if retry := err.unsent || (repeatable && transient); !retry {
			return err
		}
		if err.unsent && time.Since(t.created) < startTime {
			delay = minBackoff
		}
		lastError = err.Message
	}
	if t.ctx.Err() != nil {
		return errClosed
	}
	return errorf(CodeDeadlineExceeded, "%s %s timed out after %v: %s", method, path, timeout, lastError)
}

// open returns the body of a response with status 200.
func (t *transport) open(ctx context.Context, method, path string, body fields) (io.ReadCloser, *Error) {
	var data []byte
	if body != nil {
		data, _ = json.Marshal(body) // A map of strings always encodes.
	}
	request, err := http.NewRequestWithContext(ctx, method, t.baseURL+path, bytes.NewReader(data))
	if err != nil {
		return nil, errorf(CodeInvalidArgument, "invalid SDK server address: %v", err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := t.http.RoundTrip(request)
	if err != nil {
		return nil, connectionError(err)
	}
	if response.StatusCode != http.StatusOK {
		return nil, statusError(response)
	}
	return response.Body, nil
}

func connectionError(cause error) *Error {
	err := errorf(CodeUnavailable, "connection failed: %v", cause)
	netErr, ok := errors.AsType[*net.OpError](cause)
	err.unsent = ok && netErr.Op == "dial"
	return err
}

func statusError(response *http.Response) *Error {
	err := &Error{}
	if readBody(response.Body, err) != nil || err.Code == 0 {
		err = errorf(CodeUnknown, "HTTP status %d", response.StatusCode)
	}
	switch response.StatusCode {
	case http.StatusTooManyRequests:
		err.Code = CodeResourceExhausted
	case http.StatusServiceUnavailable:
		err.Code = CodeUnavailable
	}
	return err
}

func readBody(body io.ReadCloser, result any) *Error {
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxMessageBytes+1))
	if err != nil {
		return connectionError(err)
	}
	return decode(data, result)
}

func decode(data []byte, result any) *Error {
	if len(data) > maxMessageBytes {
		return errorf(CodeInternal, "malformed response: message exceeds %d bytes", maxMessageBytes)
	}
	if string(bytes.TrimSpace(data)) == "null" {
		return errorf(CodeInternal, "malformed response: expected an object, got null")
	}
	if err := json.Unmarshal(data, result); err != nil {
		return errorf(CodeInternal, "malformed response: %v", err)
	}
	return nil
}

// backOff waits, unless ctx ends, and returns the next delay.
func backOff(ctx context.Context, delay time.Duration) time.Duration {
	select {
	case <-ctx.Done():
	case <-time.After(delay):
	}
	return min(delay*2, maxBackoff)
}

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// How long a REST request of unknown length may take to show that it is a single ping.
const singlePingTime = 20 * time.Millisecond

// health passes on the game's pings, and never makes one up. One ping waits during an outage, and later ones are dropped.
func (c *call) health() error {
	c.isStream = true
	c.leaveQueue()
	if !c.isGRPC() {
		// An error is sent while the request is still open.
		_ = http.NewResponseController(c.w).EnableFullDuplex()
	}
	ctx, cancel := c.withDeadline(context.Background())
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	pings := make(chan []byte, 1)
	var hasPinged, isComplete atomic.Bool
	isSingle := make(chan bool, 1)
	go func() {
		count, isValid := 0, false
		err := c.readPings(func(ping []byte) {
			count++
			isValid = count == 1 && !c.isGRPC() && isPing(ping)
			select {
			case pings <- ping:
			default:
			}
		})
		if err != io.EOF {
			abort(err)
			return
		}
		// The request is complete, so the rules of a unary call apply.
		isComplete.Store(true)
		close(pings)
		isSingle <- isValid
		defer context.AfterFunc(c.r.Context(), func() { time.AfterFunc(lastCallTime, cancel) })()
		select {
		case <-ctx.Done():
		case <-time.After(holdTimeout):
			abort(errUnreachable)
		}
	}()
	closeIfUnread := func() {
		if !c.isGRPC() && !isComplete.Load() {
			c.w.Header().Set("Connection", "close")
		}
	}
	defer closeIfUnread()
	if !c.isGRPC() && c.r.Method == http.MethodPost {
		select {
		case isValid := <-isSingle:
			if isValid {
				return c.ping()
			}
		case <-time.After(singlePingTime):
		}
	}

	wasOpen := false
	return c.deliver(ctx, func(u *upstream) error {
		if hasPinged.Load() {
			c.r.Header.Set(pingedHeader, "true")
		}
		body := &pingReader{pings: pings, hasPinged: &hasPinged}
		body.ctx, body.cancel = context.WithCancel(u.closed)
		defer body.cancel()
		defer context.AfterFunc(ctx, body.cancel)()
		response, err := c.send(ctx, u, body)
		if err == nil {
			defer response.Body.Close()
			if wasOpen && isError(response) && !isComplete.Load() {
				return errRetry
			}
			closeIfUnread()
			err = c.respond(u, response)
		}
		wasOpen = wasOpen || err == errLost
		return c.retryIfLost(err)
	})
}

// readPings returns io.EOF at the end of the request.
func (c *call) readPings(take func([]byte)) error {
	if !c.isGRPC() {
		return readJSONValues(c.r.Body, take)
	}
	for reader := bufio.NewReaderSize(c.r.Body, 64); ; {
		size, err := frameSize(reader)
		if err != nil {
			return err
		}
		if size > smallMessage {
			return errLargePing
		}
		ping := make([]byte, size)
		if _, err := io.ReadFull(reader, ping); err != nil {
			return err
		}
		take(ping)
	}
}

func readJSONValues(body io.Reader, take func([]byte)) error {
	limited := &io.LimitedReader{R: body}
	for decoder := json.NewDecoder(limited); ; {
		limited.N = smallMessage
		var ping json.RawMessage
		switch err := decoder.Decode(&ping); {
		case err == nil:
			take(ping)
		case limited.N == 0:
			return errLargePing
		case err == io.EOF:
			return err
		default:
			return errInvalidPing
		}
	}
}

// A pingReader is the body of one attempt.
type pingReader struct {
	pings     <-chan []byte
	hasPinged *atomic.Bool
	rest      []byte
	ctx       context.Context
	cancel    func()
}

func (p *pingReader) Read(into []byte) (int, error) {
	if len(p.rest) == 0 {
		select {
		case <-p.ctx.Done():
			return 0, net.ErrClosed
		case p.rest = <-p.pings:
		}
	}
	if p.rest == nil {
		return 0, io.EOF
	}
	p.hasPinged.Store(true)
	count := copy(into, p.rest)
	p.rest = p.rest[count:]
	return count, nil
}

func (p *pingReader) Close() error {
	p.cancel()
	return nil
}

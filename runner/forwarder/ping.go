package main

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"time"
)

const (
	// The pause between two pings to the SDK server. Its shortest health period is a second.
	pingPause = 250 * time.Millisecond
	// A ping without a response is repeated on another connection, so that it does not hide later ones.
	// The timeout then doubles, because the server may only be slow.
	firstPingTimeout = time.Second
	maxPingTimeout   = 4 * time.Second
)

// A pinger merges the pings that are whole REST requests, which some games send on every frame. It sends one at a time, and
// one more if any arrived meanwhile. So the SDK server hears of each ping, and of none that the game did not make.
// The forwarder's lock guards it.
type pinger struct {
	isBusy bool
	// Stands for the pings that have been merged.
	next *call
	// The response to a merged ping, if the last one that was sent has failed.
	refusal *reply
}

var pong = &reply{
	status: http.StatusOK,
	header: http.Header{"Content-Type": {"application/json"}, "Grpc-Metadata-Content-Type": {"application/grpc"}},
	body:   []byte("{}"),
}

// isPing leaves other bodies to the SDK server, which knows their errors.
func isPing(body []byte) bool {
	return json.Valid(body) && bytes.TrimSpace(body)[0] == '{'
}

// ping waits for the SDK server's response, unless another ping is under way.
func (c *call) ping() error {
	c.link.mayPipeline.Store(true)
	p, f := &c.link.pinger, c.link.forwarder
	f.Lock()
	if p.isBusy {
		if p.next == nil || p.next.run != c.run {
			p.next = c.detachedPing()
			p.next.isLate = true
		}
		response := pong
		if p.refusal != nil {
			response = p.refusal
		}
		f.Unlock()
		response.copyTo(c)
		return nil
	}
	p.isBusy = true
	f.Unlock()

	first := make(chan *reply, 1)
	go p.run(f, c.detachedPing(), first)
	ctx, cancel := c.withDeadline(c.r.Context())
	defer cancel()
	select {
	case response := <-first:
		response.copyTo(c)
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// detachedPing returns a ping of the same run that does not depend on the game's connection.
func (c *call) detachedPing() *call {
	return &call{
		w:       &reply{header: http.Header{}},
		r:       &http.Request{Method: http.MethodPost, URL: &url.URL{Path: healthPath}, Header: http.Header{}},
		link:    &link{port: c.link.port},
		queue:   &queue{},
		run:     c.run,
		arrived: c.arrived,
		borrows: true,
	}
}

func (p *pinger) run(f *forwarder, c *call, first chan<- *reply) {
	for c != nil {
		err := c.sendPing()
		response := c.w.(*reply)
		// Other errors concern only that one ping.
		isLasting := err == errUnreachable || err == nil && !bytes.Contains(response.body, []byte(stoppingText))
		f.Lock()
		if p.refusal = nil; response.status != http.StatusOK && isLasting {
			p.refusal = response
		}
		f.Unlock()
		if first != nil {
			first <- response
			first = nil
		}
		time.Sleep(pingPause)
		f.Lock()
		if c, p.next = p.next, nil; c == nil {
			*p = pinger{}
		}
		f.Unlock()
	}
}

func (c *call) sendPing() error {
	holding, cancel := context.WithTimeoutCause(context.Background(), holdTimeout, errUnreachable)
	defer cancel()
	timeout := firstPingTimeout
	err := c.deliver(holding, func(u *upstream) error {
		ctx, cancel := context.WithTimeoutCause(holding, timeout, errRetry)
		defer cancel()
		timeout = min(2*timeout, maxPingTimeout)
		return c.exchange(ctx, u, pong.body)
	})
	if err != nil && !c.hasResponded {
		c.fail(err)
	}
	return err
}

// A reply is a response in memory.
type reply struct {
	status int
	header http.Header
	body   []byte
}

func (r *reply) Header() http.Header    { return r.header }
func (r *reply) WriteHeader(status int) { r.status = status }

func (r *reply) Write(part []byte) (int, error) {
	r.body = append(r.body, part...)
	return len(part), nil
}

func (r *reply) copyTo(c *call) {
	c.writeHeader(r.status, maps.Clone(r.header))
	_, _ = c.w.Write(r.body)
}

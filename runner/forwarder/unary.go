package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"time"
)

// How long a sent call continues without its caller. A game may exit without waiting for the response to its last one.
const lastCallTime = 250 * time.Millisecond

// unary repeats a call only if it changes nothing, or cannot have been applied.
func (c *call) unary() error {
	body, err := c.readBody()
	defer body.release()
	if err != nil {
		return err
	}
	if !c.isGRPC() && c.r.Method == http.MethodPost && c.r.URL.Path == healthPath && isPing(body.bytes) {
		return c.ping()
	}
	ctx, cancel := c.withDeadline(context.Background())
	defer cancel()
	holding, stopHolding := context.WithCancelCause(ctx)
	defer stopHolding(nil)
	defer time.AfterFunc(holdTimeout, func() { stopHolding(errUnreachable) }).Stop()
	c.stopHolding = stopHolding
	switch {
	case c.isGRPC() || c.isWebSocket():
	case c.r.URL.Path == runnerPath:
		// A report can stay open for a whole match. It may also end the run, and the next one waits for its connections to close.
		c.link.closeSpares()
	case c.isRepeatable():
		c.borrows = true
		c.moveTo(&c.link.reads)
		c.link.dropExcessReads()
	default:
		c.moveTo(&c.link.writes)
	}
	return c.deliver(holding, func(u *upstream) error {
		defer context.AfterFunc(c.r.Context(), func() { time.AfterFunc(lastCallTime, cancel) })()
		return c.exchange(ctx, u, body.bytes)
	})
}

// exchange makes one attempt.
func (c *call) exchange(ctx context.Context, u *upstream, body []byte) error {
	response, err := c.send(ctx, u, bytes.NewReader(body))
	if err == nil {
		defer response.Body.Close()
		if response.StatusCode == http.StatusSwitchingProtocols {
			return c.relay(response)
		}
		err = c.respond(u, response)
	}
	if c.isRepeatable() && !c.hasResponded {
		return c.retryIfLost(err)
	}
	return err
}

func (c *call) isRepeatable() bool {
	if c.isGRPC() {
		return strings.Contains(c.r.URL.Path, ".SDK/Get") || strings.HasSuffix(c.r.URL.Path, ".SDK/IsPlayerConnected")
	}
	return c.r.Method == http.MethodGet && !c.isWebSocket() || c.r.URL.Path == healthPath
}

func (c *call) readBody() (*buffer, error) {
	body := &buffer{budget: &c.link.forwarder.budget}
	// The server refuses other services unread. Their requests, such as reflection's, may never end.
	if c.isGRPC() && !strings.HasPrefix(c.r.URL.Path, "/agones.dev.sdk.") {
		return body, nil
	}
	_, err := io.CopyBuffer(body, c.r.Body, make([]byte, 512))
	return body, err
}

// relay copies a WebSocket in both directions. It ends with its SDK server.
func (c *call) relay(response *http.Response) error {
	server, isUpgraded := response.Body.(io.ReadWriteCloser)
	if !isUpgraded {
		return errLost
	}
	game, buffered, err := http.NewResponseController(c.w).Hijack()
	if err != nil {
		return err
	}
	defer game.Close()
	// Go changes the case of these names, and not every client ignores it.
	var header strings.Builder
	_ = response.Header.Write(&header)
	names := strings.NewReplacer("Sec-Websocket-", "Sec-WebSocket-")
	_, _ = io.WriteString(game, "HTTP/1.1 "+response.Status+"\r\n"+names.Replace(header.String())+"\r\n")
	go func() {
		_ = pipe(server, buffered)
		_ = server.Close()
	}()
	_ = pipe(game, server)
	return nil
}

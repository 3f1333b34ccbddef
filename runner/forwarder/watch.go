package main

import (
	"bufio"
	"bytes"
	"hash/maphash"
	"io"
	"net/http"
)

// A watch is a stream of GameServers that continues on the next SDK server of its run.
type watch struct {
	*call
	seed maphash.Seed
	// The hash of the last message.
	last uint64
}

func (c *call) watch() error {
	c.isStream = true
	body, err := c.readBody()
	defer body.release()
	if err != nil {
		return err
	}
	ctx, cancel := c.withDeadline(c.r.Context())
	defer cancel()
	w := watch{call: c, seed: maphash.MakeSeed()}
	err = c.deliver(ctx, func(u *upstream) error {
		response, err := c.send(ctx, u, bytes.NewReader(body.bytes))
		if err == nil {
			defer response.Body.Close()
			err = w.follow(u, response)
		}
		return c.retryIfLost(err)
	})
	// End as the SDK server does. An error would crash a game that gives Agones' Node.js SDK no error callback.
	if c.hasResponded && (err == errRunEnded || err == errDeadline && !c.isGRPC()) {
		if c.isGRPC() {
			c.setTrailers(http.Header{"Grpc-Status": {"0"}})
		}
		return nil
	}
	return err
}

// follow passes on whole messages only, so that a server may die in the middle of one.
func (w *watch) follow(u *upstream, response *http.Response) error {
	if isError(response) {
		if w.hasResponded {
			return errLost
		}
		return w.respond(u, response)
	}
	w.leaveQueue()
	message := buffer{budget: &w.link.forwarder.budget}
	defer message.release()
	read := message.readLine
	if w.isGRPC() {
		read = message.readFrame
	}
	reader := bufio.NewReaderSize(response.Body, 1<<10)
	for isFirst := true; ; isFirst = false {
		if err := read(reader); err == io.EOF && w.run == "" && w.hasResponded {
			w.setTrailers(response.Trailer)
			return nil
		} else if err != nil {
			// This includes a message without room. The next attempt begins with the current GameServer.
			return errLost
		}
		hash := maphash.Bytes(w.seed, message.bytes)
		isRepeat := isFirst && w.hasResponded && hash == w.last
		if !w.hasResponded {
			w.writeHeader(http.StatusOK, response.Header)
		}
		if w.last = hash; !isRepeat {
			_, _ = w.w.Write(message.bytes)
			if err := http.NewResponseController(w.w).Flush(); err != nil {
				return err
			}
		}
		message.release()
	}
}

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
)

// A failure is an error that the forwarder reports to the game.
type failure struct {
	grpcCode, httpStatus int
	message              string
}

func (f failure) Error() string { return f.message }

var (
	errInvalidPing  error = failure{3, 400, "a health ping must be a JSON object"}
	errDeadline     error = failure{4, 504, "context deadline exceeded"}
	errTooManyCalls error = failure{8, 429, fmt.Sprintf("the forwarder is limited to %d open calls", maxCalls)}
	errTooLarge     error = failure{8, 429, fmt.Sprintf("the forwarder is limited to %d MiB of messages at a time", maxBufferedBytes>>20)}
	errLargePing    error = failure{8, 429, fmt.Sprintf("a health ping is limited to %d bytes", smallMessage)}
	errUnreachable  error = failure{14, 503, "the node SDK server cannot be reached"}
	errLost         error = failure{14, 503, "the node SDK server went away before it responded"}
	errRunEnded     error = failure{14, 503, "the node SDK server no longer serves the run in which the call began"}
)

// fail responds instead of closing the connection, after which some HTTP libraries would resend a write.
func (c *call) fail(err error) {
	c.leaveQueue()
	reason := errUnreachable.(failure)
	errors.As(err, &reason)
	status := http.Header{"Grpc-Status": {strconv.Itoa(reason.grpcCode)}, "Grpc-Message": {reason.message}}
	switch {
	case c.isGRPC() && c.hasResponded:
		c.setTrailers(status)
	case c.isGRPC():
		status.Set("Content-Type", "application/grpc")
		c.writeHeader(http.StatusOK, status)
	case c.hasResponded:
		panic(http.ErrAbortHandler)
	default:
		c.writeHeader(reason.httpStatus, http.Header{"Content-Type": {"application/json"}})
		fmt.Fprintf(c.w, `{"code":%d,"message":%q,"details":[]}`, reason.grpcCode, reason.message)
	}
}

// respond passes a response on, unless a stopping server has refused the call without applying it.
func (c *call) respond(u *upstream, response *http.Response) error {
	start, err := readStart(response)
	if err != nil {
		u.retire()
		return errLost
	}
	isStopping := response.Header.Get("Grpc-Message") == stoppingText ||
		response.StatusCode == http.StatusServiceUnavailable && bytes.Contains(start, []byte(`"`+stoppingText+`"`))
	if isStopping && c.run != "" {
		u.retire()
		return errRetry
	}
	c.writeHeader(response.StatusCode, response.Header)
	if len(start) > 0 {
		_, _ = c.w.Write(start)
	}
	if len(start) == smallMessage && pipe(c.w, response.Body) != nil {
		return errLost
	}
	c.setTrailers(response.Trailer)
	return nil
}

// readStart reads all of a usual response.
func readStart(response *http.Response) ([]byte, error) {
	return io.ReadAll(io.LimitReader(response.Body, smallMessage))
}

func isError(response *http.Response) bool {
	return response.StatusCode != http.StatusOK || response.Header.Get("Grpc-Status") != ""
}

func (c *call) writeHeader(status int, header http.Header) {
	c.leaveQueue()
	c.hasResponded = true
	removeHopHeaders(header)
	maps.Copy(c.w.Header(), header)
	if c.isGRPC() {
		// Go would add one.
		c.w.Header()["Content-Length"] = nil
	}
	c.w.WriteHeader(status)
}

func (c *call) setTrailers(trailers http.Header) {
	for name, values := range trailers {
		c.w.Header()[http.TrailerPrefix+name] = values
	}
}

func removeHopHeaders(header http.Header) {
	for _, name := range []string{"Connection", "Expect", "Keep-Alive", "Upgrade"} {
		header.Del(name)
	}
}

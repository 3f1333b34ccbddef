package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	firstPause    = 5 * time.Millisecond
	maxPause      = time.Second
	stoppingPause = 100 * time.Millisecond
	// The longest pause while the sidecar, which starts together with the runner, has not responded yet.
	startPause = 50 * time.Millisecond
	// An SDK server is briefly away when it starts, and between two runs.
	quietOutage = 5 * time.Second
	// An attempt gets no reply at all if it is made just as a node SDK server goes away.
	dialTimeout = 2 * time.Second
	// Enough for every parameter at its largest.
	maxResponseBytes = 256 << 10
	// How long a signal that ends the Pod can be held back.
	announceTimeout = 500 * time.Millisecond
	// How long the SDK server has to say whether the match has ended.
	answerTimeout = 2 * time.Second
)

// report repeats a report until the SDK server gives one of the awaited orders. It returns "" if the context ends first.
func report(ctx context.Context, query string, awaited ...string) string {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		order := post(ctx, query)
		if name, _, _ := strings.Cut(order, "?"); slices.Contains(awaited, name) {
			return order
		}
		if isSidecarStarting() {
			pause = min(pause, startPause)
		}
		if !sleep(ctx, pause) {
			return ""
		}
	}
}

// awaitStop passes on the order to stop. It then goes on reporting, because an SDK server that restarts without its journal
// would otherwise take the stopping process for the next one.
func awaitStop(running context.Context, number int, stop chan<- struct{}) {
	query := fmt.Sprintf("run=%d", number)
	for report(running, query, "hold", "stop") == "hold" {
	}
	stop <- struct{}{}
	for sleep(running, stoppingPause) {
		post(running, query)
	}
}

// announceTermination reports that the container was told to stop. Many games then call Shutdown, which would look like the end of a match.
func announceTermination(number int) { postOnce(fmt.Sprintf("run=%d&terminating", number)) }

// postOnce sends a report that must not hold up the runner. It returns "wait" if there is no response in time.
func postOnce(query string) string {
	ctx, cancel := context.WithTimeout(context.Background(), announceTimeout)
	defer cancel()
	return post(ctx, query)
}

// sleep returns false if the context ends first.
func sleep(ctx context.Context, pause time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pause):
		return true
	}
}

// outage describes the latest series of failed reports.
var outage struct {
	sync.Mutex
	first, last time.Time
	isLogged    bool
	// Whether any report has ever had a response.
	hasResponded bool
}

// isSidecarStarting is true until the first response, unless the first reports fail for longer than a start takes.
func isSidecarStarting() bool {
	outage.Lock()
	defer outage.Unlock()
	return !outage.hasResponded && time.Since(outage.first) < quietOutage
}

func sdkAddress() string {
	host := cmp.Or(os.Getenv("AGONES_SDK_GRPC_HOST"), "127.0.0.1")
	return net.JoinHostPort(host, cmp.Or(os.Getenv("AGONES_SDK_HTTP_PORT"), "9358"))
}

// post sends one report, and returns the order. It logs one line if reports keep failing.
func post(ctx context.Context, query string) string {
	address := sdkAddress()
	order, err := exchange(ctx, address, query)
	outage.Lock()
	defer outage.Unlock()
	outage.hasResponded = outage.hasResponded || err == nil
	if err == nil || ctx.Err() != nil {
		outage.last = time.Time{}
		return order
	}
	// A report that works can stay without a response for a whole match.
	if time.Since(outage.last) > quietOutage {
		outage.first, outage.isLogged = time.Now(), false
	}
	if outage.last = time.Now(); !outage.isLogged && time.Since(outage.first) >= quietOutage {
		outage.isLogged = true
		say("cannot report to the SDK server at %s, still trying: %v", address, err)
	}
	return order
}

// exchange does without net/http, which would triple the runner's size.
func exchange(ctx context.Context, address, query string) (string, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	connection, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return "wait", err
	}
	defer func() { _ = connection.Close() }()
	defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
	// A failed write shows as an empty response.
	_, _ = fmt.Fprintf(connection, "POST /stadion/runner?%s HTTP/1.1\r\nHost: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", query, address)
	status, order, err := readResponse(bufio.NewReaderSize(io.LimitReader(connection, maxResponseBytes), 512))
	switch {
	case err != nil:
		return "wait", fmt.Errorf("incomplete response: %w", err)
	case status == 200:
		return order, nil
	case status == 404:
		// An SDK server without this route reuses no server.
		return "exit", errors.New("status 404")
	default:
		return "wait", fmt.Errorf("status %d", status)
	}
}

// readResponse accepts each way in which a proxy may frame the body. Half of an order must not count as one.
func readResponse(reader *bufio.Reader) (status int, body string, err error) {
	line := func() (text string) {
		if err == nil {
			text, err = reader.ReadString('\n')
		}
		return strings.ToLower(strings.TrimSpace(text))
	}
	take := func(size string, base int) string {
		length, invalid := strconv.ParseUint(size, base, 31)
		var text strings.Builder
		_, cut := io.CopyN(&text, reader, int64(length))
		err = cmp.Or(err, invalid, cut)
		return text.String()
	}
	if words := strings.Fields(line()); len(words) > 1 {
		status, _ = strconv.Atoi(words[1])
	}
	headers := map[string]string{}
	for header := line(); header != ""; header = line() {
		name, value, _ := strings.Cut(header, ":")
		headers[name] = strings.TrimSpace(value)
	}
	switch {
	case headers["transfer-encoding"] == "chunked":
		for chunk := take(line(), 16); chunk != ""; chunk = take(line(), 16) {
			body += chunk + line()
		}
	case headers["content-length"] != "":
		body = take(headers["content-length"], 10)
	default:
		rest, cut := io.ReadAll(reader)
		body, err = string(rest), cmp.Or(err, cut)
	}
	return status, body, err
}

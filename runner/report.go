package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	firstPause    = 5 * time.Millisecond
	maxPause      = time.Second
	stoppingPause = 100 * time.Millisecond
	// How long a signal that ends the Pod can be held back.
	announceTimeout = 500 * time.Millisecond
)

// report repeats a report until the SDK server gives one of the awaited orders. It returns "" if the context ends first.
func report(ctx context.Context, query string, awaited ...string) string {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		if order := post(ctx, query); slices.Contains(awaited, order) {
			return order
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
	report(running, query, "stop")
	stop <- struct{}{}
	for sleep(running, stoppingPause) {
		post(running, query)
	}
}

// announceTermination reports that the container was told to stop. Many games then call Shutdown, which would look like the end of a match.
func announceTermination(number int) {
	ctx, cancel := context.WithTimeout(context.Background(), announceTimeout)
	defer cancel()
	post(ctx, fmt.Sprintf("run=%d&terminating", number))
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

// post sends one report. It does without net/http, which would triple the runner's size.
func post(ctx context.Context, query string) string {
	host := cmp.Or(os.Getenv("AGONES_SDK_GRPC_HOST"), "127.0.0.1")
	port := cmp.Or(os.Getenv("AGONES_SDK_HTTP_PORT"), "9358")
	dialer := net.Dialer{Timeout: 2 * time.Second}
	connection, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return "wait"
	}
	defer func() { _ = connection.Close() }()
	defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
	// A failed write shows as an empty response.
	_, _ = fmt.Fprintf(connection, "POST /stadion/runner?%s HTTP/1.0\r\nHost: localhost\r\n\r\n", query)
	response, _ := io.ReadAll(io.LimitReader(connection, 4096))
	head, order, _ := strings.Cut(string(response), "\r\n\r\n")
	switch {
	case strings.HasPrefix(head, "HTTP/1.1 404 "):
		// An earlier release, which reuses no server.
		return "exit"
	case strings.HasPrefix(head, "HTTP/1.1 200 "):
		return order
	default:
		return "wait"
	}
}

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	firstPause    = 5 * time.Millisecond
	maxPause      = time.Second
	stoppingPause = 100 * time.Millisecond
	socketPause   = 25 * time.Millisecond
	maxEntries    = 4
	// An attempt gets no reply at all if it is made just as a node SDK server goes away.
	dialTimeout = 2 * time.Second
	// Enough for every parameter at its largest.
	maxResponseBytes = 256 << 10
	// How long a signal that ends the Pod can be held back.
	announceTimeout = 500 * time.Millisecond
)

// report repeats a report until the SDK server gives one of the awaited orders. It returns "" if the context ends first.
func report(ctx context.Context, query string, awaited ...string) string {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		order := post(ctx, query)
		if name, _, _ := strings.Cut(order, "?"); slices.Contains(awaited, name) {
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
	for report(running, query, "hold", "stop") == "hold" {
	}
	stop <- struct{}{}
	for sleep(running, stoppingPause) {
		post(running, query)
	}
}

// reportSockets sends the kernel's entries for the port, until the SDK server has found the game's among them.
func reportSockets(ctx context.Context, number, port int) {
	for sleep(ctx, socketPause) {
		tcp, udp := socketEntries("tcp", port), socketEntries("udp", port)
		if tcp+udp != "" && post(ctx, fmt.Sprintf("run=%d&tcp=%s&udp=%s", number, tcp, udp)) == "hold" {
			return
		}
	}
}

// socketEntries returns the first entries that mention the port, encoded for a query. The kernel lists TCP listeners first.
func socketEntries(protocol string, port int) (entries string) {
	for _, table := range []string{protocol, protocol + "6"} {
		text, _ := os.ReadFile("/proc/net/" + table)
		found := 0
		for line := range strings.Lines(string(text)) {
			if found < maxEntries && strings.Contains(line, fmt.Sprintf(":%04X ", port)) {
				entries += url.QueryEscape(line)
				found++
			}
		}
	}
	return entries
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
	dialer := net.Dialer{Timeout: dialTimeout}
	connection, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return "wait"
	}
	defer func() { _ = connection.Close() }()
	defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
	// A failed write shows as an empty response.
	_, _ = fmt.Fprintf(connection, "POST /stadion/runner?%s HTTP/1.0\r\nHost: localhost\r\n\r\n", query)
	response, _ := io.ReadAll(io.LimitReader(connection, maxResponseBytes))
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

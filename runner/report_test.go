package main

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// serve stands in for the SDK server.
func serve(t *testing.T, handler http.HandlerFunc) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	t.Setenv("AGONES_SDK_GRPC_HOST", host)
	t.Setenv("AGONES_SDK_HTTP_PORT", port)
}

func TestOnlyAWholeSuccessfulResponseIsAnOrder(t *testing.T) {
	const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nst\r\n3\r\nart\r\n"
	for text, expected := range map[string]string{
		"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nstart": "start",
		"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nstart": "wait",
		"HTTP/1.0 200 OK\r\n\r\nstart":                      "start",
		chunked + "0\r\n\r\n":                               "start",
		chunked:                                             "wait",
		"HTTP/1.1 404 Not Found\r\n\r\nstart":               "exit",
		"HTTP/1.1 503 Unavailable\r\n\r\nstart":             "wait",
		"":                                                  "wait",
	} {
		serve(t, func(response http.ResponseWriter, request *http.Request) {
			connection, _, _ := http.NewResponseController(response).Hijack()
			// A service mesh refuses anything else.
			if request.Proto != "HTTP/1.1" || request.Host != connection.LocalAddr().String() {
				t.Errorf("got %s for %s", request.Proto, request.Host)
			}
			_, _ = io.WriteString(connection, text)
			_ = connection.Close()
		})
		if order := post(t.Context(), "run=1"); order != expected {
			t.Errorf("%q: got %q, expected %q", text, order, expected)
		}
	}
}

func TestASilentServerDoesNotHoldASignalBack(t *testing.T) {
	serve(t, func(_ http.ResponseWriter, request *http.Request) { <-request.Context().Done() })
	started := time.Now()
	announceTermination(1)
	if waited := time.Since(started); waited > 5*announceTimeout {
		t.Errorf("waited %v", waited)
	}
}

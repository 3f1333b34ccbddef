package main

import (
	"context"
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

// respond replies in HTTP/1.1 to any request, as Node.js does. Go's server would mirror the request's version.
func respond(response http.ResponseWriter, status, body string) {
	connection, _, _ := http.NewResponseController(response).Hijack()
	_, _ = io.WriteString(connection, "HTTP/1.1 "+status+"\r\n\r\n"+body)
	_ = connection.Close()
}

func TestOnlyASuccessfulResponseIsAnOrder(t *testing.T) {
	for status, expected := range map[string]string{"200 OK": "start", "404 Not Found": "exit", "503 Unavailable": "wait"} {
		serve(t, func(response http.ResponseWriter, _ *http.Request) { respond(response, status, "start") })
		if order := post(context.Background(), "run=1"); order != expected {
			t.Errorf("%s: got %q, expected %q", status, order, expected)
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

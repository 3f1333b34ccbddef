// These tests call the fleet manager as Nakama does. ../../nakama.test.ts starts their cluster, with the fleets that they name.
package driver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
	"stadion.dev/nakama"
)

const patience = 60 * time.Second

var allocatorURL, token = os.Getenv("ALLOCATOR_URL"), os.Getenv("TOKEN")

type (
	env      = map[string]string
	metadata = map[string]any
)

var withSeats = env{"STADION_SEATS": "true", "STADION_TICKET_SECRET": strings.Repeat("s", 32)}

type logger struct {
	runtime.Logger
	mu    sync.Mutex
	lines []string
}

func (l *logger) Warn(format string, args ...any) { l.Error(format, args...) }

func (l *logger) Error(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, fmt.Sprintf(format, args...))
}

func (l *logger) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "\n")
}

// Before nakama-common 1.49, a plugin can pass the manager itself to RegisterFleetManager.
var _ runtime.FleetManagerInitializer = (*nakama.FleetManager)(nil)

// node is the fleet manager of one Nakama node.
type node struct {
	*nakama.FleetManager
	t   *testing.T
	log *logger
}

func start(t *testing.T, fleet string, settings ...env) (*node, error) {
	all := env{"STADION_URL": allocatorURL, "STADION_FLEET": fleet, "STADION_TOKEN": token, "OTHER_PLUGIN": "x"}
	for _, each := range settings {
		maps.Copy(all, each)
	}
	log := &logger{}
	manager, err := nakama.NewFleetManager(context.WithValue(t.Context(), runtime.RUNTIME_CTX_ENV, all), log)
	return &node{manager, t, log}, err
}

func newNode(t *testing.T, fleet string, settings ...env) *node {
	t.Helper()
	n, err := start(t, fleet, settings...)
	is(t, err, nil)
	// Any use of this module panics, because a node without an end handler needs no storage.
	is(t, n.Init(struct{ runtime.NakamaModule }{}, nil), nil)
	return n
}

type result struct {
	status   runtime.FmCreateStatus
	instance *runtime.InstanceInfo
	sessions []*runtime.SessionInfo
	metadata metadata
	err      error
}

// begin cancels its context as soon as Create has returned, as Nakama does. The test fails if the callback runs twice.
func (n *node) begin(maxPlayers int, users []string, data metadata) (string, <-chan result) {
	n.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	results, calls := make(chan result, 2), &atomic.Int32{}
	latencies := []runtime.FleetUserLatencies{{UserId: "ana", LatencyInMilliseconds: 20.5, RegionIdentifier: "eu"}}
	ids, err := n.Create(ctx, maxPlayers, users, latencies, data,
		func(status runtime.FmCreateStatus, instance *runtime.InstanceInfo, sessions []*runtime.SessionInfo, data metadata, err error) {
			calls.Add(1)
			results <- result{status, instance, sessions, data, err}
		})
	is(n.t, err, nil)
	n.t.Cleanup(func() { equal(n.t, calls.Load(), 1) })
	return ids["id"], results
}

func (n *node) create(maxPlayers int, users []string, data metadata) result {
	n.t.Helper()
	id, results := n.begin(maxPlayers, users, data)
	r := receive(n.t, results)
	is(n.t, r.err, nil)
	equal(n.t, r.status, runtime.CreateSuccess)
	equal(n.t, r.instance.Id, id)
	return r
}

func (n *node) join(id string, users ...string) (*runtime.JoinInfo, error) {
	return n.Join(n.t.Context(), id, users, nil)
}

func (n *node) list(query string) []string {
	n.t.Helper()
	instances, cursor, err := n.List(n.t.Context(), query, 0, "")
	is(n.t, err, nil)
	equal(n.t, cursor, "")
	return idsOf(instances)
}

// lists waits for the allocator's cache.
func (n *node) lists(query string, ids ...string) {
	n.t.Helper()
	eventually(n.t, fmt.Sprintf("%q lists %v", query, ids), func() bool { return reflect.DeepEqual(n.list(query), ids) })
}

func (n *node) awaitEnd(id string) {
	n.t.Helper()
	eventually(n.t, "the match ends", func() bool { return errors.Is(errorOf(n.Get(n.t.Context(), id)), nakama.ErrEnded) })
}

func idsOf(instances []*runtime.InstanceInfo) (ids []string) {
	for _, each := range instances {
		ids = append(ids, each.Id)
	}
	return ids
}

// otherCaller uses the same cluster without the fleet manager.
func otherCaller(t *testing.T) *allocator.Client {
	client, err := allocator.NewClient(allocator.Options{URLs: []string{allocatorURL}, Token: token})
	is(t, err, nil)
	return client
}

func allocate(t *testing.T, request allocator.Request) *allocator.Allocation {
	t.Helper()
	request.Wait = patience
	server, err := otherCaller(t).Allocate(t.Context(), request)
	is(t, err, nil)
	return server
}

func hostPort(instance *runtime.InstanceInfo) string {
	return net.JoinHostPort(instance.ConnectionInfo.IpAddress, strconv.Itoa(instance.ConnectionInfo.Port))
}

// send gives the simple game server a command.
func send(t *testing.T, address, command string) net.Conn {
	t.Helper()
	connection, err := net.Dial("udp", address)
	is(t, err, nil)
	fmt.Fprint(connection, command)
	return connection
}

// tell also returns the reply.
func tell(t *testing.T, address, command string) string {
	t.Helper()
	connection := send(t, address, command)
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(patience))
	reply := make([]byte, 1024)
	length, err := connection.Read(reply)
	is(t, err, nil)
	return strings.TrimSpace(string(reply[:length]))
}

// call is a request to the allocator.
type call struct {
	*http.Request
	body []byte
}

func (c call) isAllocation() bool {
	return c.Method == "POST" && c.URL.Path == "/gameserverallocation" && !c.URL.Query().Has("dryRun")
}

// forward returns nil if the allocator does not respond.
func (c call) forward() *http.Response {
	request, _ := http.NewRequest(c.Method, allocatorURL+c.URL.RequestURI(), bytes.NewReader(c.body))
	request.Header = c.Header.Clone()
	response, _ := http.DefaultClient.Do(request)
	return response
}

// proxy returns the setting for a URL whose responses come from respond. A nil response cuts the connection.
func proxy(t *testing.T, respond func(call) *http.Response) env {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		response := respond(call{r, body})
		if response == nil {
			panic(http.ErrAbortHandler)
		}
		defer response.Body.Close()
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.StatusCode)
		io.Copy(w, response.Body)
	}))
	t.Cleanup(server.Close)
	return env{"STADION_URL": server.URL}
}

func errorOf[T any](_ T, err error) error { return err }

func receive[T any](t *testing.T, values <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-values:
	case <-time.After(patience):
		t.Fatal("nothing arrived")
	}
	return value
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out before %s", what)
		}
	}
}

func is(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %s, want %s", textOf(got), textOf(want))
	}
}

func contains(t *testing.T, value any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(textOf(value), part) {
			t.Fatalf("%s lacks %q", textOf(value), part)
		}
	}
}

func lacks(t *testing.T, value any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(textOf(value), part) {
			t.Fatalf("%s has %q", textOf(value), part)
		}
	}
}

func textOf(value any) string {
	switch value.(type) {
	case string, error, fmt.Stringer:
		return fmt.Sprint(value)
	}
	text, _ := json.Marshal(value)
	return string(text)
}

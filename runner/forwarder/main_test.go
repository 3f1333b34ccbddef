package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// How long a test on real sockets waits before it fails.
const patience = 30 * time.Second

func TestMain(m *testing.M) {
	if os.Getenv("RUN_FORWARDER") != "" {
		main()
		return
	}
	// As in the program.
	runtime.GOMAXPROCS(1)
	log.SetOutput(io.Discard)
	os.Exit(m.Run())
}

// newServer speaks both protocols.
func newServer(handler http.HandlerFunc) *http.Server {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	return &http.Server{Handler: handler, Protocols: &protocols}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func eventually(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	for start := time.Now(); !isTrue(); time.Sleep(time.Millisecond) {
		if time.Since(start) > patience {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// serveSDK stands in for an SDK server of run 1.
func serveSDK(t *testing.T, address string, handler http.HandlerFunc) string {
	listener := must(net.Listen("tcp", address))
	server := newServer(func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("Stadion-Run", "1"); r.URL.Path != "/stadion/run" {
			handler(w, r)
		}
	})
	go server.Serve(listener)
	t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().String()
}

func connect(t *testing.T, address string) net.Conn {
	socket := must(net.Dial("tcp", address))
	_ = socket.SetDeadline(time.Now().Add(patience))
	t.Cleanup(func() { _ = socket.Close() })
	return socket
}

// statusOf sends a request, and returns the status of the response or the error.
func statusOf(socket net.Conn, request string) string {
	_, _ = io.WriteString(socket, request)
	response, err := http.ReadResponse(bufio.NewReader(socket), nil)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(response.StatusCode)
}

func program(t *testing.T, args ...string) *exec.Cmd {
	command := exec.CommandContext(t.Context(), os.Args[0], args...)
	command.Env = append(os.Environ(), "RUN_FORWARDER=1", "GORACE=atexit_sleep_ms=0")
	return command
}

// reservePort binds a port without listening, so that only a program that asks for this port gets it.
func reservePort(t *testing.T) string {
	fd := must(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0))
	t.Cleanup(func() { _ = syscall.Close(fd) })
	_ = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(must(syscall.Getsockname(fd)).(*syscall.SockaddrInet4).Port)
}

func TestTheProgramForwardsEachPortInItsProtocolUntilSIGTERM(t *testing.T) {
	ports := map[string]string{"HTTP/1.1": reservePort(t), "HTTP/2.0": reservePort(t)}
	for _, number := range ports {
		serveSDK(t, "127.0.0.2:"+number, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, number, " ", r.Proto) })
	}
	command := program(t, "127.0.0.2", ports["HTTP/1.1"], ports["HTTP/2.0"])
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	for version, number := range ports {
		var protocols http.Protocols
		protocols.SetHTTP1(version == "HTTP/1.1")
		protocols.SetUnencryptedHTTP2(version == "HTTP/2.0")
		client := http.Client{Transport: &http.Transport{Protocols: &protocols}, Timeout: patience}
		var response *http.Response
		eventually(t, "the port is open", func() bool {
			response, _ = client.Post("http://127.0.0.1:"+number+"/ready", "", nil)
			return response != nil
		})
		if got, want := string(must(io.ReadAll(response.Body))), number+" "+version; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	_ = command.Process.Signal(syscall.SIGTERM)
	if err := command.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
}

func TestTheProgramExitsWith127IfAPortIsTaken(t *testing.T) {
	_, number, _ := net.SplitHostPort(serveSDK(t, "127.0.0.1:0", nil))
	command := program(t, "127.0.0.1", number)
	defer time.AfterFunc(patience, func() { _ = command.Process.Kill() }).Stop()
	output, _ := command.CombinedOutput()
	if code := command.ProcessState.ExitCode(); code != 127 || !strings.Contains(string(output), number) {
		t.Errorf("exit code %d, output %q", code, output)
	}
}

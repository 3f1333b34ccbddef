package main

import (
	"context"
	"io"
	"net"
	"os/signal"
	"syscall"
	"time"
)

// How long a new connection waits for an SDK server that is restarting.
const connectTimeout = 30 * time.Second

// A call that waits longer than this is delivered only if its caller is still there. It could otherwise reach the next run.
const promptDelivery = 250 * time.Millisecond

// forward offers the node SDK server's ports on localhost, until the container is told to stop.
func forward(host string, ports []string) error {
	running, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	for _, port := range ports {
		listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", port))
		if err != nil {
			return err
		}
		go accept(listener, net.JoinHostPort(host, port))
		// Not every Pod has IPv6.
		if listener, err := net.Listen("tcp", net.JoinHostPort("::1", port)); err == nil {
			go accept(listener, net.JoinHostPort(host, port))
		}
	}
	<-running.Done()
	return nil
}

func accept(listener net.Listener, address string) {
	for {
		if game, err := listener.Accept(); err == nil {
			go relay(game, address)
		} else {
			time.Sleep(maxPause)
		}
	}
}

func relay(game net.Conn, address string) {
	defer func() { _ = game.Close() }()
	accepted := time.Now()
	server, wasRefused, err := connect(address)
	if err != nil {
		say("cannot reach the node SDK server: %v", err)
		return
	}
	defer func() { _ = server.Close() }()
	if (wasRefused || time.Since(accepted) >= promptDelivery) && !isEstablished(game) {
		return
	}
	go func() {
		_, _ = io.Copy(server, game)
		// The game may still be waiting for a response.
		_ = server.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(game, server)
}

// isEstablished is false once the peer has closed its side, even if its data has not been read.
func isEstablished(connection net.Conn) bool {
	const established = 1
	var info [4]byte
	if raw, err := connection.(*net.TCPConn).SyscallConn(); err == nil {
		// This call reads any four bytes. The state is the first.
		_ = raw.Control(func(fd uintptr) {
			info, _ = syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO)
		})
	}
	return info[0] == established
}

func connect(address string) (connection net.Conn, wasRefused bool, err error) {
	deadline := time.Now().Add(connectTimeout)
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		connection, err := net.DialTimeout("tcp", address, dialTimeout)
		if err == nil || time.Now().After(deadline) {
			return connection, pause > firstPause, err
		}
		time.Sleep(pause)
	}
}

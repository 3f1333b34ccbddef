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
	server, err := connect(address)
	if err != nil {
		say("cannot reach the node SDK server: %v", err)
		return
	}
	defer func() { _ = server.Close() }()
	go func() {
		_, _ = io.Copy(server, game)
		// The game may still be waiting for a response.
		_ = server.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(game, server)
}

func connect(address string) (net.Conn, error) {
	deadline := time.Now().Add(connectTimeout)
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		connection, err := net.DialTimeout("tcp", address, dialTimeout)
		if err == nil || time.Now().After(deadline) {
			return connection, err
		}
		time.Sleep(pause)
	}
}

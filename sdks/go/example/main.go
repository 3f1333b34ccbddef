// A UDP echo game. The message EXIT ends the match.
package main

import (
	"cmp"
	"errors"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"stadion.dev/sdk"
	model "stadion.dev/sdk/pkg/sdk"
)

func main() {
	s, err := sdk.NewSDK()
	check(err)
	defer s.Close()
	check(s.WatchGameServer(func(gs *model.GameServer) { log.Println("State:", gs.GetStatus().GetState()) }))

	// Any client can stop this game, so outside a Pod it listens only on loopback.
	host := os.Getenv("LISTEN_ADDRESS")
	if host == "" && os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		host = "127.0.0.1"
	}
	address := net.JoinHostPort(host, cmp.Or(os.Getenv("PORT"), "7654"))
	conn, err := net.ListenPacket("udp", address)
	check(err)
	check(s.Ready())

	buffer := make([]byte, 1024)
	nextPing := time.Now()
	for text := ""; text != "EXIT"; {
		if time.Until(nextPing) <= 0 {
			check(s.Health())
			nextPing = time.Now().Add(time.Second)
		}
		check(conn.SetReadDeadline(nextPing))
		size, player, err := conn.ReadFrom(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		}
		check(err)
		text = strings.TrimSpace(string(buffer[:size]))
		if _, err := conn.WriteTo([]byte("ACK: "+text+"\n"), player); err != nil {
			log.Println(err)
		}
	}
	check(s.Shutdown())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// writeMany makes numbered writes, a millisecond apart, and returns their names. Over REST, each has a connection of its own.
func (g *game) writeMany(tag string, count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprint("SetLabel/", tag, n))
		g.call(names[n])
		synctest.Sleep(time.Millisecond)
	}
	return names
}

func TestWaitingWritesKeepTheirOrderInEachOutage(t *testing.T) {
	inPod(t, func(p *pod) {
		var names []string
		for _, outage := range []string{"a", "b"} {
			p.server.crash()
			names = append(names, p.game(rest).writeMany(outage, 10)...)
			synctest.Sleep(2 * time.Second)
			p.server.start("1")
			names = append(names, p.game(rest).writeMany(outage+"-new", 2)...)
			synctest.Sleep(time.Second)
			p.expectCalls(names...)
		}
	})
}

func TestGRPCCallsKeepTheirOrderThroughARefusalAndAnOutage(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		p.server.beManual()
		refused := g.writeMany("refused", 3)
		for _, at := range []int{2, 0, 1} {
			p.server.received()[at].refuseAsStopping()
		}
		p.server.crash()
		waiting := g.writeMany("waiting", 3)
		synctest.Sleep(2 * time.Second)
		p.server.startManual("1")
		late := g.writeMany("late", 2)
		synctest.Sleep(time.Second)
		p.expectCalls(slices.Concat(refused, refused, waiting, late)...)
		p.expect("open connections", p.server.openConnections(), 1)
	})
}

func TestAWriteThatIsRefusedLateKeepsItsPlace(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		names := p.game(rest).writeMany("", 2)
		p.server.received()[1].refuseAsStopping()
		p.server.received()[0].refuseAsStopping()
		p.server.restart("1")
		p.expectCalls(append(names, names...)...)
	})
}

func TestAWriteThatIsConnectingLetsARefusedOneGoFirst(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		p.game(rest).call("SetLabel")
		p.server.update(func() { p.server.runTime, p.server.isManual = 100*time.Millisecond, false })
		p.game(rest).call("Shutdown")
		p.server.last().refuseAsStopping()
		synctest.Sleep(time.Second)
		p.expectCalls("SetLabel", "SetLabel", "Shutdown")
	})
}

// A busy SDK server can read two writes that are sent together in either order.
func TestWritesOnNewConnectionsAreARoundTripApart(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.update(func() { p.server.runTime = 100 * time.Millisecond })
		names := p.game(rest).writeMany("", 3)
		for sent := range names {
			synctest.Sleep(100 * time.Millisecond)
			p.expectCalls(names[:sent+1]...)
		}
	})
}

func TestAGRPCReadFollowsTheWritesOfItsConnection(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		p.server.crash()
		g.call("SetLabel")
		synctest.Sleep(2 * time.Second)
		p.server.start("1")
		g.call("GetGameServer")
		synctest.Sleep(time.Second)
		p.expectCalls("SetLabel", "GetGameServer")
	})
}

func TestAWaitingWriteFollowsTheLastOnesResponseOrAShortDelay(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.crash()
		names := p.game(rest).writeMany("", 3)
		p.server.startManual("1")
		synctest.Sleep(20 * time.Millisecond)
		p.expectCalls(names[0])
		p.server.last().respond("{}")
		p.expectCalls(names[:2]...)
		synctest.Sleep(200 * time.Millisecond)
		p.expectCalls(names[:2]...)
		synctest.Sleep(100 * time.Millisecond)
		p.expectCalls(names...)
	})
}

func TestAWriteBehindABacklogCountsAsHeld(t *testing.T) {
	for run, outcome := range map[string]string{"1": "ok", "2": "unavailable"} {
		inPod(t, func(p *pod) {
			g := p.game(rest)
			p.server.crash()
			g.call("SetLabel")
			synctest.Sleep(2 * time.Second)
			p.server.start(run)
			call := g.call("Ready")
			synctest.Sleep(time.Second)
			p.expect("call", call, outcome)
			if run == "1" {
				p.expect("says that it was held", p.server.last().held() != "", true)
			}
		})
	}
}

func TestAGameMayExitWhileItsLastWriteIsBehindABacklog(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.crash()
		p.game(rest).call("SetLabel")
		synctest.Sleep(2 * time.Second)
		p.server.start("1")
		p.game(rest).call("Shutdown").leave()
		synctest.Sleep(time.Second)
		p.expectCalls("SetLabel", "Shutdown")
	})
}

func TestNoCallWaitsForAnothersResponseWhileTheServerIsUp(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		names := []string{"Allocate", "SetLabel", "GetGameServer/1", "GetGameServer/2", "Shutdown"}
		for _, name := range names {
			g.call(name)
		}
		p.expectCalls(names...)
	})
}

func TestReadsPingsStreamsAndReportsPassWaitingWrites(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(rest)
		p.server.crash()
		g.call("SetLabel")
		synctest.Sleep(2 * time.Second)
		p.server.start("1")
		g.call("GetGameServer")
		g.call("WatchGameServer")
		g.call("Report")
		g.callWith("Health", "{}")
		p.socket("GET /watch/gameserver HTTP/1.1\r\nHost: a\r\nName: WebSocket\r\nUpgrade: websocket\r\n\r\n")
		p.game(grpc).call("Ready")
		p.expectCalls("GetGameServer", "WatchGameServer", "Report", "", "WebSocket", "Ready")
	})
}

func TestAWriteTakesItsPlaceWhenItsRequestIsComplete(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.crash()
		slow, _ := p.socket("POST /shutdown HTTP/1.1\r\nHost: a\r\nName: slow\r\nContent-Length: 2\r\n\r\n{")
		p.socket("POST /shutdown HTTP/1.1\r\nHost: a\r\nName: never\r\nContent-Length: 2\r\n\r\n{")
		synctest.Sleep(time.Millisecond)
		p.game(rest).call("SetLabel")
		synctest.Sleep(time.Millisecond)
		_, _ = io.WriteString(slow, "}")
		p.server.restart("1")
		p.expectCalls("SetLabel", "slow")
	})
}

func TestWritesAreOrderedByTheirArrivalEvenIfHandledLater(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		// The second request arrives now, but is handled only after the response to the first.
		p.socket("GET /gameserver HTTP/1.1\r\nHost: a\r\nName: read\r\n\r\nPOST /ready HTTP/1.1\r\nHost: a\r\nName: earlier\r\n\r\n")
		p.server.update(func() { p.server.runTime = time.Second })
		synctest.Sleep(time.Millisecond)
		p.game(rest).call("SetLabel")
		p.server.last().respond("{}")
		p.server.update(func() { p.server.isManual = false })
		synctest.Sleep(5 * time.Second)
		p.expectCalls("read", "earlier", "SetLabel")
	})
}

func TestABacklogCostsFewAttemptsToConnect(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.crash()
		names := g.writeMany("", 40)
		synctest.Sleep(10 * time.Second)
		p.server.start("1")
		synctest.Sleep(time.Second)
		p.expect("calls delivered", len(p.server.received()), len(names))
		p.expect(fmt.Sprint(p.server.dialCount(), " attempts are few"), p.server.dialCount() < 35, true)
	})
}

func TestAGameThatDoesNotReadItsResponseBlocksNoOtherCall(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.crash()
		deaf := p.listeners[rest].dial()
		defer deaf.Close()
		_, _ = io.WriteString(deaf, "GET /gameserver HTTP/1.1\r\nHost: a\r\nName: deaf\r\n\r\n")
		synctest.Wait()
		p.game(rest).call("GetGameServer")
		p.server.startManual("1")
		synctest.Sleep(20 * time.Millisecond)
		p.server.last().write(strings.Repeat("x", 200_000))
		p.expectCalls("deaf", "GetGameServer")
	})
}

func TestAnHTTP2RequestIsWithheldUntilTheLastOneHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frame := func(kind byte, size int) string {
			return string([]byte{byte(size >> 16), byte(size >> 8), byte(size), kind, 0, 0, 0, 0, 1}) + strings.Repeat("\x01", size)
		}
		first := "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0) + frame(1, 20) + frame(0, 0x010203)
		next := frame(1, 300) + frame(0, 5)
		reader := newOrderedReader(strings.NewReader(first + next + next))
		var read recording
		go io.Copy(&read, reader)
		expectRead := func(want string) {
			t.Helper()
			if synctest.Wait(); read.String() != want {
				t.Errorf("read %d bytes, want %d", len(read.String()), len(want))
			}
		}
		synctest.Sleep(40 * time.Millisecond)
		expectRead(first)
		(&link{port: &port{forwarder: &forwarder{}}, reader: reader}).begin(nil, nil)
		expectRead(first + next)
		// No handler begins for a stream that is refused.
		synctest.Sleep(100 * time.Millisecond)
		expectRead(first + next + next)
	})
}

package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRESTReadsShareAConnectionThatNoWriteUses(t *testing.T) {
	inPod(t, func(p *pod) {
		for range 5 {
			g := p.game(rest)
			p.expect("read", g.call("GetGameServer"), "ok")
			g.exit()
		}
		p.expect("connections made", p.server.dialCount(), 1)
		p.game(rest).call("Ready")
		p.expect("connections made", p.server.dialCount(), 2)
	})
}

func TestABurstOfReadsSucceedsAndLeavesFewConnections(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.update(func() { p.server.runTime = time.Millisecond })
		p.server.beManual()
		var reads []*result
		for range 60 {
			reads = append(reads, p.game(rest).call("GetGameServer"))
		}
		synctest.Sleep(time.Second)
		for _, r := range p.server.received() {
			r.respond("{}")
		}
		p.expect("reads that succeeded", strings.Count(fmt.Sprint(reads), "ok"), 60)
		p.expect("open connections", p.server.openConnections(), 4)
	})
}

func TestAReadOnASharedConnectionThatJustClosedHasMetNoOutage(t *testing.T) {
	for _, run := range []string{"1", ""} {
		inPod(t, func(p *pod) {
			p.restartAs(run)
			g := p.game(rest)
			g.call("GetGameServer")
			p.server.update(func() { p.server.run, p.server.isManual = "2", true })
			read := g.call("GetGameServer")
			r := p.server.last()
			r.do(true, func() { panic(http.ErrAbortHandler) })
			p.server.last().respond("{}")
			p.expect("read", read, "ok")
			p.expect("run", p.server.last().run, "2")
		})
	}
}

func TestAReadUsesNoConnectionOfAnEarlierRun(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(rest)
		p.server.beManual()
		g.call("GetGameServer/idle")
		g.call("GetGameServer/slow")
		p.server.received()[0].respond("{}")
		p.server.update(func() { p.server.run, p.server.isManual = "2", false })
		p.game(rest).call("Ready")
		p.server.received()[1].respond("{}")
		g.call("GetGameServer")
		p.expect("run", p.server.last().run, "2")
		p.expect("open connections", p.server.openConnections(), 2)
	})
}

func TestAWaitingReadUsesNoConnectionOfALaterRun(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.crash()
		read := p.game(rest).call("GetGameServer")
		p.server.start("2")
		p.ping()
		synctest.Sleep(time.Second)
		p.expect("read", read, "unavailable")
	})
}

func TestARunnersReportClosesTheSharedConnections(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		p.game(rest).call("GetGameServer")
		p.game(rest).call("GetGameServer")
		for _, r := range p.server.received() {
			r.respond("{}")
		}
		p.game(rest).call("Report")
		p.expect("open connections", p.server.openConnections(), 1)
	})
}

func TestPollsDuringAnOutageLeaveRoomForWrites(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(rest)
		p.server.crash()
		var reads []*result
		for range 140 {
			reads = append(reads, g.call("GetGameServer"))
			synctest.Sleep(50 * time.Millisecond)
		}
		write := g.call("Shutdown")
		p.server.restart("1")
		p.expect("write", write, "ok")
		p.expect("older reads that failed", strings.Count(fmt.Sprint(reads[:90]), "unavailable"), 90)
		p.expect("newest reads that succeeded", strings.Count(fmt.Sprint(reads[90:]), "ok"), 50)
	})
}

func TestReadsThatHaveNotWaitedAreNotFailed(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		var reads []*result
		for range 52 {
			reads = append(reads, p.game(rest).call("GetGameServer"))
			synctest.Sleep(100 * time.Millisecond)
		}
		p.expect("open reads", strings.Count(fmt.Sprint(reads), "open"), 52)
	})
}

func TestTheOldestOfTooManyReadsFailsInAnyKindOfOutage(t *testing.T) {
	for _, isSilent := range []bool{false, true} {
		inPod(t, func(p *pod) {
			if p.server.update(func() { p.server.runTime = 10 * time.Second }); !isSilent {
				p.server.crash()
			}
			g := p.game(rest)
			oldest := g.call("GetGameServer")
			if isSilent {
				synctest.Sleep(time.Second)
			}
			for range 49 {
				g.call("GetGameServer")
			}
			p.expect("oldest of 50", oldest, "open")
			g.call("GetGameServer")
			p.expect("oldest of 51", oldest, "unavailable")
		})
	}
}

func TestCallsWhoseCallersHaveLeftFreeTheirPlaces(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		p.server.crash()
		g.call("Ready")
		for range 3 {
			synctest.Sleep(time.Second)
			for range 60 {
				g.call("SetLabel").leave()
			}
		}
		last := g.call("Shutdown")
		p.server.restart("1")
		p.expect("last call", last, "ok")
		p.expectCalls("Ready", "Shutdown")
	})
}

func TestAtMost128CallsAreOpen(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		other := p.game(grpc)
		for range 127 {
			other.call("SetLabel")
		}
		p.expect("128th call", g.call("Allocate"), "open")
		for range 2 {
			p.expect("129th call", g.call("Shutdown"), "exhausted")
		}
		p.server.last().respond("")
		g.call("Ready")
		p.expect("call after one has ended", p.server.last().Header.Get("Name"), "Ready")
	})
}

func TestLargeMessagesShareThreeMebibytes(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		large := strings.Repeat("x", 1200<<10)
		for range 2 {
			p.server.crash()
			calls := []*result{g.callWith("SetLabel", large), g.callWith("SetLabel", large), g.callWith("SetLabel", large), g.call("Ready")}
			p.server.restart("1")
			p.expect("calls", calls, "[ok ok exhausted ok]")
		}
	})
}

func TestASmallMessageAlwaysHasRoom(t *testing.T) {
	var shared budget
	if err := (&buffer{budget: &shared}).reserve(3 << 20); err != nil {
		t.Fatal(err)
	}
	if _, err := (&buffer{budget: &shared}).Write(make([]byte, 4096)); err != nil {
		t.Errorf("4096 bytes: %v", err)
	}
	if _, err := (&buffer{budget: &shared}).Write(make([]byte, 4097)); err == nil {
		t.Error("4097 bytes were accepted")
	}
}

func TestAGameWithManyConnectionsKeepsTheOneThatCarriesItsStreams(t *testing.T) {
	inPod(t, func(p *pod) {
		for range 20 {
			p.socket("")
		}
		g := p.game(grpc)
		g.healthStream()
		for range 3 {
			p.expect("call", g.call("SetLabel"), "ok")
		}
		p.expect("connections made", p.server.dialCount(), 1)
	})
}

func TestAGameThatLeaksConnectionsHoldsFewToTheServer(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		slow := g.call("Allocate")
		for range 40 {
			p.game(g.protocol).call("SetLabel")
			p.server.last().respond("")
		}
		p.expect(fmt.Sprint(p.server.openConnections(), " connections are few"), p.server.openConnections() <= 12, true)
		p.server.received()[0].respond("")
		p.expect("slow call", slow, "ok")
		g.call("Ready")
		p.expect("next call", p.server.last().Header.Get("Name"), "Ready")
	})
}

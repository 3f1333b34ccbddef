package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWatchPassesOnWholeMessagesAndNoneTwiceAcrossRestarts(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		ready, allocated := g.message("Ready"), g.message(strings.Repeat("Allocated", 1000))
		watch := g.call("WatchGameServer")
		p.server.last().write(ready + allocated[:3000])
		p.expect("messages", &watch.body, ready)
		p.server.restart("1")
		p.server.last().write(ready + allocated[:3])
		p.server.last().write(allocated[3:])
		p.expect("messages after a restart", &watch.body, ready+allocated)
		p.server.restart("1")
		p.server.last().write(allocated)
		p.expect("messages after the second restart", &watch.body, ready+allocated)
		p.server.restart("1")
		p.server.last().write(ready + ready)
		p.expect("messages after a change during an outage", &watch.body, ready+allocated+ready+ready)
		p.expect("watch", watch, "open")
	})
}

func TestAWatchOutlastsAnOrderlyStopALongOutageAndRefusals(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		watch := g.callWith("WatchGameServer", "request")
		p.server.last().write(g.message("Ready"))
		p.server.last().respond("")
		synctest.Sleep(time.Second)
		p.server.last().refuseAsStopping()
		p.server.crash()
		synctest.Sleep(time.Minute)
		p.server.restart("none")
		p.expect("attempts that a server got", len(p.server.received()), 2)
		p.server.update(func() { p.server.run = "1" })
		synctest.Sleep(time.Second)
		p.server.last().fail(8, 429, "too many calls")
		synctest.Sleep(time.Second)
		p.server.last().write(g.message("Allocated"))
		p.expect("request", &p.server.last().body, "request")
		p.expect("messages", &watch.body, g.message("Ready")+g.message("Allocated"))
		p.expect("watch", watch, "open")
	})
}

func TestAWatchReopensQuicklyAfterEachRestart(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		g.call("WatchGameServer")
		p.server.restart("1")
		p.server.crash()
		p.server.start("1")
		synctest.Sleep(20 * time.Millisecond)
		p.expect("attempts that a server got", len(p.server.received()), 3)
	})
}

func TestAWatchEndsWithItsRunWithoutAnError(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		watch := g.call("WatchGameServer")
		p.server.last().write(g.message("Allocated"))
		unanswered := g.call("WatchGameServer")
		p.server.restart("2")
		p.expect("watch", watch, "ok")
		p.expect("watch without a message", unanswered, "unavailable")
		p.expectCalls("WatchGameServer", "WatchGameServer")
	})
}

func TestAWatchEndsWithAServerThatNamesNoRun(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.restartAs("")
		stopped := g.call("WatchGameServer")
		p.server.last().write(g.message("Ready"))
		p.server.last().respond("")
		p.expect("watch after an orderly stop", stopped, "ok")
		cut := g.call("WatchGameServer")
		p.server.last().write(g.message("Ready"))
		p.server.restart("")
		p.expect("watch after a crash", cut, map[protocol]string{grpc: "unavailable", rest: "broken"}[g.protocol])
	})
}

func TestANewWatchIsToldOfARefusal(t *testing.T) {
	for _, run := range []string{"1", "none"} {
		inEachProtocol(t, func(p *pod, g *game) {
			if run == "none" {
				p.restartAs("")
			}
			p.server.restart(run)
			watch := g.call("WatchGameServer")
			p.server.last().deny()
			p.expect("watch", watch, "denied")
		})
	}
}

func TestAWatchEndsAtItsDeadlineAsTheServerWouldEndIt(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		request := g.request("WatchGameServer", nil)
		request.Header.Set("Grpc-Timeout", "1S")
		watch := g.send(request)
		p.server.last().write(g.message("Ready"))
		synctest.Sleep(time.Second)
		p.expect("watch", watch, map[protocol]string{grpc: "too late", rest: "ok"}[g.protocol])
	})
}

func TestAWatchThatTheGameCancelsIsClosedAndNotReopened(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		g.call("WatchGameServer").leave()
		p.expect("is open", p.server.last().isOpen(), false)
		watch := g.call("WatchGameServer")
		p.server.crash()
		watch.leave()
		p.server.restart("1")
		p.expectCalls("WatchGameServer", "WatchGameServer")
	})
}

func TestAWatchKeepsNoRoomForAMessageThatIsDeliveredOrCutOff(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		large := g.message(strings.Repeat("x", 1600<<10))
		first := g.call("WatchGameServer")
		p.server.last().write(large[:100])
		p.server.restart("1")
		p.server.last().write(large)
		second := g.call("WatchGameServer")
		p.server.last().write(large)
		p.expect("bytes", []int{len(first.body.String()), len(second.body.String())}, []int{len(large), len(large)})
	})
}

func TestAWatchStartsAgainIfAMessageHasNoRoom(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		watch := g.call("WatchGameServer")
		p.server.last().write("\x00\xff\xff\xff\xff")
		synctest.Sleep(time.Second)
		p.expect("the first attempt is open", p.server.received()[0].isOpen(), false)
		p.server.last().write(g.message("Allocated"))
		p.expect("messages", &watch.body, g.message("Allocated"))
	})
}

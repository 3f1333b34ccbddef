package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// ping is one message of a health stream. Whitespace between JSON values is not passed on.
func (g *game) ping(text string) string {
	return strings.TrimSuffix(g.message(`{"n":"`+text+`"}`), "\n")
}

func (g *game) healthStream() *result {
	stream := g.stream("Health")
	synctest.Sleep(100 * time.Millisecond)
	return stream
}

func TestAHealthStreamIsReopenedAndNoPingIsMadeUp(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		stream := g.healthStream()
		p.server.restart("1")
		p.expect("says that the game has pinged", p.server.last().Header.Get("Stadion-Pinged"), "")
		stream.write(g.ping("1"))
		stream.write(g.ping("2"))
		p.expect("pings", &p.server.last().body, g.ping("1")+g.ping("2"))
		for range 2 {
			p.server.restart("1")
			synctest.Sleep(time.Minute)
			p.expect("says that the game has pinged", p.server.last().Header.Get("Stadion-Pinged"), "true")
			p.expect("pings after a restart", &p.server.last().body, "")
		}
		stream.write(g.ping("3"))
		p.expect("pings", &p.server.last().body, g.ping("3"))
		p.expectCalls("Health", "Health", "Health", "Health")
		p.expect("stream", stream, "open")
	})
}

func TestOnePingOfAStreamWaitsThroughALongOutage(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		stream := g.healthStream()
		p.server.crash()
		for range 60 {
			stream.write(g.ping("1"))
			synctest.Sleep(time.Second)
		}
		p.server.restart("1")
		p.expect("pings", &p.server.last().body, g.ping("1"))
		p.expect("stream", stream, "open")
	})
}

func TestAHealthStreamDelaysNoCallOfItsConnection(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		g.healthStream()
		p.expect("call", g.call("Ready"), "ok")
		p.server.crash()
		call := g.call("Allocate")
		p.server.restart("1")
		p.expect("call after a restart", call, "ok")
		p.expect("open connections", p.server.openConnections(), 1)
	})
}

func TestOnlyANewHealthStreamIsToldOfARefusal(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		refused := g.healthStream()
		p.server.last().deny()
		p.expect("new stream", refused, "denied")
		stream := g.healthStream()
		p.server.restart("none")
		p.expectCalls("Health", "Health")
		p.server.restart("1")
		for range 2 {
			p.server.last().fail(8, 429, "too many calls")
			synctest.Sleep(time.Second)
		}
		stream.write(g.ping("1"))
		p.expect("pings", &p.server.last().body, g.ping("1"))
		p.expect("reopened stream", stream, "open")
	})
}

func TestAHealthStreamEndsWithItsRun(t *testing.T) {
	for _, runs := range [][2]string{{"1", "2"}, {"", ""}} {
		inEachProtocol(t, func(p *pod, g *game) {
			p.restartAs(runs[0])
			stream := g.healthStream()
			p.server.restart(runs[1])
			p.expect("stream", stream, "unavailable")
			p.expectCalls("Health")
		})
	}
}

func TestAHealthStreamEndsWithItsGame(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		g.healthStream().write(g.ping("1"))
		g.exit()
		p.expect("is open", p.server.last().isOpen(), false)
		p.server.restart("1")
		p.expectCalls("Health")
	})
}

func TestAHealthStreamThatTheGameCompletesIsLikeAUnaryCall(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		complete := func() *result {
			stream := g.healthStream()
			stream.write(g.ping("1"))
			stream.endRequest()
			return stream
		}
		p.expect("stream", complete(), "ok")
		p.expect("pings", &p.server.last().body, g.ping("1"))

		p.server.beManual()
		complete().leave()
		synctest.Sleep(200 * time.Millisecond)
		p.expect("is open just after its caller has left", p.server.last().isOpen(), true)
		synctest.Sleep(100 * time.Millisecond)
		p.expect("is open", p.server.last().isOpen(), false)

		stream := complete()
		p.server.crash()
		p.server.startManual("1")
		synctest.Sleep(time.Second)
		p.server.last().deny()
		p.expect("stream that the next server refuses", stream, "denied")

		p.server.crash()
		stream = complete()
		synctest.Sleep(29 * time.Second)
		p.expect("stream in an outage", stream, "open")
		synctest.Sleep(time.Second)
		p.expect("stream after 30 seconds", stream, "unavailable")
	})
}

func TestAPingOfAStreamIsLimitedTo4096Bytes(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		padding := strings.Repeat("x", 4096-len(g.ping("")))
		stream := g.healthStream()
		stream.write(g.ping(padding))
		stream.write(g.ping(padding))
		p.expect("bytes", len(p.server.last().body.String()), 2*4096)
		stream.write(g.ping(padding + "x"))
		p.expect("stream", stream, "exhausted")
	})
}

func TestHalfAPingIsNotPassedOn(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		stream := g.healthStream()
		stream.write(g.ping("1")[:7])
		stream.endRequest()
		p.expect("pings", &p.server.last().body, "")
	})
}

func TestARESTStreamKeepsItsConnectionOnlyIfItIsComplete(t *testing.T) {
	inPod(t, func(p *pod) {
		complete := p.game(rest).healthStream()
		complete.endRequest()
		refused := p.game(rest).healthStream()
		p.server.last().deny()
		synctest.Sleep(time.Second)
		p.expect("streams", []*result{complete, refused}, "[ok denied]")
		p.expect("close their connections", []bool{complete.response.Close, refused.response.Close}, "[false true]")
	})
}

func TestARESTStreamThatIsNotJSONIsRefusedAndClosed(t *testing.T) {
	inPod(t, func(p *pod) {
		stream := p.game(rest).healthStream()
		stream.write("ping")
		p.expect("stream", stream, "invalid")
		p.expect("closes its connection", stream.response.Close, true)
	})
}

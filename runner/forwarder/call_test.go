package main

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestACallAndItsResponsePassUnchanged(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		for _, size := range []int{0, 1, 4095, 4096, 4097, 100_000} {
			text := strings.Repeat("0123456789", 10_000)[:size]
			call := g.callWith("SetLabel", text)
			r := p.server.last()
			p.expect("request", r.body.String(), text)
			p.expect("time held", r.held(), "")
			r.do(false, func() { r.w.Header().Set("Grpc-Metadata-Note", "kept") })
			r.respond(text)
			p.expect("call", call, "ok")
			p.expect("response", call.body.String(), text)
			p.expect("header", call.response.Header.Get("Grpc-Metadata-Note"), "kept")
		}
		p.expect("connections made", p.server.dialCount(), 1)
	})
}

func TestRoutesPassUnchanged(t *testing.T) {
	inPod(t, func(p *pod) {
		for _, route := range []string{"GET /gameserver?probe=true", "PATCH /v1beta1/lists/a%2Fb", "POST /stadion/runner?"} {
			p.game(rest).call(route)
			p.expect("route", p.server.last().Method+" "+p.server.last().RequestURI, route)
		}
	})
}

func TestConnectionHeadersAreNotPassedOn(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		_, received := p.socket("POST /ready HTTP/1.1\r\nHost: http://localhost:9358\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n" +
			"Keep-Alive: timeout=1\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n{}")
		r := p.server.last()
		for _, name := range []string{"Connection", "Upgrade", "Keep-Alive", "Expect"} {
			p.expect(name, r.Header.Get(name), "")
		}
		r.do(true, func() { r.w.Header().Set("Keep-Alive", "timeout=5") })
		p.expect("has succeeded", strings.Contains(received.String(), "200 OK"), true)
		p.expect("has Keep-Alive", strings.Contains(received.String(), "Keep-Alive"), false)
	})
}

func TestAGRPCMessageMayLookLikeAHostHeader(t *testing.T) {
	inPod(t, func(p *pod) {
		p.game(grpc).callWith("SetLabel", "\nhost: value")
		p.expect("request", p.server.last().body.String(), "\nhost: value")
	})
}

func TestAnErrorIsPassedOnAndNotRepeated(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		call := g.call("Ready")
		p.server.last().fail(14, 503, "failed to update the GameServer")
		p.expect("call", call, "unavailable")
		if g.protocol == grpc {
			p.expect("Content-Length", call.response.Header["Content-Length"], "[]")
		}
		read := g.call("GetGameServer")
		p.server.last().respond(`{"note":"the SDK server is stopping"}`)
		p.expect("read that quotes a refusal", read, "ok")
		synctest.Sleep(time.Minute)
		p.expectCalls("Ready", "GetGameServer")
	})
}

func TestACallWaitsForTheServerAndSaysHowLong(t *testing.T) {
	for outage, delay := range map[time.Duration]time.Duration{10 * time.Millisecond: 20 * time.Millisecond, 29 * time.Second: 500 * time.Millisecond} {
		inEachProtocol(t, func(p *pod, g *game) {
			g.call("Allocate")
			p.server.crash()
			call := g.callWith("Ready", "body")
			synctest.Sleep(outage)
			p.expect("call", call, "open")
			p.server.start("1")
			synctest.Sleep(delay)
			p.expect("call", call, "ok")
			p.expectCalls("Allocate", "Ready")
			p.expect("request", p.server.last().body.String(), "body")
			held, _ := time.ParseDuration(p.server.last().held() + "ms")
			p.expect(fmt.Sprint("held for ", held, " in an outage of ", outage), outage <= held && held <= outage+delay, true)
			g.call("Shutdown")
			p.expect("time held after the outage", p.server.last().held(), "")
		})
	}
}

func TestASlowConnectionCountsAsAnOutage(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.update(func() { p.server.dialTime = time.Second })
		g.call("Ready")
		synctest.Sleep(time.Second)
		p.expect("time held", p.server.last().held(), 1000)
	})
}

func TestACallFailsAfterWaitingForThirtySeconds(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.crash()
		write, read := g.call("Shutdown"), g.call("GetGameServer")
		synctest.Sleep(30*time.Second - time.Millisecond)
		p.expect("calls", []*result{write, read}, "[open open]")
		synctest.Sleep(time.Millisecond)
		p.expect("calls", []*result{write, read}, "[unavailable unavailable]")
		p.expect("type", write.response.Header.Get("Content-Type"), map[protocol]string{grpc: "application/grpc", rest: "application/json"}[g.protocol])
		p.server.restart("1")
		p.expect("next call", g.call("Ready"), "ok")
		p.expectCalls("Ready")
	})
}

func TestACallThatWasSentHasNoTimeLimit(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		report := p.game(rest).call("Report")
		synctest.Sleep(time.Hour)
		p.server.last().respond("stop")
		p.expect("order", report.body.String(), "stop")
	})
}

func TestADeadlineCountsFromTheStartOfTheCall(t *testing.T) {
	timeouts := map[string]time.Duration{"1H": time.Hour, "2M": 2 * time.Minute, "5S": 5 * time.Second,
		"5000m": 5 * time.Second, "5000000u": 5 * time.Second}
	for text, timeout := range timeouts {
		for _, name := range []string{"Ready", "WatchGameServer"} {
			inPod(t, func(p *pod) {
				g := p.game(grpc)
				p.server.crash()
				request := g.request(name, nil)
				request.Header.Set("Grpc-Timeout", text)
				call := g.send(request)
				synctest.Sleep(time.Second)
				p.server.startManual("1")
				synctest.Sleep(timeout - time.Second - time.Millisecond)
				p.expect(name+" just before "+text, call, "open")
				synctest.Sleep(time.Millisecond)
				p.expect(name+" after "+text, call, "too late")
			})
		}
	}
}

func TestACallPastItsDeadlineIsNotDelivered(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		p.server.crash()
		request := g.request("Shutdown", nil)
		request.Header.Set("Grpc-Timeout", "100m")
		call := g.send(request)
		p.server.restart("1")
		p.expect("call", call, "too late")
		p.expectCalls()
	})
}

func TestAnInvalidDeadlineIsLeftToTheServer(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		for _, text := range []string{"S", "0x", "00", "-1S"} {
			request := g.request("Ready", nil)
			request.Header.Set("Grpc-Timeout", text)
			p.expect(text, g.send(request), "ok")
		}
	})
}

func TestAWaitingCallIsDroppedWhenItsCallerLeaves(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.crash()
		first, second, third := g.call("Shutdown/1"), g.call("Shutdown/2"), g.call("Ready")
		synctest.Sleep(time.Second)
		second.leave()
		first.leave()
		p.server.restart("1")
		p.expect("call that stayed", third, "ok")
		p.expectCalls("Ready")
	})
}

func TestACallIsDroppedIfItsCallerLeavesDuringTheAttemptThatSucceeds(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.crash()
		call := g.call("Shutdown")
		p.server.start("1")
		p.server.update(func() { p.server.runTime = time.Second })
		synctest.Sleep(500 * time.Millisecond)
		call.leave()
		synctest.Sleep(time.Minute)
		p.expectCalls()
	})
}

func TestTheLastCallOfAGameThatExitsReachesOnlyItsOwnRun(t *testing.T) {
	for run, delivered := range map[string][]string{"1": {"Shutdown"}, "2": nil} {
		inEachProtocol(t, func(p *pod, g *game) {
			p.server.update(func() { p.server.run, p.server.runTime = run, time.Second })
			g.call("Shutdown")
			g.exit()
			synctest.Sleep(2 * time.Second)
			p.expectCalls(delivered...)
			p.expect("open connections", p.server.openConnections(), 0)
		})
	}
}

func TestASentCallOutlastsItsCallerBriefly(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		g.call("Shutdown")
		g.exit()
		synctest.Sleep(200 * time.Millisecond)
		p.expect("is open", p.server.last().isOpen(), true)
		synctest.Sleep(100 * time.Millisecond)
		p.expect("is open", p.server.last().isOpen(), false)
		p.expect("open connections", p.server.openConnections(), 0)
	})
}

func TestACrashRepeatsReadsAndFailsWrites(t *testing.T) {
	for name, routes := range map[protocol]map[string]bool{
		grpc: {
			"GetGameServer": true, "Ready": false, "Allocate": false, "Shutdown": false, "SetLabel": false,
			"POST /agones.dev.sdk.SDK/GetList":                 true,
			"POST /agones.dev.sdk.SDK/AddListValue":            false,
			"POST /agones.dev.sdk.beta.SDK/GetCounter":         true,
			"POST /agones.dev.sdk.alpha.SDK/IsPlayerConnected": true,
			"POST /agones.dev.sdk.beta.SDK/UpdateCounter":      false,
			"POST /agones.dev.sdk.alpha.SDK/PlayerConnect":     false,
		},
		rest: {
			"GetGameServer": true, "Ready": false, "SetLabel": false, "Report": false,
			"GET /v1beta1/counters/kills": true, "PATCH /v1beta1/counters/kills": false,
			"GET /lists/players": true, "POST /lists/players:addValue": false,
		},
	} {
		for route, isRead := range routes {
			for _, hasBegun := range []bool{false, true} {
				inPod(t, func(p *pod) {
					p.server.beManual()
					call := p.game(name).call(route)
					if hasBegun {
						p.server.last().write("half a resp")
					}
					p.server.restart("1")
					if isRead {
						p.expect(route, call.String()+" "+call.body.String(), "ok {}")
						p.expectCalls(route, route)
					} else {
						p.expect(route, call, "unavailable")
						p.expectCalls(route)
					}
				})
			}
		}
	}
}

func TestAWriteIsNotRepeatedEvenIfGoTakesItForHarmless(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(rest)
		p.server.beManual()
		request := g.request("Shutdown", nil)
		request.Header.Set("Idempotency-Key", "key")
		call := g.send(request)
		p.server.last().do(true, func() { panic(http.ErrAbortHandler) })
		synctest.Sleep(time.Second)
		p.expect("call", call, "unavailable")
		p.expectCalls("Shutdown")
	})
}

func TestALargeResponseThatACrashCutsIsNoSuccess(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		g.call("GetGameServer/earlier")
		p.server.beManual()
		call := g.call("GetGameServer")
		p.server.last().write(strings.Repeat("x", 10_000))
		p.server.restart("1")
		p.expect("call", call, map[protocol]string{grpc: "unavailable", rest: "broken"}[g.protocol])
		p.expectCalls("GetGameServer/earlier", "GetGameServer")
	})
}

func TestAWriteThatAStoppingServerRefusesGoesToTheNext(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		call := g.callWith("SetLabel", "body")
		p.server.last().refuseAsStopping()
		p.expect("connections to the stopping server", p.server.openConnections(), 0)
		p.server.restart("1")
		p.expect("call", call, "ok")
		p.expectCalls("SetLabel", "SetLabel")
		p.expect("request", p.server.last().body.String(), "body")
		held, _ := strconv.Atoi(p.server.last().held())
		p.expect("was held for the whole outage", held >= 1000, true)
	})
}

func TestARefusalDoesNotCutTheOtherCallsOfItsConnection(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(grpc)
		p.server.beManual()
		applied := g.call("Allocate")
		g.call("SetLabel")
		p.server.last().refuseAsStopping()
		p.server.received()[0].respond("")
		p.expect("call that was under way", applied, "ok")
		p.expect("connections to the stopping server", p.server.openConnections(), 0)
	})
}

func TestNoWaitingCallReachesAnotherRun(t *testing.T) {
	for _, run := range []string{"2", ""} {
		inEachProtocol(t, func(p *pod, g *game) {
			p.server.beManual()
			calls := []*result{g.call("GetGameServer"), g.call("Shutdown/refused")}
			p.server.last().refuseAsStopping()
			p.server.crash()
			calls = append(calls, g.call("Shutdown/first"), g.call("Shutdown/second"))
			p.server.restart(run)
			p.expect("calls", calls, "[unavailable unavailable unavailable unavailable]")
			p.expect("new call", g.call("Ready"), "ok")
			p.expectCalls("GetGameServer", "Shutdown/refused", "Ready")
		})
	}
}

func TestARefusedCallReachesNoOtherRunThatIsServedAtOnce(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.beManual()
		call := g.call("Shutdown")
		p.server.update(func() { p.server.run = "2" })
		p.server.last().refuseAsStopping()
		synctest.Sleep(time.Second)
		p.expect("call", call, "unavailable")
		p.expectCalls("Shutdown")
	})
}

func TestAWaitingWriteIsDeliveredIfAConnectionClosesJustBeforeItIsSent(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		p.game(rest).call("SetLabel")
		p.server.update(func() { p.server.runTime = 100 * time.Millisecond })
		call := p.game(rest).call("Shutdown")
		p.server.last().refuseAsStopping()
		// The second write has connected, and waits for the first.
		synctest.Sleep(102 * time.Millisecond)
		p.server.restart("1")
		p.expect("call", call, "ok")
	})
}

func TestAWriteMovesOnFromAConnectionThatTakesNoMoreCalls(t *testing.T) {
	for _, isOnItsWay := range []bool{false, true} {
		inPod(t, func(p *pod) {
			g := p.game(grpc)
			g.call("WatchGameServer")
			p.server.last().write(g.message("Ready"))
			var call *result
			if isOnItsWay {
				p.server.update(func() { p.server.nextReadTime = time.Second })
				call = g.call("Shutdown")
			}
			stopping := p.server.http
			defer stopping.Close()
			go stopping.Shutdown(p.Context())
			synctest.Sleep(time.Millisecond)
			p.server.start("1")
			if !isOnItsWay {
				call = g.call("Shutdown")
			}
			synctest.Sleep(2 * time.Second)
			p.expect("call", call, "ok")
			p.expectCalls("WatchGameServer", "Shutdown")
		})
	}
}

func TestTheFirstCallOfTheNextRunIsDeliveredAndCanBeRepeated(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.crash()
		p.server.startManual("2")
		call := g.call("Ready")
		p.server.last().refuseAsStopping()
		p.server.restart("2")
		p.expect("call", call, "ok")
		p.server.crash()
		call = g.call("Allocate")
		p.server.restart("2")
		p.expect("call in the next outage", call, "ok")
	})
}

func TestACallFromBeforeAnyRunWasNamedGoesToTheFirstServer(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.restartAs("")
		p.server.crash()
		call := g.call("Ready")
		p.server.restart("3")
		p.expect("call", call, "ok")
	})
}

func TestNothingIsRepeatedIfTheServerNamesNoRun(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.restartAs("")
		p.server.beManual()
		read, write := g.call("GetGameServer"), g.call("Shutdown")
		p.server.last().refuseAsStopping()
		p.server.restart("")
		p.expect("calls", []*result{read, write}, "[unavailable unavailable]")
		p.expectCalls("GetGameServer", "Shutdown")
	})
}

func TestAServerThatDoesNotKnowThePodRefusesACallAndEndsNoRun(t *testing.T) {
	inEachProtocol(t, func(p *pod, g *game) {
		p.server.crash()
		call := g.call("Ready")
		p.server.startManual("none")
		synctest.Sleep(time.Second)
		p.server.last().deny()
		p.expect("call", call, "denied")
		p.server.crash()
		call = g.call("Ready")
		p.server.restart("1")
		p.expect("call that waited for a server that knows the Pod", call, "ok")
	})
}

func TestAnotherServiceIsPassedOnBeforeItsRequestEnds(t *testing.T) {
	inPod(t, func(p *pod) {
		p.expect("call", p.game(grpc).stream("POST /grpc.reflection.v1.ServerReflection/ServerReflectionInfo"), "ok")
	})
}

func TestARequestThatIsCutOffIsNotDelivered(t *testing.T) {
	inPod(t, func(p *pod) {
		socket, _ := p.socket("POST /shutdown HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{")
		_ = socket.Close()
		synctest.Sleep(time.Second)
		p.expectCalls()
	})
}

func TestAWebSocketIsRelayedAndEndsWithEitherSide(t *testing.T) {
	for _, closer := range []string{"game", "server"} {
		inPod(t, func(p *pod) {
			p.server.beManual()
			socket, received := p.socket("GET /watch/gameserver HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: WebSocket\r\n\r\n")
			r := p.server.last()
			p.expect("upgrade", r.Header.Get("Connection")+" "+r.Header.Get("Upgrade"), "Upgrade websocket")
			const accepted = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: key\r\nUpgrade: websocket\r\n\r\n"
			var fromGame recording
			r.do(true, func() {
				server, _, _ := http.NewResponseController(r.w).Hijack()
				_, _ = fmt.Fprint(server, accepted+"update")
				go func() {
					defer server.Close()
					for part := make([]byte, 16); !strings.HasSuffix(fromGame.String(), "server"); {
						count, err := server.Read(part)
						if _, _ = fromGame.Write(part[:count]); err != nil {
							_, _ = fmt.Fprint(&fromGame, "(closed)")
							return
						}
					}
				}()
			})
			synctest.Sleep(time.Minute)
			p.expect("at the game", received, accepted+"update")
			_, _ = fmt.Fprint(socket, closer)
			if closer == "game" {
				_ = socket.Close()
			}
			synctest.Sleep(time.Second)
			p.expect("at the server", &fromGame, map[string]string{"game": "game(closed)", "server": "server"}[closer])
			p.expect("at the game", received, accepted+"update(closed)")
		})
	}
}

func TestOnlyALongOutageIsLogged(t *testing.T) {
	inPod(t, func(p *pod) {
		for _, each := range []struct{ seconds, lines int }{{4, 0}, {20, 2}, {4, 2}, {20, 4}} {
			p.server.crash()
			p.game(rest).call("Ready")
			synctest.Sleep(time.Duration(each.seconds) * time.Second)
			p.server.start("1")
			synctest.Sleep(time.Minute)
			p.expect(p.log.String(), strings.Count(p.log.String(), "\n"), each.lines)
		}
	})
}

package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func (p *pod) ping() *result { return p.game(rest).callWith("Health", "{}") }

func (p *pod) pingCount() int { return len(p.server.received()) }

func TestPingsOnEveryFrameAreMergedAndNoneIsMadeUp(t *testing.T) {
	for name, body := range map[string]func() io.Reader{
		"with a length": func() io.Reader { return strings.NewReader(" {}\n") },
		"chunked":       func() io.Reader { return io.MultiReader(strings.NewReader("{}")) },
	} {
		t.Run(name, func(t *testing.T) {
			inPod(t, func(p *pod) {
				g := p.game(rest)
				for range 2 {
					before := p.pingCount()
					for range 60 {
						ping := g.send(g.request("Health", body()))
						p.expect("ping", ping.String()+" "+ping.body.String(), "ok {}")
						synctest.Sleep(16 * time.Millisecond)
					}
					sent := p.pingCount() - before
					p.expect(fmt.Sprint(sent, " pings in a second are enough and few"), 2 <= sent && sent <= 5, true)
					synctest.Sleep(time.Minute)
					p.expect("pings after the game's last", p.pingCount()-before-sent, 1)
				}
				r := p.server.last()
				p.expect("request", fmt.Sprint(r.Method, " ", r.URL, " ", &r.body), "POST /health {}")
				p.expect("connections made", p.server.dialCount(), 1)
			})
		})
	}
}

func TestASinglePingIsSentOnce(t *testing.T) {
	inPod(t, func(p *pod) {
		p.ping()
		synctest.Sleep(time.Minute)
		p.expect("pings", p.pingCount(), 1)
	})
}

func TestWhatIsNotOnePingIsLeftToTheServer(t *testing.T) {
	inPod(t, func(p *pod) {
		g := p.game(rest)
		p.ping()
		for _, body := range []string{"", "[]", "{", "{}{}"} {
			g.callWith("Health", body)
		}
		g.callWith("PUT /health", "{}")
		g.callWith("Ready", "{}")
		g.send(g.request("Health", io.MultiReader(strings.NewReader("[]"))))
		g.send(g.request("Health", io.MultiReader(strings.NewReader("{}{}"))))
		p.expectCalls("", "Health", "Health", "Health", "Health", "PUT /health", "Ready", "Health", "Health")
	})
}

func TestPingsSucceedInAnOutageUntilOneHasWaitedForThirtySeconds(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.crash()
		first := p.ping()
		synctest.Sleep(29 * time.Second)
		p.expect("pings", []*result{first, p.ping()}, "[open ok]")
		synctest.Sleep(2 * time.Second)
		p.expect("pings", []*result{first, p.ping()}, "[unavailable unavailable]")
		p.server.start("1")
		for step := 0; step < 10 && p.pingCount() == 0; step++ {
			synctest.Sleep(100 * time.Millisecond)
		}
		p.expect("pings that waited", p.pingCount(), 1)
		p.expect("ping once the server is back", p.ping(), "ok")
	})
}

func TestAPingIsDeliveredAfterACrashEvenIfItsCallerHasLeft(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		p.ping().leave()
		p.server.restart("1")
		p.expect("pings", p.pingCount(), 2)
	})
}

func TestAPingWithoutAResponseIsRepeatedWithMoreTime(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		ping := p.ping()
		synctest.Sleep(100 * time.Millisecond)
		for index, seconds := range []time.Duration{1, 2, 4, 4} {
			synctest.Sleep(seconds*time.Second - 200*time.Millisecond)
			p.expect("attempts before the timeout", p.pingCount(), index+1)
			synctest.Sleep(200 * time.Millisecond)
			p.expect("attempts after the timeout", p.pingCount(), index+2)
		}
		p.server.last().respond("{}")
		p.expect("ping", ping, "ok")
	})
}

func TestARefusalIsRepeatedToMergedPingsWhileItLasts(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		first := p.ping()
		p.server.last().deny()
		p.expect("pings", []*result{first, p.ping()}, "[denied denied]")
		synctest.Sleep(300 * time.Millisecond)
		p.server.last().respond("{}")
		p.expect("ping after a success", p.ping(), "ok")
	})
}

func TestARefusalIsForgottenOnceThePingsHavePaused(t *testing.T) {
	inPod(t, func(p *pod) {
		p.server.beManual()
		p.ping()
		p.server.last().deny()
		synctest.Sleep(time.Second)
		p.expect("pings", []*result{p.ping(), p.ping()}, "[open ok]")
	})
}

func TestTheStopOfAServerThatNamesNoRunFailsOnlyOnePing(t *testing.T) {
	inPod(t, func(p *pod) {
		p.restartAs("")
		p.server.beManual()
		first := p.ping()
		p.server.last().refuseAsStopping()
		p.expect("pings", []*result{first, p.ping()}, "[unavailable ok]")
	})
}

func TestAMergedPingCountsOnlyForItsOwnRun(t *testing.T) {
	for pingsInNextRun := range 2 {
		inPod(t, func(p *pod) {
			p.ping()
			p.ping()
			p.restartAs("2")
			for range pingsInNextRun {
				p.ping()
			}
			synctest.Sleep(300 * time.Millisecond)
			p.expect("pings", p.pingCount(), pingsInNextRun)
			p.expect("next ping", p.ping(), "ok")
		})
	}
}

import { expect, test } from "vitest";
import { HEALTH_PAUSED_UNTIL_ANNOTATION } from "#api/core/health-pause.ts";
import { timeText } from "#api/meta/time.ts";
import { startSession } from "./testing/session-fixture.ts";

/** A server whose first ping is due after 5 s, and that is Unhealthy after 20 s without one. */
function startHealthChecks() {
  const session = startSession();
  session.session.probe();
  const { api, clock } = session;
  const pause = (ms: number | undefined) =>
    api.write({
      metadata: {
        annotations: ms === undefined ? {} : { [HEALTH_PAUSED_UNTIL_ANNOTATION]: timeText(clock.now() + ms) },
      },
    });
  return { ...session, pause };
}

test("missed pings are ignored during a pause, and the full timeout applies after it", async () => {
  const { clock, session, state, pause } = startHealthChecks();
  await clock.advance(16_000);
  pause(3_600_000);
  await clock.advance(3_600_000);
  expect(session.probe()).toBe(true);
  expect(state()).toBe("Scheduled");
  await clock.advance(15_000);
  expect(session.probe()).toBe(true);
  await clock.advance(10_000);
  expect(state()).toBe("Unhealthy");
});

test("removing the annotation ends the pause at once", async () => {
  const { clock, state, pause } = startHealthChecks();
  pause(3_600_000);
  await clock.advance(60_000);
  pause(undefined);
  await clock.advance(20_000);
  expect(state()).toBe("Unhealthy");
});

test("an unparsable time does not pause health checks", async () => {
  const { api, clock, state } = startHealthChecks();
  api.write({ metadata: { annotations: { [HEALTH_PAUSED_UNTIL_ANNOTATION]: "for ever" } } });
  await clock.advance(20_000);
  expect(state()).toBe("Unhealthy");
});

test("a pause does not change a server that is already Unhealthy", async () => {
  const { clock, state, pause } = startHealthChecks();
  await clock.advance(20_000);
  pause(3_600_000);
  await clock.advance(60_000);
  expect(state()).toBe("Unhealthy");
});

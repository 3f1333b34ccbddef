import { expect, test, vi } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { FakeGameServerApi, gameServer } from "./testing/fake-gameserver-api.ts";
import { startSession } from "./testing/session-fixture.ts";

test("logs each missed ping and the final failure, and a ping resets the count", async () => {
  const log = { ...silentLogger, warn: vi.fn() };
  const { clock, session, state } = startSession(undefined, { log });
  session.probe();
  await clock.advance(10_000);
  session.ping();
  await clock.advance(20_000);
  const missed = (failures: number) => [{ failures, failureThreshold: 3 }, "GameServer Health Check failed"];
  expect(log.warn.mock.calls).toEqual([
    missed(1),
    missed(1),
    missed(2),
    missed(3),
    [{}, expect.stringMatching(/health check/)],
  ]);
  expect(state()).toBe("Unhealthy");
});

test("a stall of the SDK server is no missed ping, because pings may still be unread", async () => {
  const clock = new FakeClock();
  const api = new FakeGameServerApi(gameServer({ state: "Ready" }, { health: { failureThreshold: 1 } }));
  const { session } = startSession(api, { clock });
  session.probe();
  const monotonic = clock.monotonic.bind(clock);
  clock.monotonic = () => monotonic() + 60_000;
  await clock.advance(5000);
  expect(session.probe()).toBe(true);
  await clock.advance(5000);
  expect(session.probe()).toBe(false);
});

import { expect, test, vi } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { detectStalledWatch } from "./stalled-watch.ts";
import { FakeGameServerApi } from "./testing/fake-gameserver-api.ts";
import { startSession } from "./testing/session-fixture.ts";

test.each([
  ["stalled", 1],
  ["live", 0],
])("a write succeeds after a conflict, and a %s watch is reconnected %i times", async (watch, reconnects) => {
  const [api, clock] = [new FakeGameServerApi(), new FakeClock()];
  const informer = {
    lister: { get: () => api.get(), list: () => [], byIndex: () => [] },
    reconnect: vi.fn(() => api.show()),
  };
  const { session, state } = startSession(api, { clock, writer: detectStalledWatch(api, informer, clock) });
  api.live = watch === "live";
  api.faults.push("overtaken");
  await session.shutdown();
  await clock.advance(3000);
  expect(state()).toBe("Shutdown");
  expect(informer.reconnect).toHaveBeenCalledTimes(reconnects);
});

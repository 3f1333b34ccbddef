import { expect, test, vi } from "vitest";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeGameServerApi, gameServer, NAME, NAMESPACE } from "../testing/fake-gameserver-api.ts";
import { SidecarEnd } from "./sidecar-end.ts";

function open(state: "Scheduled" | "Allocated") {
  const [api, forced] = [new FakeGameServerApi(gameServer({ state })), new AbortController()];
  const end = new SidecarEnd({ source: api, namespace: NAMESPACE, name: NAME, log });
  const reached = vi.fn();
  void end.reached(forced.signal).then(reached);
  const isReached = () => new Promise(setImmediate).then(() => reached.mock.calls.length > 0);
  return { api, end, forced, isReached };
}

test("a terminating sidecar ends at once if its game has not started", async () => {
  expect(await open("Scheduled").isReached()).toBe(true);
});

test.each<[string, (opened: ReturnType<typeof open>) => void]>([
  ["the game calls Shutdown()", ({ end }) => end.ask("Shutdown")],
  ["the GameServer is gone", ({ api }) => api.write(undefined)],
  ["it is forced to end", ({ forced }) => forced.abort()],
])("a terminating sidecar serves a match until %s", async (_, act) => {
  const opened = open("Allocated");
  opened.api.write({ metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } });
  expect(await opened.isReached()).toBe(false);
  act(opened);
  expect([await opened.isReached(), opened.api.listeners]).toEqual([true, 0]);
});

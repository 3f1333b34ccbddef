/**
 * Fleets whose games start on allocation, with the real controllers and without SDK servers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServer, GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { eligibilityOf } from "#rules/gameserver/eligibility.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";

async function open(spec: Partial<GameServerSpec>) {
  const template = { spec: { ...templateOf("good").spec, ...spec } };
  const { world, traffic } = await fixed(1, { endings: true, matchMs: 3_600_000, turnMs: 2000, spec: { template } });
  const server = async (): Promise<GameServer> => (await world.servers())[0] as GameServer;
  const change = async (to: (old: GameServer) => GameServer) =>
    world.api.client.update(GAMESERVERS, to(await server()));
  return {
    traffic,
    server,
    change,
    allocate: (request: GameServerAllocationSpec = {}) =>
      change((old) => transition(old, { type: "Allocate", request, now: world.clock.now() })),
    load: () => change((old) => annotate(old, { [LOADED_ANNOTATION]: "true" })),
    reasons: () => world.ended.map(({ ending }) => ending.reason).filter((reason) => reason !== "TestPassed"),
  };
}

test.each([{}, { reuse: { maxMatches: 9 } }])(
  "a server that is made Ready again gets a new process, with %o",
  async (spec) => {
    const { traffic, server, change, allocate, load } = await open({ ...spec, launch: { when: "Allocated" } });
    const processes = new Set<string>();
    for (let match = 0; match < 4; match++) {
      const ready = await server();
      expect([ready.status?.state, eligibilityOf(ready, "Available", undefined).rank]).toEqual(["Ready", "Normal"]);
      processes.add(`${ready.metadata.uid} ${runOf(ready)}`);
      await allocate();
      await load();
      const stale = await change((old) => ({ ...old, status: { ...old.status, state: "Ready" } }));
      expect(eligibilityOf(stale, "Available", undefined).rank).toBe("Never");
      await traffic.idle(6000);
    }
    expect(processes.size).toBe(4);
  },
);

test.each([
  [{}, "MaxLoadSeconds"],
  [{ loadSeconds: 600 }, "MaxLoadSeconds"],
  [{ loadSeconds: 59 }, "LoadTimeout"],
])("with maxLoadSeconds, a hung start that is requested and joined with %o ends as %s", async (request, reason) => {
  const { traffic, allocate, reasons } = await open({ launch: { when: "Allocated", maxLoadSeconds: 60 } });
  await traffic.idle(100_000, 10_000);
  await allocate(request);
  await traffic.idle(56_000, 4000);
  await allocate(request);
  expect(reasons()).toEqual([]);
  await traffic.idle(48_000, 4000);
  expect(reasons()).toEqual([reason]);
});

test("maxLoadSeconds spares a game that has loaded", { tags: "main" }, async () => {
  const { traffic, allocate, load, reasons } = await open({ launch: { when: "Allocated", maxLoadSeconds: 10 } });
  await allocate();
  await traffic.idle(8000);
  await load();
  await traffic.idle(100_000, 10_000);
  expect(reasons()).toEqual([]);
});

test("maxLoadSeconds is refused for a game that starts with its Pod", { tags: "main" }, async () => {
  await expect(open({ launch: { maxLoadSeconds: 10 } })).rejects.toThrow("launch.maxLoadSeconds");
});

import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { allocationTimes, matchStart } from "./state-times.ts";

const fresh: GameServer = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: {},
  spec: { template: { spec: { containers: [] } } },
  status: { state: "Ready" },
};
const change = (server: GameServer, state: GameServerState, annotations = {}): GameServer => ({
  ...server,
  metadata: { annotations: { ...server.metadata.annotations, ...annotations } },
  status: { state },
});
const allocate = (server: GameServer, time: number) => change(server, "Allocated", allocationTimes(server, time));

test("a first allocation stores only last-allocated", () => {
  expect(Object.keys(allocationTimes(fresh, 1000))).toEqual(["agones.dev/last-allocated"]);
  expect([matchStart(fresh), matchStart(allocate(fresh, 1000))]).toEqual([undefined, 1000]);
});

test("matchStart is unchanged by backfill allocations, and resets when the server is allocated from Ready again", () => {
  const backfilled = allocate(allocate(allocate(fresh, 1000), 2000), 3000);
  expect(matchStart(backfilled)).toBe(1000);
  const reused = allocate(change(backfilled, "Ready"), 9000);
  expect([matchStart(reused), matchStart(allocate(reused, 9500))]).toEqual([9000, 9000]);
});

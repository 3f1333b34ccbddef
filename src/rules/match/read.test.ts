import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { readMatch } from "./read.ts";
import { transition } from "./transition.ts";

const fresh: GameServer = {
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: {},
  spec: { template: { spec: { containers: [] } } },
  status: { state: "Ready" },
};
const allocate = (server: GameServer, now: number) => transition(server, { type: "Allocate", request: {}, now });

test("a first allocation stores only last-allocated", () => {
  expect(Object.keys(allocate(fresh, 1000).metadata.annotations ?? {})).toEqual(["agones.dev/last-allocated"]);
  expect([readMatch(fresh).startedAt, readMatch(allocate(fresh, 1000)).startedAt]).toEqual([undefined, 1000]);
});

test("the start is unchanged by backfill allocations, and resets when the server is allocated from Ready again", () => {
  const backfilled = allocate(allocate(allocate(fresh, 1000), 2000), 3000);
  expect(readMatch(backfilled).startedAt).toBe(1000);
  const next = allocate({ ...backfilled, status: { state: "Ready" } }, 9000);
  expect([readMatch(next).startedAt, readMatch(allocate(next, 9500)).startedAt]).toEqual([9000, 9000]);
});

import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import { fillOf } from "./fleetautoscaler/decide-avoided.ts";
import { decideStatus } from "./gameserverset/decide-status.ts";
import { buildGameServer, buildSet } from "./testing/fixtures.ts";

test("a server that exceeds its capacity counts as full, and takes no free capacity from others", () => {
  const slots = (values: string[], capacity: bigint) => ({
    counters: { guests: { count: BigInt(values.length), capacity } },
    lists: { players: { values, capacity } },
  });
  const closed = slots(["ana", "bo", "cy"], 1n);
  const servers = [
    buildGameServer("closed", "Allocated", { status: closed }),
    buildGameServer("empty", "Ready", { status: slots([], 4n) }),
  ];
  const total = { count: 3n, capacity: 7n, allocatedCount: 3n, allocatedCapacity: 3n };
  expect(decideStatus(buildSet("set", 2), servers, featureGates())).toMatchObject({
    counters: { guests: total },
    lists: { players: total },
  });
  const full = { count: 3n, capacity: 3n };
  expect([fillOf("counter", closed, "guests"), fillOf("list", closed, "players")]).toEqual([full, full]);
});

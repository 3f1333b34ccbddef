import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { buildSet, IN_SET } from "../testing/fixtures.ts";
import { decideCapacity } from "./decide-capacity.ts";
import { decideDemand } from "./decide-demand.ts";
import { decideNewServer, withReportedCapacities } from "./decide-new-server.ts";
import { type Filled, oneByOne, viewOf } from "./testing/fleet-view-fixture.ts";

const ready = (...capacities: number[]) => capacities.map((capacity): Filled => [0, capacity]);

test.each<[string, Filled[], bigint]>([
  ["the template's without servers", [], 100n],
  ["that of the Ready servers", [...ready(4, 4), [0, 100, "Scheduled"]], 4n],
  ["not what an allocation has set", [[0, 4, "Allocated"]], 100n],
  ["the template's if Ready servers have none", ready(0, 0), 100n],
  ["the template's if most Ready servers have none", ready(0, 0, 4), 100n],
  ["not changed by one closed server", ready(0, 4, 4), 4n],
  ["not changed by one server that has yet to set it", ready(4, 4, 100), 4n],
  ["only a little lower for one small server", ready(1, 40, 40, 40), 30n],
])("a new server's capacity is %s", (_, servers, capacity) => {
  expect(decideNewServer(viewOf("counter", [0, 100], servers), "counter", "key")).toMatchObject({
    count: 0n,
    capacity,
  });
});

test.each([
  ["inherits the last one's capacity", 100, [], 4n],
  ["starts from its template if that has another capacity", 50, [], 50n],
  ["has its own capacity once a server is Ready", 100, ready(8), 8n],
])("a new revision %s", (_, declared, own, capacity) => {
  const old = viewOf("list", [0, 100], ready(4, 4));
  const template = { ...old.fleet.spec.template, metadata: { labels: { build: "old" } } };
  const inOldSet = (server: GameServer) => ({
    ...server,
    spec: template.spec,
    metadata: { ...server.metadata, ...IN_SET },
  });
  const { fleet, servers } = viewOf("list", [0, declared], own);
  const sets = [buildSet("set", 0, { replicas: 2 }, { spec: { template } })];
  const view = { fleet, sets, ...oneByOne([...servers(), ...old.servers().map(inOldSet)]) };
  expect(decideNewServer(view, "list", "key")?.capacity).toBe(capacity);
});

test.each([
  ["before Ready()", 4, [[0, 4]]],
  ["just after Ready()", 1000, [...ready(4, 4), [0, 1000]]],
] as const)("a template's large capacity does not slow a fleet whose games set theirs %s", (_, first, servers) => {
  const slots = (capacity: number) => ({ counters: { key: { capacity: BigInt(capacity) } } });
  const view = viewOf("counter", [0, 1000], servers);
  const inSet = (server: GameServer) => ({ ...server, metadata: { ...server.metadata, ...IN_SET } });
  const start = { metadata: IN_SET, declared: slots(1000), first: slots(first), last: slots(4) };
  const sets = [buildSet("set", 0, {}, { spec: { template: view.fleet.spec.template } })];
  const known = { ...view, sets, ...oneByOne(view.servers().map(inSet)), starts: Array(8).fill(start) };
  const { capacity, recent } = decideNewServer(known, "counter", "key", 2000n) ?? {};
  expect([capacity, new Set(recent)]).toEqual([4n, new Set([4n])]);
});

test("a starting server counts with the capacity that its game will set", () => {
  const view = viewOf(
    "counter",
    [0, 1000],
    [
      [0, 4],
      [0, 1000, "Scheduled"],
      [0, 1000, "Starting"],
    ],
  );
  expect(decideCapacity("counter", { key: "key", bufferSize: 16, maxCapacity: 100n }, view)).toEqual({ replicas: 4 });
});

test.each([
  ["share servers by their reported capacity", 1n, 3],
  ["still count if only the template has room for them", 10n, 2],
])("waiting requests %s", (_, amount, servers) => {
  const view = viewOf("counter", [0, 100], ready(4));
  const counters = { key: { minAvailable: amount } };
  const selectors = [{ gameServerState: "Allocated", counters }, { counters }] as const;
  const request = { count: 12, selectors, counters: { key: { action: "Increment", amount } } } as const;
  const fleet = { fleet: view.fleet, reported: withReportedCapacities(view), headroom: 99 };
  expect(decideDemand([request], [fleet], featureGates()).get("arena")?.servers).toBe(servers);
});

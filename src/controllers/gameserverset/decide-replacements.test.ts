import { describe, expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { retired } from "#rules/gameserver/drain.ts";
import { buildFleet, buildGameServer, buildSet } from "../testing/fixtures.ts";
import { endReasonOf, isReplacement, replacementSurge, withoutSurge } from "./decide-replacements.ts";
import { decideScale } from "./decide-scale.ts";

const marked = (name: string, state: GameServerState = "Ready") =>
  buildGameServer(name, state, { metadata: { annotations: { "stadion.dev/replace": "NodeLeaving" } } });
const replacing = (of: string, state: GameServerState) =>
  buildGameServer(`new-${of}`, state, { metadata: { annotations: { "stadion.dev/replaces": of } } });
const names = (servers: readonly GameServer[]) => servers.map(({ metadata }) => metadata.name);

function decide(
  replicas: number,
  servers: readonly GameServer[],
  creationBudget = Number.POSITIVE_INFINITY,
  nodes = new Map(),
) {
  const { create, replace, remove } = decideScale({
    set: buildSet("set", replicas),
    servers,
    nodes,
    availabilityOf: (node) => (node === "lost" ? "Unavailable" : "Available"),
    needsRoom: () => false,
    limits: { maxCreations: 64, maxDeletions: 64, maxPending: 5000 },
    now: 0,
    creationBudget,
    surge: 2,
    replacementBudget: Number.POSITIVE_INFINITY,
  });
  return { create, replace: names(replace), remove: names(remove) };
}
const nothing = { create: 0, replace: [], remove: [] };

describe("servers marked with stadion.dev/replace", () => {
  test("get replacements within the surge", () => {
    expect(decide(3, [marked("a"), marked("b"), marked("c")])).toEqual({ ...nothing, replace: ["a", "b"] });
    expect(decide(3, [marked("a"), marked("b"), marked("c"), replacing("b", "Creating")])).toEqual({
      ...nothing,
      replace: ["a"],
    });
  });

  test.each(["Creating", "Starting", "Scheduled", "RequestReady"] as const)(
    "stay while the replacement is %s",
    (state) => {
      expect(decide(1, [marked("a"), replacing("a", state)])).toEqual(nothing);
    },
  );

  test.each(["Ready", "Allocated"] as const)(
    "are removed once the replacement is %s, while other servers start",
    (state) => {
      const servers = [marked("a"), replacing("a", state), buildGameServer("b", "Scheduled")];
      expect(decide(2, servers)).toEqual({ ...nothing, remove: ["a"] });
    },
  );

  test("lose their replacements above the surge before a missing replica is created", () => {
    const servers = ["a", "b", "c"].flatMap((name) => [marked(name), replacing(name, "Scheduled")]);
    expect(decide(4, servers)).toEqual({ ...nothing, remove: ["new-c"] });
    expect(decide(4, servers.slice(0, -1))).toEqual({ ...nothing, create: 1 });
  });

  test("on a lost node are removed before their places are filled", () => {
    const lost = (name: string, state: GameServerState) => ({ ...marked(name), status: { state, nodeName: "lost" } });
    const servers = [lost("a", "Ready"), lost("b", "Scheduled"), lost("c", "Unhealthy")];
    expect(decide(3, servers)).toEqual({ ...nothing, create: 1, remove: ["a", "b", "c"] });
    expect(decide(3, [lost("a", "Shutdown"), lost("b", "Shutdown")])).toEqual({ ...nothing, create: 3 });
  });

  test("stay while another server of the set is unscheduled", () => {
    expect(decide(2, [marked("a"), replacing("a", "Ready"), buildGameServer("b", "Starting")])).toEqual(nothing);
  });

  test("stay and get another replacement if the first fails", () => {
    const servers = [marked("a"), replacing("a", "Unhealthy")];
    expect(decide(1, servers)).toEqual({ create: 0, replace: ["a"], remove: ["new-a"] });
    expect(decide(1, servers, 0)).toEqual({ ...nothing, remove: ["new-a"] });
  });

  test("are replaced after missing servers have been created", () => {
    expect(decide(2, [marked("a")], 1)).toEqual({ ...nothing, create: 1 });
    expect(decide(2, [marked("a")])).toEqual({ ...nothing, create: 1, replace: ["a"] });
  });

  test.each(["Allocated", "Reserved"] as const)(
    "are left alone while %s, and their replacement is surplus",
    (state) => {
      expect(decide(1, [marked("a", state)])).toEqual(nothing);
      expect(decide(1, [marked("a", state), replacing("a", "Ready")])).toEqual({ ...nothing, remove: ["new-a"] });
    },
  );

  test.each(["Starting", "Scheduled"] as const)(
    "are kept in a scale-down that can remove a %s server instead",
    (state) => {
      const servers = [marked("a"), replacing("a", "Starting"), buildGameServer("b", state)];
      expect(decide(1, servers)).toEqual({ ...nothing, remove: ["b"] });
    },
  );

  test.each([
    ["with", [replacing("b", "Starting")], ["new-b", "b"]],
    ["without", [], ["b"]],
  ])("are kept in a scale-down that can remove a starting marked server %s a replacement", (_, more, remove) => {
    const servers = [marked("a"), replacing("a", "Starting"), marked("c"), marked("b", "Scheduled"), ...more];
    expect(decide(2, servers)).toEqual({ ...nothing, remove });
  });

  test("stay when their mark is withdrawn, and the starting replacement goes", () => {
    const on = (nodeName: string, server: GameServer) => ({ ...server, status: { ...server.status, nodeName } });
    const servers = [on("emptier", buildGameServer("a", "Ready")), on("fuller", replacing("a", "Scheduled"))];
    const nodes = new Map([
      ["emptier", { ready: 1, allocated: 0 }],
      ["fuller", { ready: 5, allocated: 0 }],
    ]);
    expect(decide(1, servers, undefined, nodes)).toEqual({ ...nothing, remove: ["new-a"] });
  });

  test("lose the starting replacements that exceed the surge, but not the Ready ones", () => {
    const states = { a: "Scheduled", b: "Scheduled", c: "Scheduled", d: "Ready" } as const;
    const servers = Object.entries(states).flatMap(([name, state]) => [marked(name), replacing(name, state)]);
    expect(decide(4, servers)).toEqual({ ...nothing, remove: ["d", "new-c"] });
  });

  test("are not replaced by a server that is itself marked", () => {
    const annotations = { "stadion.dev/replace": "NodeLeaving", "stadion.dev/replaces": "a" };
    const servers = [marked("a"), buildGameServer("b", "Ready", { metadata: { annotations } })];
    expect(decide(2, servers)).toEqual({ ...nothing, replace: ["a", "b"] });
  });

  test("are removed with every other idle server in a scale to zero", () => {
    const servers = [buildGameServer("a", "Ready"), marked("b"), buildGameServer("c", "Starting")];
    expect(decide(0, servers)).toEqual({ ...nothing, remove: ["c", "b", "a"] });
  });

  test("are removed before other Ready servers in a scale-down, with their idle replacements", () => {
    const servers = [buildGameServer("a", "Ready"), marked("b"), replacing("b", "Scheduled"), marked("c")];
    expect(decide(2, servers)).toEqual({ ...nothing, remove: ["c"] });
    expect(decide(1, servers)).toEqual({ ...nothing, remove: ["c", "new-b", "b"] });
    expect(decide(0, [marked("b"), replacing("b", "Allocated")])).toEqual({ ...nothing, remove: ["b"] });
  });
});

test("the end reason is the stadion.dev/replace value, ScaledDown without one, and undefined for an Unhealthy server", () => {
  const servers = [marked("a"), buildGameServer("b", "Ready"), marked("c", "Unhealthy")];
  expect(servers.map(endReasonOf)).toEqual(["NodeLeaving", "ScaledDown", undefined]);
});

test.each([
  { sizes: [100], surges: [25] },
  { sizes: [60, 40], surges: [15, 10] },
  { sizes: [100, 15], surges: [8, 1] },
  { sizes: [100, 25], surges: [1, 1] },
])("sets of $sizes servers share the unused surge of a fleet of 100 as $surges", ({ sizes, surges }) => {
  const sets = sizes.map((size, index) => buildSet(`set-${index}`, size));
  expect(sets.map((set) => replacementSurge(set, buildFleet(100), sets))).toEqual(surges);
});

test("a retired server does not wait for a replacement after its match, because it cannot be allocated", () => {
  const server = (state: GameServerState) => retired(buildGameServer("a", state));
  expect(decide(1, [server("Allocated")])).toEqual(nothing);
  expect(decide(1, [server("Reserved")])).toEqual(nothing);
  expect(decide(1, [server("Ready")])).toEqual({ ...nothing, remove: ["a"] });
  expect(decide(1, [server("Shutdown")])).toEqual({ ...nothing, create: 1 });
});

test("a set without a fleet has a surge of a quarter of its replicas, and at least one", () => {
  expect([0, 9, 100].map((size) => replacementSurge(buildSet("set", size), undefined, []))).toEqual([1, 3, 25]);
});

test.each([
  ["Scheduled", ["a", "b"]],
  ["Ready", ["new-a", "b"]],
  ["Shutdown", ["a", "new-a", "b"]],
] as const)("with a replacement in %s, the set's status counts %j", (state, counted) => {
  expect(names(withoutSurge([marked("a"), replacing("a", state), buildGameServer("b", "Ready")]))).toEqual(counted);
});

test("a replacement is recognized after its marked server has gone", () => {
  expect([replacing("a", "Unhealthy"), marked("b")].map(isReplacement)).toEqual([true, false]);
});

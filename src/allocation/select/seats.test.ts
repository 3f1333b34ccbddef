import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec, ListAction } from "#api/allocation/gameserverallocation.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { HELD_SEATS_ANNOTATION } from "#rules/match/keys.ts";
import { seatHolds } from "#rules/match/seats.ts";
import { change, nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";
import { MERGE_ANNOTATION } from "./allocation-cache.ts";
import { ListedValues } from "./listed-values.ts";
import { compileSelectors } from "./select.ts";

function lobby(name: string, values: string[], annotations: Record<string, string> = {}): GameServer {
  const server = serverOf(name, { state: "Allocated", lists: { players: { capacity: 4n, values } } });
  return { ...server, metadata: { ...server.metadata, annotations } };
}

const join = (players: ListAction, spec: GameServerAllocationSpec = {}) =>
  requestOf({ selectors: [{ gameServerState: "Allocated" }], lists: { players }, ...spec });
const party = (...addValues: string[]): ListAction => ({ addValues, holdSeconds: 30 });
const valuesOf = ({ status }: GameServer) => status?.lists?.players?.values?.join("");
const holdsOf = (server: GameServer) => seatHolds(server).map(({ values, seconds }) => `${values.join("")} ${seconds}`);

async function open(...servers: GameServer[]) {
  const world = await openAllocationWorld();
  await world.make(...servers);
  const writes: string[] = [];
  const engine = await world.engine((client) =>
    withFaults(client, ({ verb, resource }) => void (resource === "gameservers" && writes.push(verb))),
  );
  const allocate = async (...request: Parameters<typeof join>) =>
    nameOf(await engine.allocate("default", join(...request)));
  return { world, engine, writes, allocate };
}

test.each<[string, ListAction, string | undefined, string[]]>([
  ["without holdSeconds, a party is cut to the capacity", { addValues: ["a", "b", "c"] }, "xyza", []],
  ["a party does not match a server without room for all of it", party("a", "b", "c"), undefined, []],
  ["a repeated value takes one seat", party("a", "a"), "xyza", ["a 30"]],
  ["values in the list need no seat and stay confirmed", party("x", "y", "a"), "xyza", ["a 30"]],
  ["a higher capacity makes room", { ...party("a", "b"), capacity: 5n }, "xyzab", ["ab 30"]],
  ["a lower capacity cuts nobody", { ...party("x"), capacity: 2n }, undefined, []],
  ["a capacity beyond the limit makes no room", { ...party("a", "b"), capacity: 1001n }, undefined, []],
  ["deleted values make room", { ...party("a", "b"), deleteValues: ["x"] }, "yzab", ["ab 30"]],
  ["absent deleted values make none", { ...party("a", "b"), deleteValues: ["q"] }, undefined, []],
  [
    "values are deleted before the capacity is lowered",
    { ...party("a"), deleteValues: ["x", "y"], capacity: 2n },
    "za",
    ["a 30"],
  ],
])("%s", async (_, action, values, holds) => {
  const { world, writes, allocate } = await open(lobby("one", ["x", "y", "z"]));
  expect(await allocate(action)).toBe(values ? "one" : "UnAllocated");
  const stored = await world.get("one");
  expect([valuesOf(stored), holdsOf(stored), writes]).toEqual([values ?? "xyz", holds, values ? ["update"] : []]);
});

test("a party skips servers that are too full, lack the list or cannot record it, and explain says so", async () => {
  const { engine } = await open(
    lobby("a", ["x", "y", "z"]),
    serverOf("b", { state: "Allocated" }),
    lobby("c", [], { large: "x".repeat(250 * 1024) }),
    lobby("d", ["x"]),
  );
  const result = await engine.allocate("default", join(party("p", "q"), { explain: true }));
  expect(nameOf(result)).toBe("d");
  expect(result.explanation?.[0]?.clauses.slice(1)).toEqual([
    { clause: "list players has room for 2 seats", removed: 2 },
    { clause: "annotations have room to record the seats", removed: 1 },
  ]);
});

test("a value that is held twice gets a new hold with the longer time", async () => {
  const { world, allocate } = await open(lobby("one", []));
  await allocate(party("a", "b"));
  await allocate({ addValues: ["b", "c"], holdSeconds: 5 });
  const stored = await world.get("one");
  expect(holdsOf(stored)).toEqual(["a 30", "b 30", "c 5"]);
  expect(new Set(seatHolds(stored).map(({ id }) => id)).size).toBe(3);
});

test("a request without holdSeconds ends the holds of the values that it adds or deletes, and cannot replace the record", async () => {
  const { world, allocate } = await open(lobby("one", []));
  await allocate(party("a", "b", "c"));
  await allocate(
    { addValues: ["a"], deleteValues: ["b"] },
    { metadata: { annotations: { [HELD_SEATS_ANNOTATION]: "[]" } } },
  );
  const stored = await world.get("one");
  expect([valuesOf(stored), holdsOf(stored)]).toEqual(["ac", ["c 30"]]);
});

test.each(["{", "{}", '[null,{"id":"1","list":"players","values":["x"]}]'])(
  "the record %s holds nothing",
  async (text) => {
    const { world, allocate } = await open(lobby("one", ["x"], { [HELD_SEATS_ANNOTATION]: text }));
    await allocate(party("a"));
    expect(holdsOf(await world.get("one"))).toEqual(["a 30"]);
  },
);

test("merged parties each get a hold of their own, and one that no longer fits is refused", async () => {
  const { world, writes, allocate } = await open(lobby("one", [], { [MERGE_ANNOTATION]: "true" }));
  const given = await Promise.all(
    [party("a", "b"), party("c", "d", "e"), party("f", "g")].map((each) => allocate(each)),
  );
  expect([given, writes]).toEqual([["one", "UnAllocated", "one"], ["update"]]);
  const holds = seatHolds(await world.get("one"));
  expect(holds.map(({ values }) => values.join(""))).toEqual(["ab", "fg"]);
  expect(holds[0]?.id).not.toBe(holds[1]?.id);
});

test("a replay holds nothing again, and holdSeconds is part of the keyed request", async () => {
  const { world, allocate } = await open(lobby("one", []));
  const keyed = { idempotencyKey: "k" };
  await allocate(party("a"), keyed);
  await change(world, "one", { lists: { players: { capacity: 4n, values: [] } } });
  expect(await allocate(party("a"), keyed)).toBe("one");
  expect(valuesOf(await world.get("one"))).toBe("");
  await expect(allocate({ addValues: ["a"] }, keyed)).rejects.toMatchObject({ code: "AlreadyExists" });
});

test("waiting parties are published by size, and a large one does not block one that fits", async () => {
  const { world, allocate } = await open(lobby("one", ["w", "x", "y", "z"]));
  const parties = [party("a", "b", "c"), party("d", "d", "e"), party("f", "g")];
  const given = Promise.all(parties.map((each) => allocate(each, { waitSeconds: 5 })));
  await world.clock.advance(1000);
  const { items } = await world.api.client.list(ALLOCATIONDEMANDS);
  expect(items[0]?.spec.requests.map(({ count, lists }) => [count, lists?.players])).toEqual([
    [1, party("", "", "")],
    [2, party("", "")],
  ]);
  await change(world, "one", { lists: { players: { capacity: 4n, values: ["w", "x"] } } });
  expect(await world.until(given)).toEqual(["UnAllocated", "one", "UnAllocated"]);
});

test("a value can be held again on a full server, during and after the write that first held it", async () => {
  const { world, allocate } = await open(lobby("one", ["x", "y", "z"]));
  expect(await Promise.all([allocate(party("a")), allocate(party("a"))])).toEqual(["one", "one"]);
  expect(await allocate(party("a"))).toBe("one");
  expect(holdsOf(await world.get("one"))).toEqual(["a 30"]);
});

test("parties of one size share a selector key, unless a server that they select has one of their values", () => {
  const listed = new ListedValues();
  listed.update("1", lobby("one", ["gone", "a"]));
  listed.update("1", lobby("one", ["a"]));
  listed.update("2", serverOf("ended", { state: "Shutdown", lists: { players: { values: ["b"] } } }));
  const keyOf = (...values: string[]) =>
    compileSelectors("default", join(party(...values)).spec ?? {}, featureGates(), undefined, (value) =>
      listed.serversWith(value),
    )[0]?.selectorKey;
  expect(keyOf("b", "gone")).toBe(keyOf("c", "d"));
  expect(new Set([keyOf("c", "d"), keyOf("c"), keyOf("a", "d")]).size).toBe(3);
});

import { describe, expect, test } from "vitest";
import { buildGameServer, buildSet } from "../testing/fixtures.ts";
import { decideScale, type ScaleSnapshot } from "./decide-scale.ts";

const NOW = Date.UTC(2030, 0, 1, 12);
const unlimited = { maxCreations: 64, maxDeletions: 64, maxPending: 5000 };
const decide = (replicas: number, servers: ScaleSnapshot["servers"], more: Partial<ScaleSnapshot> = {}) => {
  const {
    remove,
    replace: _,
    waits: __,
    ...rest
  } = decideScale({
    set: buildSet("set", replicas),
    servers,
    nodes: new Map(),
    availabilityOf: () => "Available",
    needsRoom: () => false,
    limits: unlimited,
    now: NOW,
    creationBudget: Number.POSITIVE_INFINITY,
    surge: 1,
    replacementBudget: 1,
    ...more,
  });
  return { ...rest, remove: remove.map(({ metadata }) => metadata.name) };
};
const erroredAt = (secondsAgo: number) => ({
  metadata: { annotations: { "agones.dev/errored-at": new Date(NOW - secondsAgo * 1000).toISOString() } },
});
const deleting = { metadata: { deletionTimestamp: "2030-01-01T11:59:59Z" } };

describe("decideScale", () => {
  test.each([
    { name: "an empty set is filled", replicas: 3, servers: [], want: { create: 3, remove: [] } },
    {
      name: "a full set is left alone",
      replicas: 1,
      servers: [buildGameServer("a", "Ready")],
      want: { create: 0, remove: [] },
    },
    {
      name: "Unhealthy servers are removed and replaced in the same pass",
      replicas: 3,
      servers: [buildGameServer("a", "Ready"), buildGameServer("b", "Unhealthy"), buildGameServer("c", "Unhealthy")],
      want: { create: 2, remove: ["b", "c"] },
    },
    {
      name: "servers being deleted do not count",
      replicas: 2,
      servers: [
        buildGameServer("a", "Ready"),
        buildGameServer("b", "Shutdown"),
        buildGameServer("c", "Ready", deleting),
      ],
      want: { create: 1, remove: [] },
    },
    {
      name: "Allocated and Reserved servers count and stay, however many",
      replicas: 0,
      servers: [buildGameServer("a", "Allocated"), buildGameServer("b", "Reserved"), buildGameServer("c", "Ready")],
      want: { create: 0, remove: ["c"] },
    },
    {
      name: "a recent Error server is kept, and an old or undated one is replaced",
      replicas: 3,
      servers: [
        buildGameServer("a", "Error", erroredAt(29)),
        buildGameServer("b", "Error", erroredAt(30)),
        buildGameServer("c", "Error"),
      ],
      want: { create: 2, remove: ["b", "c"], recheckAfterMs: 1000 },
    },
    {
      name: "servers that are not Ready are removed before Ready ones",
      replicas: 1,
      servers: [buildGameServer("a", "Ready"), buildGameServer("b", "Starting")],
      want: { create: 0, remove: ["b"] },
    },
    {
      name: "an unconfirmed creation counts, but is never chosen for removal",
      replicas: 1,
      servers: [buildGameServer("a", "Ready"), buildGameServer("b", undefined, { metadata: { uid: undefined } })],
      want: { create: 0, remove: ["a"] },
    },
  ])("$name", ({ replicas, servers, want }) => {
    expect(decide(replicas, servers)).toMatchObject(want);
  });

  test("batch limits cap creations and deletions, and request another pass", () => {
    const limits = { maxCreations: 2, maxDeletions: 1, maxPending: 5000 };
    expect(decide(5, [], { limits })).toEqual({ create: 2, remove: [], again: true });
    const ready = ["a", "b", "c"].map((name) => buildGameServer(name, "Ready"));
    expect(decide(1, ready, { limits })).toEqual({ create: 0, remove: ["a"], again: true });
  });

  test("maxPending caps the starting servers, without requesting another pass", () => {
    const servers = [buildGameServer("a", "Starting"), buildGameServer("b", "Creating")];
    expect(decide(9, servers, { limits: { ...unlimited, maxPending: 3 } })).toEqual({
      create: 1,
      remove: [],
      again: false,
    });
    expect(decide(9, servers, { limits: { ...unlimited, maxPending: 1 } })).toEqual({
      create: 0,
      remove: [],
      again: false,
    });
  });

  test.each([
    ["PortAllocation", 0],
    ["Scheduled", 0],
    ["Ready", 1],
    ["Allocated", 1],
  ] as const)("with maxPending 1, a server in %s leaves room for %i more", (state, create) => {
    expect(decide(9, [buildGameServer("a", state)], { limits: { ...unlimited, maxPending: 1 } }).create).toBe(create);
  });

  test("another pass is requested only if the batch limit held creations back", () => {
    const limits = { ...unlimited, maxCreations: 2 };
    expect(decide(2, [], { limits }).again).toBe(false);
    expect(decide(5, [], { limits, creationBudget: 1 }).again).toBe(false);
  });

  test("the set is checked again when the first hold on a server in Error expires", () => {
    const servers = [10, 25, 5].map((seconds) => buildGameServer(`s${seconds}`, "Error", erroredAt(seconds)));
    expect(decide(3, servers).recheckAfterMs).toBe(5000);
  });

  test("a set that is being deleted creates no servers but still removes them", () => {
    const set = buildSet("set", 3, undefined, deleting);
    expect(decide(3, [buildGameServer("a", "Unhealthy")], { set })).toMatchObject({ create: 0, remove: ["a"] });
  });

  test("creations are limited by the creation budget", () => {
    expect(decide(5, [], { creationBudget: 0 })).toEqual({ create: 0, remove: [], again: false });
    expect(decide(5, [], { creationBudget: 1 }).create).toBe(1);
  });
});

/** @module-tag extra */
import { expect, it } from "vitest";
import { gameServer } from "../testing/fake-gameserver-api.ts";
import { startSession } from "../testing/session-fixture.ts";
import { spaceFreeingChanges } from "./decide-size-limit.ts";

const FULL = { code: "ResourceExhausted" };

it("rejects only the annotation that would exceed the size limit", { tags: "main" }, async () => {
  const { api, clock, session } = startSession();
  await session.setAnnotation("x", "x".repeat(150_000));
  await clock.advance(0);
  await expect(session.setAnnotation("y", "y".repeat(150_000))).rejects.toMatchObject({
    ...FULL,
    message: "the labels and annotations of the GameServer would total 300059 bytes, exceeding the limit of 258048",
  });
  await session.setAnnotation("small", "1");
  await session.setAnnotation("x", "z".repeat(200_000));
  await clock.advance(500);
  expect(api.stored?.metadata.annotations).toEqual({
    "agones.dev/sdk-x": "z".repeat(200_000),
    "agones.dev/sdk-small": "1",
    "stadion.dev/sdk-write": "life.3",
  });
});

it("allows Allocate() when the game's annotations are exactly at the limit", async () => {
  const { clock, session, state } = startSession();
  await expect(session.setAnnotation("x", "x".repeat(258_006))).rejects.toMatchObject(FULL);
  await session.setAnnotation("x", "x".repeat(258_005));
  await session.allocate();
  await clock.advance(0);
  expect(state()).toBe("Allocated");
});

it("rejects Allocate() when last-allocated does not fit, until the game frees space", async () => {
  const { api, clock, session, state } = startSession();
  api.write({ metadata: { annotations: { other: "o".repeat(261_950), "agones.dev/sdk-x": "x".repeat(140) } } });
  await expect(session.allocate()).rejects.toMatchObject(FULL);
  await session.setAnnotation("x", "");
  await session.allocate();
  await clock.advance(0);
  expect(state()).toBe("Allocated");
});

it("still expires a reservation after Allocate() was rejected", async () => {
  const { api, clock, session, state } = startSession();
  await session.reserve(5n);
  await clock.advance(0);
  api.write({ metadata: { annotations: { other: "o".repeat(262_100) } } });
  await expect(session.allocate()).rejects.toMatchObject(FULL);
  await clock.advance(5000);
  expect(state()).toBe("RequestReady");
});

it("counts other writers' annotations toward the limit, but accepts state changes when a pending one no longer fits", async () => {
  const { api, session } = startSession();
  await session.setAnnotation("x", "x".repeat(200_000));
  api.write({ metadata: { annotations: { other: "o".repeat(100_000) } } });
  await expect(session.setAnnotation("y", "1")).rejects.toMatchObject(FULL);
  for (const call of ["ready", "allocate", "shutdown"] as const) await expect(session[call]()).resolves.toBeUndefined();
});

it("measures each object version once, not on every call", async () => {
  const { api, session } = startSession();
  let reads = 0;
  api.write({
    metadata: {
      labels: {
        get counted() {
          return String(++reads);
        },
      },
    },
  });
  for (let n = 0; n < 1000; n++) await session.setLabel(`k${n}`, "v");
  expect(reads).toBe(1);
});

it("measures values by their JSON-encoded size", async () => {
  const { session } = startSession();
  await expect(session.setAnnotation("x", "\u0001".repeat(250_000))).rejects.toMatchObject(FULL);
});

it("resends a write with an unknown outcome together with the change that freed its space, even if that has changed again", async () => {
  const { api, clock, session } = startSession();
  api.write({ status: { lists: { players: { capacity: 10n, values: [] } } } });
  await session.setAnnotation("x", "x".repeat(200_000));
  await clock.advance(0);
  await session.setAnnotation("x", "");
  await session.setAnnotation("y", "y".repeat(200_000));
  const change = { type: "list", key: "players", add: ["a"], remove: [] } as const;
  await session.count(new AbortController().signal, () => ({ change }));
  api.faults.push("unreachable");
  await clock.advance(500);
  await session.setAnnotation("x", "1");
  await clock.advance(60_000);
  const lengths = api.effects.map(({ after }) =>
    ["x", "y"].map((key) => after.metadata.annotations?.[`agones.dev/sdk-${key}`]?.length),
  );
  expect(lengths).toEqual([
    [200_000, undefined],
    [1, 200_000],
  ]);
  expect(api.stored?.status?.lists?.players?.values).toEqual(["a"]);
});

const annotation = (key: string, length: number) => ({ type: "annotation", key, value: "v".repeat(length) }) as const;

it.each([
  ["only the change that frees annotation space", { x: "x".repeat(100_000), z: "z" }, ["x"]],
  ["a change that frees space in the whole object", { x: "\u0001".repeat(50_000) }, ["x"]],
  ["no other change when it already fits", { x: "xx" }, []],
  ["no other change when it would exceed the limit anyway", { x: "xx", other: "o".repeat(100_000) }, []],
])("a resent write includes %s", (_what, annotations, keys) => {
  const lists = { all: { capacity: 1n, values: ["v".repeat(900_000)] } };
  const stored = { ...gameServer({ lists }), metadata: { annotations } };
  const snapshot = { stored, waiting: [annotation("y", 200_000)], mark: "life.1" };
  expect(spaceFreeingChanges(snapshot, [annotation("x", 1), annotation("z", 2)]).map(({ key }) => key)).toEqual(keys);
});

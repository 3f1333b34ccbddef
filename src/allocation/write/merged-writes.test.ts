import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { Fault } from "#kube/testing/fault-injection.ts";
import {
  failing,
  nameOf,
  openAllocationWorld,
  roomRequest,
  roomsOf,
  sharedServer,
} from "#tests/controller-harness/allocation.ts";
import { MERGE_ANNOTATION } from "../select/allocation-cache.ts";

const MERGING = { [MERGE_ANNOTATION]: "true" };
const plain = (count: number): GameServerAllocationSpec[] => Array(count).fill({});

/** Sends one request, and the others while its write is in flight. */
async function burst(servers: readonly GameServer[], specs: readonly GameServerAllocationSpec[], ...faults: Fault[]) {
  const world = await openAllocationWorld();
  await world.make(...servers);
  const gate = Promise.withResolvers<void>();
  const written: GameServer[] = [];
  const engine = await world.engine((client) =>
    failing(
      { type: "delay", until: gate.promise },
      ...faults,
    )({
      ...client,
      update: async (type, object) => {
        const stored = await client.update(type, object);
        if (type.plural === "gameservers") written.push(stored as unknown as GameServer);
        return stored;
      },
    }),
  );
  const requests = [];
  for (const spec of specs) {
    requests.push(engine.allocate("default", roomRequest(spec)).catch(() => undefined));
    await world.settle();
  }
  gate.resolve();
  const results = await Promise.all(requests);
  return { written, results, given: results.map((result) => result && nameOf(result)) };
}

test("requests that arrive during a write share the next one, and each sees its own count", async () => {
  const { written, results } = await burst(
    [sharedServer("a", 100n, MERGING), sharedServer("b", 100n, MERGING)],
    plain(5),
  );
  expect(written.map(roomsOf)).toEqual([1n, 5n]);
  expect(results.map((each) => each?.state === "Allocated" && roomsOf(each.gameServer))).toEqual([1n, 2n, 3n, 4n, 5n]);
});

test("a server without the annotation gets one write for each allocation", async () => {
  expect((await burst([sharedServer("a", 100n)], plain(4))).written.map(roomsOf)).toEqual([1n, 2n, 3n, 4n]);
});

test("requests with idempotency keys are merged too", async () => {
  const specs = ["1", "2", "3"].map((idempotencyKey) => ({ idempotencyKey }));
  expect((await burst([sharedServer("a", 9n, MERGING)], specs)).written.map(roomsOf)).toEqual([1n, 3n]);
});

test.each(["conflict", "lose-response"] as const)("capacity stays exact after a %s on a merged write", async (type) => {
  const { written, given } = await burst([sharedServer("a", 3n, MERGING)], plain(4), { type });
  expect(given).toEqual(["a", "a", "a", "UnAllocated"]);
  expect(written.map(roomsOf)).toEqual([1n, 3n]);
});

test.each(["labels", "annotations"] as const)("requests with conflicting %s are written separately", async (kind) => {
  const specs = ["1", "2", "2", "3"].map((match) => ({ metadata: { [kind]: { match } } }));
  const { written } = await burst([sharedServer("a", 9n, MERGING)], specs);
  expect(written.map(({ metadata }) => metadata[kind]?.match)).toEqual(["1", "2", "3"]);
});

test("a request that is too large does not fail the requests merged with it", async () => {
  const large = { metadata: { annotations: { large: "x".repeat(100_000) } } };
  const { given } = await burst([sharedServer("a", 9n, { ...MERGING, own: "x".repeat(200_000) })], [{}, {}, large, {}]);
  expect(given).toEqual(["a", "a", undefined, "a"]);
});

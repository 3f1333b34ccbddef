import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { CapacityPolicy } from "#api/autoscaling/policy.ts";
import { deletionOrder } from "#rules/fleet/deletion-order.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases } from "#tests/random-cases.ts";
import type { CapacityKind } from "./decide-avoided.ts";
import { decideCapacity } from "./decide-capacity.ts";
import { PolicyError, type Size } from "./decide-size.ts";
import { type Filled, viewOf } from "./testing/fleet-view-fixture.ts";
import { playDay } from "./testing/turnover.ts";

interface World {
  readonly kind: CapacityKind;
  readonly fresh: readonly [number, number];
  readonly servers: readonly Filled[];
}

const fill = fc
  .integer({ min: 0, max: 20 })
  .chain((capacity) => fc.tuple(fc.integer({ min: 0, max: capacity }), fc.constant(capacity)));
const server: fc.Arbitrary<Filled> = fc.oneof(
  { weight: 1, arbitrary: fc.constant("none" as const) },
  {
    weight: 9,
    arbitrary: fc
      .tuple(fill, fc.constantFrom("Ready", "Allocated", "Reserved", "Scheduled"))
      .map(([[count, capacity], state]): Filled => [count, capacity, state as "Ready"]),
  },
);
const worlds: fc.Arbitrary<World> = fc.record({
  kind: fc.constantFrom<CapacityKind>("counter", "list"),
  fresh: fill,
  servers: fc.array(server, { maxLength: 12 }),
});

/** Policies that admission would accept. */
const policies: fc.Arbitrary<CapacityPolicy> = fc
  .tuple(
    fc.integer({ min: 0, max: 200 }),
    fc.integer({ min: 1, max: 400 }),
    fc.integer({ min: 1, max: 99 }),
    fc.boolean(),
  )
  .map(([low, more, size, percent]) => {
    const buffer = percent ? 0 : Math.min(size, low === 0 ? more : low);
    const min = percent ? Math.max(1, low) : low;
    return {
      key: "key",
      bufferSize: percent ? `${size}%` : buffer,
      minCapacity: BigInt(min),
      maxCapacity: BigInt(min + more),
    };
  });

const decide = ({ kind, fresh, servers }: World, policy: CapacityPolicy): Size | undefined => {
  try {
    return decideCapacity(kind, policy, viewOf(kind, fresh, servers));
  } catch (error) {
    if (error instanceof PolicyError) return undefined;
    throw error;
  }
};

/** Applies the decision as the fleet's sets would: adds servers, or removes deletable ones in deletion order. */
function applied(world: World, replicas: number): World {
  const { kind, fresh, servers } = world;
  const missing = replicas - servers.length;
  if (missing >= 0) return { ...world, servers: [...servers, ...Array.from({ length: missing }, (): Filled => fresh)] };
  const { fleet, servers: all, nodes } = viewOf(kind, fresh, servers);
  const gone = new Set(deletionOrder(fleet.spec.scheduling, [], all().filter(isDeletable), nodes).slice(0, -missing));
  const objects = all();
  return { ...world, servers: servers.filter((_, at) => !gone.has(objects[at] as never)) };
}

test("the decision is deterministic and keeps at least one server", async () => {
  await fc.assert(
    fc.property(worlds, policies, (world, policy) => {
      const size = decide(world, policy);
      if (size) expect(size.replicas).toBeGreaterThanOrEqual(1);
      expect(decide(world, policy)).toEqual(size);
    }),
  );
});

test("a fleet within maxCapacity is never scaled beyond it, except to keep one server", async () => {
  await fc.assert(
    fc.property(worlds, policies, fc.option(fc.integer({ min: 1, max: 20 })), (random, policy, room) => {
      // Every game keeps the template's capacity until it is allocated, or sets the same one before it is Ready.
      const [count, declared] = random.fresh;
      const own = room === null ? declared : count + room;
      const servers = random.servers.flatMap((each): Filled[] => {
        if (each === "none") return room === null ? [each] : [];
        return [each[2] === "Ready" || each[2] === "Scheduled" ? [Math.min(each[0], own), own, each[2]] : each];
      });
      const world = { ...random, servers: room === null ? servers : [...servers, [count, own] as const] };
      const capacity = ({ servers }: World) => servers.reduce((sum, each) => sum + (each === "none" ? 0 : each[1]), 0);
      const size = decide(world, policy);
      if (!size || size.replicas === 1 || capacity(world) > policy.maxCapacity) return;
      expect(capacity(applied({ ...world, fresh: [count, own] }, size.replicas))).toBeLessThanOrEqual(
        Number(policy.maxCapacity),
      );
    }),
  );
});

/** One round of maps, with some small and some large ones, in blocks or in any order. */
const rotations = fc
  .tuple(fc.integer({ min: 8, max: 16 }), fc.integer({ min: 4, max: 10 }), fc.integer({ min: 2, max: 10 }))
  .chain(([small, factor, length]) =>
    fc.integer({ min: 1, max: length - 1 }).chain((large) => {
      const maps = Array.from({ length }, (_, at) => (at < large ? small * factor : small));
      return fc.oneof(fc.constant(maps), fc.shuffledSubarray(maps, { minLength: length }));
    }),
  );

test("with mixed capacities and steady turnover, a fleet serves every request and stays within one server of maxCapacity", async () => {
  await fc.assert(
    fc.property(rotations, fc.integer({ min: 80, max: 90 }), fc.nat(), (maps, serversThatFit, seed) => {
      const largest = Math.max(...maps);
      const mean = maps.reduce((sum, each) => sum + each) / maps.length;
      const max = Math.round(serversThatFit * mean);
      const random = seededRandom(seed);
      // No autoscaler can allow for a capacity that it has never seen, so the largest map is first.
      let next = maps.indexOf(largest);
      // About 50 matches run at a time, and ten servers are starting.
      const { asked, refused, peak } = playDay({
        nextMap: () => maps[next++ % maps.length] ?? 0,
        template: largest,
        buffer: Math.round(36 * mean),
        max,
        startSeconds: 30,
        syncSeconds: 30,
        requestsAt: (second) => (second >= 180 && second % 3 === 0 ? 1 : 0),
        matchSeconds: () => 75 + 150 * random(),
        seconds: 900,
      });
      expect({ asked, refused }).toEqual({ asked: 240, refused: 0 });
      expect(peak).toBeLessThan(max + largest);
    }),
    { numRuns: cases(30) },
  );
});

test("repeated decisions on an otherwise unchanged fleet converge", async () => {
  await fc.assert(
    fc.property(worlds, policies, (start, policy) => {
      let world = start;
      const sizes: number[] = [];
      for (let step = 0; step < 20; step++) {
        const size = decide(world, policy);
        if (!size) return;
        const next = applied(world, size.replicas);
        if (next.servers.length === world.servers.length) return;
        sizes.push(next.servers.length);
        world = next;
      }
      expect.fail(`never at rest: ${sizes.join(", ")}`);
    }),
    { numRuns: cases(500) },
  );
});

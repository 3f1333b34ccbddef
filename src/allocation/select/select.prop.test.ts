import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Priority } from "#api/agones/common.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import { ELIGIBILITY } from "#rules/gameserver/eligibility.ts";
import { comparePriorities } from "#rules/gameserver/priorities.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases } from "#tests/random-cases.ts";
import { CandidateIndex } from "./candidate-index.ts";
import { compileSelectors, select, selectInOrder } from "./select.ts";
import { TieBreaker } from "./tie-breaker.ts";

const gates = featureGates();
const node = fc.constantFrom<string>("n1", "n2", "n3", "n4");
const servers: fc.Arbitrary<readonly GameServer[]> = fc
  .array(
    fc.record({
      fleet: fc.constantFrom("arena", "duel", ""),
      state: fc.constantFrom("Ready" as const, "Allocated" as const, "Reserved" as const),
      node,
      used: fc.option(fc.bigInt({ min: 0n, max: 3n }), { nil: undefined }),
      players: fc.option(fc.bigInt({ min: 0n, max: 3n }), { nil: undefined }),
      order: fc.nat({ max: 1000 }),
    }),
    { maxLength: 25 },
  )
  .map((all) =>
    all.map(({ fleet, state, node, used, players, order }, each) =>
      serverOf(
        `s-${order}-${each}`,
        {
          state,
          nodeName: node,
          ...(used !== undefined && { counters: { rooms: { count: used, capacity: 3n } } }),
          ...(players !== undefined && { players: { count: players, capacity: 3n } }),
        },
        { "agones.dev/fleet": fleet, map: `m${order % 2}` },
      ),
    ),
  );
const selector: fc.Arbitrary<GameServerSelector> = fc.record({
  gameServerState: fc.constantFrom("Ready", "Allocated"),
  matchLabels: fc.constantFrom<Readonly<Record<string, string>>>(
    {},
    { "agones.dev/fleet": "arena" },
    { "agones.dev/fleet": "duel" },
    { "agones.dev/fleet": "duel", map: "m0" },
    { map: "m1" },
  ),
  counters: fc.constantFrom<NonNullable<GameServerSelector["counters"]>>({}, { rooms: { minAvailable: 1n } }),
});
const priorities: fc.Arbitrary<readonly Priority[]> = fc.constantFrom(
  [],
  [{ type: "Counter" as const, key: "rooms", order: "Ascending" as const }],
  [{ type: "Counter" as const, key: "rooms", order: "Descending" as const }],
);
const counts = fc
  .uniqueArray(fc.tuple(node, fc.nat({ max: 2 }), fc.nat({ max: 2 })), { selector: ([name]) => name })
  .map((all) => new Map(all.map(([name, ready, allocated]) => [name, { ready, allocated }])));

const freeSlots = ({ status }: GameServer): bigint | undefined =>
  status?.players ? (status.players.capacity ?? 0n) - (status.players.count ?? 0n) : undefined;
/** Ascending order, with undefined last. */
const ascending = (a: bigint | number | undefined, b: bigint | number | undefined): number =>
  a === b ? 0 : a === undefined ? 1 : b === undefined || a < b ? -1 : 1;

test("selects the same server as sorting all servers would", async () => {
  await fc.assert(
    fc.property(
      servers,
      fc.array(selector, { minLength: 1, maxLength: 3 }),
      fc.constantFrom("Packed" as const, "Distributed" as const),
      priorities,
      fc.boolean(),
      counts,
      fc.nat(),
      (all, selectors, scheduling, priorities, byPlayers, initialCounts, seed) => {
        const nodes = new Map(initialCounts);
        const index = new CandidateIndex({ nodes });
        for (const server of all) index.add(server);
        const compiled = compileSelectors(
          "default",
          { selectors, scheduling, priorities },
          { ...gates, PlayerAllocationFilter: byPlayers },
        );
        const nodeOf = ({ status }: GameServer) => nodes.get(status?.nodeName ?? "");
        const compare = (a: GameServer, b: GameServer): number => {
          const byNode =
            ascending(nodeOf(a) && 0, nodeOf(b) && 0) ||
            (nodeOf(b)?.allocated ?? 0) - (nodeOf(a)?.allocated ?? 0) ||
            (nodeOf(b)?.ready ?? 0) - (nodeOf(a)?.ready ?? 0) ||
            (byPlayers ? ascending(freeSlots(a), freeSlots(b)) : 0);
          const rest =
            comparePriorities(priorities, a, b) || ((a.metadata.name ?? "") < (b.metadata.name ?? "") ? -1 : 1);
          return scheduling === "Packed" ? byNode || rest : rest;
        };
        const remaining = new Set(all);
        if (seed % 2 === 0) for (const each of compiled) index.watch(each, () => {}, true);
        // The second round checks the rankings after servers and node counts have changed.
        for (const each of [...compiled, ...compiled]) {
          const found = select(each, index, () => true, seededRandom(seed));
          const matching = [...remaining].filter(each.matches);
          const inOrder = [...selectInOrder(each, index, () => true, seededRandom(seed), ELIGIBILITY.normal)];
          expect(found).toBe(inOrder[0]);
          const isRandom = scheduling === "Distributed" && priorities.length === 0;
          const names = (list: readonly GameServer[]) => list.map(({ metadata }) => metadata.name);
          expect(names(isRandom ? [...new Set(inOrder)].sort(compare) : inOrder)).toEqual(
            names(matching.sort(compare)),
          );
          if (!found) continue;
          remaining.delete(found);
          index.remove(found);
          const changed = `n${1 + (remaining.size % 4)}`;
          nodes.set(changed, { ready: seed % 3, allocated: remaining.size % 3 });
          index.nodeChanged(changed);
        }
      },
    ),
    { numRuns: cases(1000) },
  );
});

test("packed matches use the fewest nodes that can hold them", async () => {
  const nodes = fc.array(fc.record({ ready: fc.nat({ max: 5 }), allocated: fc.nat({ max: 2 }) }), { maxLength: 6 });
  await fc.assert(
    fc.property(nodes, fc.nat({ max: 20 }), fc.nat(), (nodes, requests, seed) => {
      const random = seededRandom(seed);
      const counts = new NodeCounts();
      const index = new CandidateIndex({
        nodes: counts.counts,
        tieRank: seed % 2 ? new TieBreaker(`${seed}`).rank : undefined,
      });
      counts.subscribe((name) => index.nodeChanged(name));
      const put = (server: GameServer) => {
        index.add(server);
        counts.update(server);
      };
      for (const [at, { ready, allocated }] of nodes.entries())
        for (let each = 0; each < ready + allocated; each++) {
          const server = serverOf(`s-${random()}`, { nodeName: `n${at}`, state: each < ready ? "Ready" : "Allocated" });
          put({ ...server, metadata: { ...server.metadata, uid: server.metadata.name } });
        }
      const [ready] = compileSelectors("default", { selectors: [{}] }, gates);
      for (let each = 0; each < requests; each++) {
        const found = ready && select(ready, index, () => true, random);
        if (!found) break;
        index.remove(found);
        put({ ...found, status: { ...found.status, state: "Allocated" } });
      }
      const inUse = nodes.filter(({ allocated }) => allocated > 0);
      let left = Math.min(
        requests,
        nodes.reduce((sum, { ready }) => sum + ready, 0),
      );
      left -= inUse.reduce((sum, { ready }) => sum + ready, 0);
      let fewest = inUse.length;
      const largest = nodes.filter(({ allocated }) => allocated === 0).map(({ ready }) => ready);
      for (const ready of largest.sort((a, b) => b - a)) {
        if (left <= 0) break;
        left -= ready;
        fewest++;
      }
      expect([...counts.counts.values()].filter(({ allocated }) => allocated > 0)).toHaveLength(fewest);
    }),
    { numRuns: cases(300) },
  );
});

test.each(["Packed", "Distributed"] as const)(
  "%s: repeated selections follow the priority order without rescanning full servers each time",
  (scheduling) => {
    const random = seededRandom(1);
    const index = new CandidateIndex({ nodes: new Map() });
    const all = Array.from({ length: 2000 }, (_, each) =>
      serverOf(`s-${random()}`, {
        counters: { rooms: { count: 0n, capacity: BigInt(each % 2 ? 0 : (each * 7919) % 2003) } },
      }),
    );
    for (const server of all) index.add(server);
    const order: Priority[] = [{ type: "Counter", key: "rooms", order: "Ascending" }];
    const spec = { scheduling, priorities: order, selectors: [{ counters: { rooms: { minAvailable: 1n } } }] };
    const compiled = compileSelectors("default", spec, gates)[0] ?? expect.unreachable();
    let visits = 0;
    const counting = { ...compiled, matches: (server: GameServer) => ++visits > 0 && compiled.matches(server) };
    for (const expected of all.filter(compiled.matches).sort((a, b) => comparePriorities(order, a, b))) {
      expect(select(counting, index, () => true, random)).toBe(expected);
      index.remove(expected);
    }
    expect(select(counting, index, () => true, random)).toBeUndefined();
    expect(visits).toBeLessThan(all.length * 6);
  },
);

import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "#api/allocation/gameserverallocation.ts";
import { ALLOCATABLE, ELIGIBILITY } from "#rules/gameserver/eligibility.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { CandidateIndex, type CompiledSelector } from "./candidate-index.ts";
import type { Matcher, RankingContext } from "./ranking.ts";
import { compileSelectors, select } from "./select.ts";

const FLEET = "agones.dev/fleet";
const gates = featureGates({ PlayerAllocationFilter: true });
const DISTRIBUTED = { scheduling: "Distributed" } as const;

const compile = (selector: GameServerSelector = {}, spec: GameServerAllocationSpec = {}): CompiledSelector =>
  compileSelectors("default", { ...spec, selectors: [selector] }, gates)[0] ?? expect.unreachable();
const labelled = (name: string, labels: Record<string, string>): GameServer => serverOf(name, {}, labels);
const many = (prefix: string, count: number, labels: Record<string, string> = {}): GameServer[] =>
  Array.from({ length: count }, (_, each) => labelled(`${prefix}${each}`, labels));

function indexOf(servers: readonly GameServer[], context: Partial<RankingContext> = {}) {
  const index = new CandidateIndex({ nodes: new Map(), ...context });
  for (const server of servers) index.add(server);
  const random = seededRandom(1);
  const pick = (selector = compile(), eligible: Matcher = () => true) =>
    select(selector, index, eligible, random)?.metadata.name;
  return { index, pick };
}

describe("a server is selected", () => {
  test("only in the state that the selector names, which is Ready by default", () => {
    const { pick } = indexOf((["Allocated", "Ready", "Reserved"] as const).map((state) => serverOf(state, { state })));
    expect([pick(), pick(compile({ gameServerState: "Allocated" }))]).toEqual(["Ready", "Allocated"]);
  });

  test("never if it is in another namespace", () => {
    expect(indexOf([{ ...serverOf("a"), metadata: { name: "a", namespace: "other" } }]).pick()).toBeUndefined();
  });

  test.each([{}, { matchLabels: { map: "dust" } }])(
    "only for its own eligibility, with the selector %j",
    (selector) => {
      const { index } = indexOf([]);
      const picks = () =>
        ALLOCATABLE.flatMap((each) => (select(compile(selector), index, () => true, Math.random, each) ? [each] : []));
      const server = labelled("a", { map: "dust" });
      index.add(server, ELIGIBILITY.rejected);
      expect(picks()).toEqual([ELIGIBILITY.rejected]);
      index.remove(server);
      expect(picks()).toEqual([]);
    },
  );

  test("if it was added after the first search", () => {
    const { index, pick } = indexOf([serverOf("b")]);
    expect(pick()).toBe("b");
    index.add(serverOf("a"));
    expect(pick()).toBe("a");
  });

  test("never after its removal, even if that is repeated", () => {
    const [a, b, c, d] = many("s", 4) as [GameServer, GameServer, GameServer, GameServer];
    const { index, pick } = indexOf([a, b, c, d]);
    const anywhere = compile({}, DISTRIBUTED);
    expect(pick()).toBe("s0");
    for (const server of [a, d, d, b]) index.remove(server);
    expect([pick(), ...new Set(Array.from({ length: 20 }, () => pick(anywhere)))]).toEqual(["s2", "s2"]);
  });

  test.each([
    ["Packed", 3],
    ["Packed", 40],
    ["Distributed", 3],
    ["Distributed", 200],
  ] as const)("with %s scheduling if it is the only eligible match among %i", (scheduling, count) => {
    const servers = [...many("s", count, { map: "dust" }), ...many("other", 3, { map: "dust", mode: "duel" })];
    const { index, pick } = indexOf(servers);
    const matchExpressions = [{ key: "mode", operator: "DoesNotExist" }];
    const selector = compile({ matchLabels: { map: "dust" }, matchExpressions }, { scheduling });
    const isEligible: Matcher = ({ metadata: { name = "" } }) => name === "s2" || name.startsWith("other");
    expect(pick(selector, isEligible)).toBe("s2");
    index.remove(servers[2] as GameServer);
    expect(pick(selector, isEligible)).toBeUndefined();
  });
});

test.each([
  ["a few labelled servers", { matchLabels: { map: "dust" } }, 0],
  ["all servers of a namespace", {}, 0],
  ["rare matches among many servers", { matchExpressions: [{ key: "map", operator: "Exists" }] }, 150],
])("Distributed scheduling spreads requests evenly over %s, across fleets", (_, selector, others) => {
  const servers = [...many("a", 1, { [FLEET]: "a", map: "dust" }), ...many("b", 2, { [FLEET]: "b", map: "dust" })];
  const { pick } = indexOf([...servers, ...many("other", others)]);
  const compiled = compile(selector, DISTRIBUTED);
  const picks = Map.groupBy(
    Array.from({ length: 150 }, () => pick(compiled)),
    (name) => name,
  );
  expect([...picks.keys()].toSorted()).toEqual(["a0", "b0", "b1"]);
  for (const { length } of picks.values()) expect(Math.abs(length - 50)).toBeLessThan(17);
});

test("Packed scheduling prefers fewer free player slots, whatever the capacity, and untracked servers last", () => {
  const servers = [
    serverOf("b", { players: { count: 5n, capacity: 10n } }),
    serverOf("a"),
    serverOf("c", { players: { count: 1n, capacity: 2n } }),
  ];
  const { pick } = indexOf(servers);
  expect([pick(), pick(compile(), (server) => server !== servers[2])]).toEqual(["c", "b"]);
});

test("equal servers are ordered by their tie rank, also after it has changed", () => {
  let ranks: Record<string, number> = { a: 3, b: 1, c: 2 };
  const { index, pick } = indexOf(
    ["a", "b", "c"].map((name) => serverOf(name)),
    { tieRank: ({ metadata }) => ranks[metadata.name ?? ""] ?? 0 },
  );
  expect(pick()).toBe("b");
  ranks = { a: 3, b: 2, c: 1 };
  index.tieRankChanged();
  expect(pick()).toBe("c");
});

test("a node's place follows its best remaining server", () => {
  const servers = [
    serverOf("a", { nodeName: "n1" }),
    serverOf("b", { nodeName: "n2" }),
    serverOf("c", { nodeName: "n1" }),
  ];
  const { index, pick } = indexOf(servers);
  const order = servers.map((server) => {
    const name = pick();
    index.remove(server);
    return name;
  });
  expect(order).toEqual(["a", "b", "c"]);
});

test.each([1, 100])("two selectors with %i values that both skip many servers each keep their own matches", (count) => {
  const excluded = { key: "map", operator: "NotIn", values: Array.from({ length: count }, (_, each) => `map-${each}`) };
  const { pick } = indexOf([...many("a", 70), labelled("red", { red: "" }), labelled("white", { white: "" })]);
  const [red, white] = ["red", "white"].map((key) =>
    compile({ matchExpressions: [excluded, { key, operator: "Exists" }] }),
  );
  for (let round = 0; round < 12; round++) expect([pick(red), pick(white)]).toEqual(["red", "white"]);
});

test.each([
  ["a rare label", { matchLabels: { region: "eu", map: "dust", mode: "duel" } }],
  ["a small fleet", { matchLabels: { [FLEET]: "small" } }],
])("a search by %s tests only those servers", (_, selector) => {
  const common = { region: "eu", mode: "duel" };
  const { pick } = indexOf([...many("a", 50, common), labelled("rare", { ...common, map: "dust", [FLEET]: "small" })]);
  const compiled = compile(selector);
  const tested = new Set<GameServer>();
  expect(pick({ ...compiled, matches: (server) => tested.add(server) && compiled.matches(server) })).toBe("rare");
  expect(tested.size).toBe(1);
});

describe.each([{ matchLabels: { map: "dust" } }, { matchExpressions: [{ key: "map", operator: "Exists" }] }])(
  "a request that waits for %j",
  (selector) => {
    test.each([ELIGIBILITY.normal, ELIGIBILITY.expiring])(
      "is woken by a match of rank $rank, until it leaves",
      (eligibility) => {
        const { index } = indexOf([]);
        let wakes = 0;
        const listener = () => void wakes++;
        index.watch(compile(selector), listener, false);
        index.add(labelled("other", {}), eligibility);
        expect(wakes).toBe(0);
        index.add(labelled("a", { map: "dust" }), eligibility);
        expect(wakes).toBe(1);
        index.unwatch(compile(selector), listener);
        index.add(labelled("b", { map: "dust" }), eligibility);
        expect(wakes).toBe(1);
      },
    );

    test("finds the matches that come and go while it is tracked", () => {
      const [a, b] = many("s", 2, { map: "dust" }) as [GameServer, GameServer];
      const { index, pick } = indexOf([a]);
      index.watch(compile(selector), () => {}, true);
      expect(pick(compile(selector))).toBe("s0");
      index.remove(a);
      expect(pick(compile(selector))).toBeUndefined();
      index.add(b);
      expect(pick(compile(selector))).toBe("s1");
    });
  },
);

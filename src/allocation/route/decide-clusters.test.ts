import { expect, test } from "vitest";
import { type GameServerAllocationPolicy, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { decideClusters } from "./decide-clusters.ts";

const random = seededRandom(1);

function order(...rows: readonly [name: string, priority: number, weight: bigint][]): string {
  const policies = rows.map(([clusterName, priority, weight]) => ({
    metadata: {},
    spec: { priority, weight, connectionInfo: { clusterName } },
  }));
  return decideClusters(policies as GameServerAllocationPolicy[], {}, random)
    .flatMap(({ explanation: { cluster, result } }) => (result === "NotTried" ? cluster : []))
    .join("");
}

test("clusters are ordered by priority and appear once", () => {
  expect(order(["c", 10, 1n], ["a", 1, 1n], ["b", 2, 1n], ["a", 3, 1n])).toBe("abc");
});

test("a policy with weight 0 is skipped, but its cluster can appear at another priority", () => {
  expect(order(["a", 1, 0n], ["b", 1, 1n], ["c", 2, 0n], ["a", 3, 1n])).toBe("ba");
});

test("a cluster comes first in proportion to the average weight of its policies", () => {
  const draws = Array.from({ length: 10_000 }, () =>
    order(["a", 1, 20n], ["a", 1, 100n], ["b", 1, 30n], ["c", 1, 10n]),
  );
  const percent = (name: string): number => draws.filter((each) => each.startsWith(name)).length / 100;
  for (const [name, expected] of Object.entries({ a: 60, b: 30, c: 10 }))
    expect(Math.abs(percent(name) - expected)).toBeLessThan(2);
});

/** Regions are `[name, priority, weight]`, and each player has its latencies by region. */
function place(
  regions: readonly (readonly [string, number, bigint?])[],
  players: readonly Readonly<Record<string, number | undefined>>[],
  maxLatencyMs = 0,
): string {
  const policies = regions.map(([clusterName, priority, weight = 1n]) => ({
    metadata: { labels: clusterName === "unlabelled" ? {} : { [REGION_LABEL]: clusterName } },
    spec: { priority, weight, connectionInfo: { clusterName } },
  }));
  const latencies = players.flatMap((times, player) =>
    Object.entries(times).map(([region, ms]) => ({ player: String(player), region, ms })),
  );
  return decideClusters(policies as GameServerAllocationPolicy[], { latencies, maxLatencyMs }, random)
    .map(({ explanation: { cluster, result } }) => (result === "NotTried" ? cluster : `${cluster}:${result}`))
    .join(" ");
}

const BY_COST = Object.entries({ a: 1, b: 2, c: 3 });

test.each<[string, Record<string, number>[], number, string]>([
  [
    "the worst player decides, not the mean",
    [
      { a: 5, b: 70, c: 200 },
      { a: 100, b: 70, c: 5 },
    ],
    0,
    "b a c",
  ],
  ["priority decides within 20 ms of the best", [{ a: 50, b: 40, c: 30 }], 0, "a b c"],
  ["21 ms is outside the band", [{ a: 51, b: 40, c: 30 }], 0, "b c a"],
  ["the next band starts at the best of the rest", [{ a: 100, b: 80, c: 10 }], 0, "c a b"],
  ["a region at the limit stays", [{ a: 121, b: 120, c: 0 }], 120, "c b a:TooFar"],
  [
    "one player over the limit is enough",
    [
      { a: 5, b: 50, c: 50 },
      { a: 300, b: 50, c: 50 },
    ],
    99,
    "b c a:TooFar",
  ],
  ["a region that nobody measured is left out", [{ b: 50, elsewhere: 1 }], 0, "b a:NotMeasured c:NotMeasured"],
  ["regions that more players measured come first", [{ a: 5, b: 5, c: 99 }, { b: 5, c: 99 }, { c: 99 }], 0, "c b a"],
  ["a limit without latencies leaves nothing out", [], 1, "a b c"],
])("%s", (_, players, maxLatencyMs, expected) => {
  expect(place(BY_COST, players, maxLatencyMs)).toBe(expected);
});

test("a policy without a region or a weight does not set the band", () => {
  const regions = [
    ["a", 1],
    ["b", 2],
    ["drained", 1, 0n],
    ["unlabelled", 0],
  ] as const;
  expect(place(regions, [{ a: 45, b: 30, drained: 10 }])).toBe("a b unlabelled:NotMeasured drained:ZeroWeight");
});

test("weight divides the requests within a band and priority", () => {
  const regions = [
    ["a", 1, 75n],
    ["b", 1, 25n],
  ] as const;
  const first = Array.from({ length: 2000 }, () => place(regions, [{ a: 40, b: 25 }])).filter((each) => each === "a b");
  expect(first.length / 2000).toBeCloseTo(0.75, 1);
});

test.each([undefined, -1, 60_000, 2 ** 31 - 1])(
  "a ping of %s means that the player cannot reach the region",
  (failed) => {
    const regions = [
      ["eu", 1],
      ["us", 2],
    ] as const;
    const near = { eu: 10, us: 90 };
    for (const limit of [0, 100, 60_000]) {
      expect(place(regions, [near, { eu: failed, us: 80 }], limit)).toBe("us eu:TooFar");
      expect(place(regions, [near, { eu: failed, us: failed }], limit), "nothing is known of this player").toBe(
        "eu us",
      );
    }
    const split = [
      { eu: 10, us: failed },
      { eu: failed, us: 10 },
      { eu: failed, us: 10 },
    ];
    expect(place(regions, split)).toBe("us eu");
    expect(place(regions, split, 100)).toBe("eu:TooFar us:TooFar");
  },
);

import { expect, test } from "vitest";
import { type History, select } from "../judge/history.ts";
import { Coverage } from "./coverage.ts";
import { describeFailure, explore, type Load } from "./explore.ts";
import { consistent, type Feature, featuresOf, missingPairs, reduce } from "./features.ts";

async function run(seed: number, features = featuresOf(seed), load?: Load): Promise<History> {
  const { history, failures } = await explore(seed, features, load);
  const failure = failures.find(({ known }) => !known);
  if (failure)
    expect.fail(
      `${describeFailure(failure)}\nTo reduce it: npm run test:explore -- --runs 1 --seed ${seed} --features=${features}`,
    );
  return history;
}

async function expectMatches(seed: number): Promise<void> {
  expect(select(await run(seed), "finished").length).toBeGreaterThan(3);
}

test.for([1, 3, 4, 6, 7, 8])("players get good matches with the features of seed %i", { tags: "slow" }, expectMatches);

test.for([1576826347, 731900047, 731900019, 731900070, 426326498, 526326010, 526326070, 826326061, 926326051])(
  "seed %i breaks no rule",
  { tags: ["slow", "full"] },
  expectMatches,
);

const BY_ID: Feature[] = [
  "keys",
  "claims",
  "seats",
  "repeats",
  "replaces",
  "double-reports",
  "rejoins",
  "end-match",
  "joins",
  "late-joins",
  "crashes",
  "lost-responses",
];
const SEPARATE: Feature[] = ["failover", "distant", "autoscaler", "allocator-kills"];

test.for<[number, Feature[]]>([
  [10, ["regions", "mesh", "dead-region"]],
  [102, SEPARATE],
  [108, SEPARATE],
])(
  "calls by ID in two regions leak no server for an unknown cause with seed %i",
  { tags: ["slow", "full"] },
  async ([seed, features]) => {
    expect(select(await run(seed, consistent([...BY_ID, ...features])), "finished").length).toBeGreaterThan(3);
  },
);

test("a new fleet whose test run pings is Ready without waiting for the health checks", { tags: "slow" }, async () => {
  expect(select(await run(1, ["launch"]), "became", { state: "Ready" })[0]?.at).toBeLessThan(15_000);
});

const MATCH_CALLS: Feature[] = [
  "load-seconds",
  "keys",
  "claims",
  "seats",
  "regions",
  "rejoins",
  "end-match",
  "late-calls",
  "backfill",
  "failed-loads",
];

test.for<Feature[]>([
  ["reuse"],
  ["reuse", "api-errors", "stalls", "sidecar-kills"],
  ["ready-again", "stalls", "allocator-kills", "leader-changes"],
])("backends find, confirm and end their own matches in two clusters (case %#)", { tags: "slow" }, async (features) => {
  const results = select(await run(1, [...MATCH_CALLS, ...features]), "called").map(({ result }) => result);
  expect(results).toEqual(expect.arrayContaining(["Loaded", "Running", "Listed", "Ended", "AlreadyEnded"]));
});

test("guests join their own matches, and a backend hears how each has ended", { tags: "slow" }, async () => {
  const guests: Feature[] = ["keys", "claims", "seats", "joins", "late-joins"];
  const history = await run(1, [...guests, "reuse", "follows-ends", "backend-restarts", "crashes"]);
  const joins = select(history, "called", { call: "join" }).map(({ reason = "Joined" }) => reason);
  expect(joins).toEqual(expect.arrayContaining(["Joined", "MATCH_FULL", "SERVER_ENDED"]));
  const outcomes = select(history, "told").map(({ outcome }) => outcome);
  expect(outcomes).toEqual(expect.arrayContaining(["Completed", "Failed", "Cancelled"]));
});

test("backends that store their results never ask by a match's ID alone", { tags: "slow" }, async () => {
  const history = await run(1, [...MATCH_CALLS, "repeats", "stored-results", "joins", "reuse", "crashes"]);
  const calls = select(history, "called");
  expect(new Set(calls.map(({ call }) => call))).toEqual(
    new Set(["allocate", "replace", "get", "list", "join", "confirm", "end"]),
  );
  expect(calls.filter(({ call, server }) => ["join", "confirm", "end"].includes(call) && !server)).toEqual([]);
});

test.for([1, 2, 3])("a queue at a full fleet gets the new build (seed %i)", { tags: "slow" }, async (seed) => {
  const history = await run(seed, ["release", "recreate", "ready-again"], { replicas: 2 });
  expect(select(history, "joined", { build: "2" }).length).toBeGreaterThan(0);
});

test("a repeat stays with a cluster that lacks its API server", { tags: "slow" }, async () => {
  const history = await run(21, ["keys", "regions", "repeats", "slow-load", "api-outages"]);
  expect(select(history, "called", { call: "repeat" }).some(({ error }) => error)).toBe(true);
});

test("a seed determines the whole history", { tags: ["slow", "full"] }, async () => {
  const features: Feature[] = [
    "reuse",
    "launch",
    "regions",
    "processor",
    "lost-responses",
    "allocator-kills",
    "restore",
  ];
  expect(await explore(1, features)).toEqual(await explore(1, features));
});

test("seeds reach every allowed pair of features, and only allowed pairs count as missing", () => {
  const missing = missingPairs([["reuse", "launch"]]);
  expect(missing).toContainEqual(["reuse", "canary"]);
  expect(missing).toContainEqual(["reuse", "stored-results"]);
  expect(missing).not.toContainEqual(["reuse", "launch"]);
  expect(missing).not.toContainEqual(["double-reports", "stored-results"]);
  expect(missing).not.toContainEqual(["liveness-probe", "writes-file"]);
  expect(missingPairs(Array.from({ length: 3000 }, (_, seed) => featuresOf(seed)))).toEqual([]);
});

test("a rule counts as unused until it has a case without an excuse", () => {
  const finished = { type: "finished", match: "duel", server: "a", at: 1 } as const;
  const coverage = new Coverage();
  coverage.add([{ type: "fault", fault: "crash", server: "a", at: 0 }, finished]);
  expect(coverage.unusedRules).toContain("no match is cut short");
  coverage.add([{ type: "requested", match: "duel", kind: "private", at: 0 }, finished]);
  expect(coverage.unusedRules).not.toContain("no match is cut short");
  expect(coverage.describe()).toMatch(/2 +50.0% +100.0% +no match is cut short/);
});

test("a failure is reduced to the features that cause it, and those that they need", async () => {
  const fails = async (features: readonly Feature[]) => features.includes("canary") && features.includes("reuse");
  expect(await reduce(["reuse", "keys", "release", "canary", "repeats", "crashes"], fails)).toEqual([
    "reuse",
    "release",
    "canary",
  ]);
});

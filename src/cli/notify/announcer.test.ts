import { expect, test } from "vitest";
import type { Condition, Failure, Notice } from "#diagnosis/notices.ts";
import { Announcer, type Findings } from "./announcer.ts";

const START = 1_800_000_000_000;
const BLOCKED: Condition = { kind: "RolloutBlocked", namespace: "default", fleet: "a", text: "", resolvedText: "" };

const failure = (second: number, more: Partial<Failure> = {}): Failure => ({
  ...{ kind: "MatchesFailed", id: `${second}`, namespace: "default", fleet: "a", name: `m${second}`, server: "s" },
  ...{ cause: "Crashed", summary: "It crashed", time: START + second * 1000, ...more },
});

/** The notices of so many seconds, each with its second. */
function play(seconds: number, findingsAt: (second: number) => Partial<Findings>): (Notice & { second: number })[] {
  const announcer = new Announcer(START);
  return Array.from({ length: seconds }, (_, second) => {
    const found = findingsAt(second);
    const findings = found && { conditions: [], failures: [], resolutionOf: () => "over", ...found };
    return announcer.observe(findings, second * 1000).map((notice) => ({ ...notice, second }));
  }).flat();
}

const failing = (all: readonly Failure[]) => (second: number) => ({
  conditions: [],
  failures: all.filter(({ time }) => time <= START + second * 1000),
});

test("a short crash loop gives one notice, and failures from before the start give none", () => {
  const all = [-50, 3, 6, 9, 12].map((second) => failure(second));
  expect(play(2000, failing(all))).toMatchObject([{ count: 4, second: 22 }]);
});

test("an endless crash loop is counted whole, in a notice every 15 minutes", { tags: "extra" }, () => {
  const notices = play(2000, failing(Array.from({ length: 200 }, (_, at) => failure(at * 5))));
  expect(notices.map(({ second, count }) => [second, count])).toEqual([
    [60, 13],
    [960, 180],
    [1860, 7],
  ]);
});

test("another cause or fleet does not wait for a crash loop's next notice", () => {
  const all = [failure(0), failure(100, { cause: "OutOfMemory" }), failure(101, { fleet: "b" })];
  expect(play(200, failing(all)).map(({ second }) => second)).toEqual([10, 110, 111]);
});

test("a problem that flaps is announced once, and once more when it is over", () => {
  const conditionsAt = (second: number) => (second < 300 && second % 40 < 5 ? [BLOCKED] : []);
  expect(play(600, (second) => ({ conditions: conditionsAt(second), failures: [] }))).toMatchObject([
    { state: "Ongoing", second: 0 },
    { state: "Resolved", second: 344 },
  ]);
});

test("a problem that is no longer reported is over only a minute after that is known", () => {
  const notices = play(600, (second) => ({
    conditions: second < 10 ? [BLOCKED] : [],
    resolutionOf: () => (second > 300 ? "over" : undefined),
  }));
  expect(notices).toMatchObject([{ state: "Ongoing" }, { state: "Resolved", second: 360, text: "over" }]);
});

test("a restart is silent, and an outage neither resolves nor repeats other notices", () => {
  const isDown = (second: number) => (second > 20 && second < 40) || (second > 100 && second < 400);
  const notices = play(600, (second) =>
    isDown(second) ? undefined : { conditions: [BLOCKED], failures: [failure(0)] },
  );
  expect(notices.map(({ kind, state }) => `${kind} ${state}`)).toEqual([
    "RolloutBlocked Ongoing",
    "MatchesFailed Happened",
    "Unreachable Ongoing",
    "Unreachable Resolved",
  ]);
});

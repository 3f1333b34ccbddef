import { expect, test } from "vitest";
import { RUN_ANNOTATION } from "#rules/match/keys.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { buildGameServer } from "../testing/fixtures.ts";
import { BadNodes } from "./bad-nodes.ts";
import { FailureStreaks } from "./failure-streaks.ts";

const TEMPLATE = buildGameServer("game", "Scheduled");
const server = (id: number, nodeName = "a", annotations = {}) => ({
  ...TEMPLATE,
  metadata: { name: `game-${id}`, annotations },
  status: { nodeName },
});

function started(count: number) {
  const streaks = new FailureStreaks();
  for (let id = 0; id < count; id++) streaks.onScheduled(server(id), 0);
  return streaks;
}

test("a start that has not failed divides a streak, whatever the order of the failures", () => {
  const streaks = started(5);
  streaks.onScheduled(server(5, "b"), 0);
  expect(streaks.onFailed(server(5, "b"), 1000)).toBe(1);
  expect([4, 0, 1, 3, 2].map((id) => streaks.onFailed(server(id), 1000))).toEqual([1, 1, 2, 2, 5]);
});

test.each([
  [1000, 2],
  [9000, 1],
])("between two failures after 5 s, a server that was removed after %i ms leaves a streak of %i", (ms, streak) => {
  const streaks = started(3);
  streaks.onRemoved(server(1), ms);
  streaks.onFailed(server(0), 5000);
  expect(streaks.onFailed(server(2), 5000)).toBe(streak);
});

test("a Packed set leaves a bad node although an autoscaler removes every other server before it can fail", () => {
  const nodes = new BadNodes();
  nodes.isPacked = true;
  for (let id = 0; id < 40; id++) {
    nodes.onScheduled(server(id), 0);
    if (id % 2) nodes.onScaleDown([server(id)], 1000);
    else nodes.onFailed(server(id), { at: 5000, lifeMs: 5000, calledReady: false });
  }
  expect(nodes.forBatch(1, 5000).flat()).toEqual(["a"]);
});

test("of a thousand nodes, and of a thousand starts on one node, only the recent ones are remembered", () => {
  const streaks = new FailureStreaks();
  for (let id = 0; id < 1000; id++) for (const node of [`node-${id}`, "a"]) streaks.onScheduled(server(id, node), 0);
  const servers = [server(0, "node-0"), server(999, "node-999"), server(0), server(900)];
  expect(servers.map((each) => streaks.onFailed(each, 0))).toEqual([0, 1, 0, 1]);
});

test("a later run neither divides a streak nor adds to it", () => {
  const streaks = started(2);
  const reused = { ...server(0, "a", { [RUN_ANNOTATION]: "2" }), spec: { ...TEMPLATE.spec, reuse: { maxMatches: 5 } } };
  streaks.onScheduled(reused, 0);
  streaks.onScheduled(server(2), 0);
  expect([reused, server(1), server(2)].map((each) => streaks.onFailed(each, 1000))).toEqual([0, 1, 2]);
});

test.each([
  [1, false],
  [50, false],
  [1, true],
  [50, true],
])(
  "in batches of %i, a Packed set stays on a node for hours if a tenth crash (after Ready: %s)",
  (size, calledReady) => {
    const [nodes, random] = [new BadNodes(), seededRandom(size)];
    nodes.isPacked = true;
    const avoided: string[] = [];
    for (let first = 0; first < 30_000; first += size) {
      const at = first * 600;
      const batch = Array.from({ length: size }, (_, position) => server(first + position));
      for (const each of batch) nodes.onScheduled(each, at);
      const crashes = batch.filter(() => random() < 0.1);
      for (const each of crashes) nodes.onFailed(each, { at, lifeMs: 500, calledReady });
      // The replacements are created before any other server of the batch is Ready.
      avoided.push(...nodes.forBatch(crashes.length, at).flat());
      for (const each of batch) if (!crashes.includes(each)) nodes.onReady(each);
    }
    expect(avoided).toEqual([]);
  },
);

/** The search for a named match, in clusters whose replies a test writes. Time is virtual. */
import { expect, test } from "vitest";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { type CallOptions, callFor } from "#tests/controller-harness/calls.ts";
import { timed } from "#tests/controller-harness/scripted-places.ts";
import type { Call } from "../call.ts";
import type { Cluster } from "./cluster.ts";
import { findMatch, findMatchAfterOutage } from "./find-match.ts";

const request = requestOf({
  excludeServers: ["lost"],
  scheduling: "Distributed",
  waitSeconds: 30,
  idempotencyKey: "key",
  metadata: { labels: { map: "harbor" } },
  counters: { players: { action: "Increment", amount: 1n } },
});
const local = () => Promise.reject();

/** A cluster responds after `afterMs`, and has the match from the time `fromMs` on. */
function open(clusters: Record<string, { afterMs?: number; fromMs?: number }>, options?: CallOptions) {
  const clock = new FakeClock();
  const asked: { search: GameServerAllocation; call: Call }[] = [];
  const targets = Object.entries(clusters).map(([name, { afterMs = 0, fromMs = Infinity }]) => {
    const finds = async (search: GameServerAllocation, call: Call): Promise<boolean> => {
      asked.push({ search, call });
      await clock.sleep(afterMs, call.signal).catch(() => {});
      return clock.monotonic() >= fromMs;
    };
    return { name, cluster: { finds } as unknown as Cluster };
  });
  const call = callFor(request, clock, options);
  const found = (search: Promise<{ name: string } | undefined>) =>
    timed(
      clock,
      search.then((target) => ({ home: target?.name })),
    );
  return {
    clock,
    asked,
    find: () => found(findMatch(request, targets, call, local)),
    findAfterOutage: () => found(findMatchAfterOutage(request, targets, call, { local, clock })),
  };
}

test("a search waits neither for a silent cluster, nor ends at one that lacks the match", async () => {
  const { find } = open({ silent: { afterMs: 1e9 }, empty: {}, far: { afterMs: 700, fromMs: 0 } });
  expect(await find()).toEqual({ home: "far", ms: 700 });
});

test("a search is a dry run that does not wait, and has only what selects a server", async () => {
  const { find, asked } = open({ far: {} });
  await find();
  const { selectors, excludeServers, scheduling } = request.spec ?? {};
  expect(asked.map(({ search }) => search.spec)).toEqual([{ selectors, excludeServers, scheduling }]);
  expect(asked[0]?.call).toMatchObject({ dryRun: true, isSearch: true, waitUntil: { at: 0 }, deadline: { at: 1000 } });
});

test.each([
  [undefined, 1000],
  [900, 300],
])("a silent cluster leaves most of the time for the allocation (timeout: %s)", async (timeoutMs, ms) => {
  const { find, asked } = open({ silent: { afterMs: 1e9 } }, { timeoutMs });
  expect([await find(), asked[0]?.call.signal.aborted]).toEqual([{ home: undefined, ms }, true]);
});

test("a match is found soon after a brief outage has ended", async () => {
  expect(await open({ far: { fromMs: 1100 } }).findAfterOutage()).toEqual({ home: "far", ms: 1250 });
});

test.each([
  [undefined, 1500],
  [900, 500],
  [300, 0],
])("a long outage leaves time for the allocation (timeout: %s)", async (timeoutMs, ms) => {
  expect(await open({ far: {} }, { timeoutMs }).findAfterOutage()).toEqual({ home: undefined, ms });
});

test.each(["find", "findAfterOutage"] as const)("%s ends when its caller leaves", async (method) => {
  const caller = new AbortController();
  const search = open({ far: { afterMs: 1e9 } }, { signal: caller.signal });
  search.clock.after(300, () => caller.abort());
  expect(await search[method]()).toEqual({ home: undefined, ms: 300 });
});

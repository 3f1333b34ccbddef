/**
 * A match that the history lacks lies in a gap that it shows, whenever the controller restarts.
 * `STADION_CASES=20 npm test -- endings/history.prop` tries more cases.
 * @module-tag extra
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { MATCHHISTORIES } from "#api/endings/history.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { outcomeOf } from "#rules/endings/match-outcome.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import { storedEnd } from "#rules/match/end-time.ts";
import { viewOf } from "#rules/match/history.ts";
import { isInMatch, readMatch } from "#rules/match/read.ts";
import { transition } from "#rules/match/transition.ts";
import { inState, settled, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { Nodes } from "#tests/controller-harness/nodes.ts";
import { cases } from "#tests/random-cases.ts";

const WAYS = {
  shutdown: (server: GameServer): GameServer => ({ ...server, status: { ...server.status, state: "Shutdown" } }),
  ready: (server: GameServer) => transition(server, { type: "End", state: "RequestReady" }),
  reset: (server: GameServer, now: number) => transition(server, { type: "Reset", now }),
  endMatch: (server: GameServer, now: number) => transition(server, { type: "EndByCaller", caller: "backend", now }),
};

type Step =
  | { readonly play: keyof typeof WAYS; readonly saveSeconds: number }
  | { readonly wait: number }
  /** A kill loses the keeper's last round. */
  | { readonly stop: "kill" | "terminate" }
  | { readonly start: true };

async function open(seed: number) {
  let leader = { isDead: false };
  const wrapClient = (client: Client): Client => {
    const own = { isDead: false };
    leader = own;
    return withFaults(client, () => (own.isDead ? { type: "refuse" } : undefined));
  };
  const world = await withFleet(undefined, { seed, endings: true, history: true, wrapClient });
  const { client } = world.api;
  const { spec } = templateOf("1");
  const pod = { ...spec.template, spec: { ...spec.template.spec, terminationGracePeriodSeconds: 120 } };
  const template = { spec: { ...spec, template: pod, reuse: { maxMatches: 3 } } };
  await client.create(FLEETS, fleetOf("arena", 3, "1", { template } as never));
  await settled(world);

  /** By the server's name. Until then, its node does nothing for it. */
  const savesUntil = new Map<string | undefined, number>();
  const list: Client["list"] = async (...all) => {
    const { items, ...rest } = await client.list(...all);
    return {
      ...rest,
      items: items.filter(({ metadata }) => (savesUntil.get(metadata.name) ?? 0) <= world.clock.now()),
    };
  };
  const nodes = new Nodes({ ...client, list });
  const played = new Map<string, string>();
  let isLeading = true;

  const wait = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left -= 2) {
      await world.clock.advance(Math.min(left, 2) * 1000);
      await nodes.play();
    }
  };
  const play = async (way: keyof typeof WAYS, saveSeconds: number): Promise<void> => {
    const [ready] = inState(await world.servers(), "Ready").filter(({ metadata }) => !metadata.deletionTimestamp);
    if (!ready) return;
    const request = { idempotencyKey: `match-${played.size}` };
    const next = transition(ready, { type: "Allocate", request, now: world.clock.now() });
    await client.update(GAMESERVERS, next);
    await world.clock.advance(100);
    const server = await client.get(GAMESERVERS, "default", ready.metadata.name ?? "");
    expect(isInMatch(server)).toBe(true);
    const now = world.clock.now();
    await client.update(GAMESERVERS, withEndTime(server, WAYS[way](server, now), now));
    played.set(readMatch(server).uid as string, new Date(now).toISOString());
    if (way !== "ready") savesUntil.set(server.metadata.name, now + saveSeconds * 1000);
    await world.clock.advance(100);
  };
  const take = async (step: Step): Promise<void> => {
    if ("play" in step) await play(step.play, step.saveSeconds);
    else if ("wait" in step) await wait(step.wait);
    else if ("stop" in step) {
      leader.isDead ||= step.stop === "kill";
      isLeading = false;
      await world.stopControllers();
    } else if (!isLeading) {
      isLeading = true;
      world.startControllers();
      await world.clock.advance(100);
    }
  };
  // After the steps, the leader is killed, and the next one has time to record every end that it can.
  return async (steps: readonly Step[]) => {
    for (const step of [...steps, { stop: "kill" } as const]) await take(step);
    const recoverable = (await world.servers()).flatMap((server) => storedEnd(server)?.matchUid ?? []);
    for (const step of [{ start: true } as const, { wait: 50 }]) await take(step);
    const { ends, gaps } = viewOf(await world.all(MATCHHISTORIES), 0);
    const missing = [...played].filter(([uid]) => !ends.some(({ matchUid }) => matchUid === uid));
    return { played, ends, gaps, missing, recoverable };
  };
}

const restart = (stop: "kill" | "terminate"): Step[] => [{ stop }, { start: true }];

test.each(["reset", "endMatch"] as const)(
  "a new leader recovers the end by %s of a server that was given up during its save",
  { tags: "main" },
  async (play) => {
    const run = await open(1);
    const { ends, missing } = await run([{ play, saveSeconds: 100 }, { wait: 70 }]);
    expect(missing).toEqual([]);
    expect(ends).toMatchObject([{ cause: play === "reset" ? "Completed" : "MatchEnded" }]);
  },
);

test.each<[string, Step[], number]>([
  ["nothing has happened", [], 0],
  ["a match was played", [{ play: "ready", saveSeconds: 0 }], 1],
])("after a clean stop, if %s since, the next leader shows only a gap that is needed", async (_, between, count) => {
  const run = await open(1);
  const before: Step[] = [{ play: "shutdown", saveSeconds: 0 }, { wait: 120 }];
  const { gaps } = await run([
    ...before,
    { stop: "terminate" },
    ...between,
    { start: true },
    { wait: 10 },
    { play: "shutdown", saveSeconds: 0 },
    { wait: 20 },
  ]);
  // The history's beginning and the final kill are gaps too.
  expect(gaps).toHaveLength(2 + count);
});

test("a gap begins at the oldest end that was still open", { tags: "main" }, async () => {
  const run = await open(1);
  const { missing, gaps } = await run([
    ...[{ play: "shutdown", saveSeconds: 10 } as const, { wait: 6 }, { play: "ready", saveSeconds: 0 } as const],
    ...[{ wait: 4 }, { wait: 0.1 }],
  ]);
  expect(missing).toHaveLength(1);
  expect(gaps.at(-1)?.from).toBe(missing[0]?.[1]);
});

const step: fc.Arbitrary<readonly Step[]> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .record({
        play: fc.constantFrom(...(Object.keys(WAYS) as (keyof typeof WAYS)[])),
        saveSeconds: fc.constantFrom(0, 3, 10, 40),
      })
      .map((play) => [play]),
  },
  { weight: 5, arbitrary: fc.constantFrom(0.1, 0.5, 2, 4, 10, 30).map((wait) => [{ wait }]) },
  { weight: 2, arbitrary: fc.constantFrom("kill", "terminate").map(restart) },
  fc.constant([{ stop: "kill" }]),
  fc.constant([{ start: true }]),
);
const runs = await fc.sample(
  fc.record({ seed: fc.noBias(fc.nat()), steps: fc.noBias(fc.array(step, { minLength: 40, maxLength: 40 })) }),
  { numRuns: cases(10) },
);

test.each(runs)("a missing match lies in a shown gap (seed $seed)", async ({ seed, steps }) => {
  const { played, ends, gaps, missing, recoverable } = await (await open(seed))(steps.flat());
  const isInGap = (time: string): boolean => gaps.some(({ from = "", to }) => from <= time && time <= to);
  expect(
    missing.filter(([, time]) => !isInGap(time)),
    JSON.stringify({ gaps, steps }),
  ).toEqual([]);
  for (const { matchUid, endedAt, cause } of ends) {
    expect(endedAt).toBe(played.get(matchUid));
    expect(outcomeOf(cause)).toMatch(/^(Completed|Unknown)$/);
  }
  expect(missing.filter(([uid]) => recoverable.includes(uid))).toEqual([]);
});

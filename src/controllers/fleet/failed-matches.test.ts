/**
 * Builds whose matches fail, under the real controllers. The first version is `good`.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { listRevisions, undoRollout } from "#operations/rollout.ts";
import { describeFailedStops, previousRevision } from "#rules/fleet/rollout.ts";
import { inState } from "#tests/controller-harness/arena.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { fixed, times } from "#tests/controller-harness/release-fleets.ts";

type Arena = Awaited<ReturnType<typeof fixed>>;

const open = (spec = {}): Promise<Arena> => fixed(3, { spec, turnMs: 2000, matchMs: 36_000_000 });
const history = async ({ world, traffic }: Arena) => listRevisions(world.api.client, await traffic.fleet());
const outcomes = async (arena: Arena) => (await history(arena)).map(({ outcome }) => outcome);

async function release({ traffic }: Arena, version: string): Promise<void> {
  await traffic.release(version);
  await traffic.idle(24_000);
}

async function endMatches({ world, traffic }: Arena, how: "crash" | "complete"): Promise<void> {
  for (const server of inState(await world.servers(), "Allocated"))
    await (how === "crash" ? traffic.crash(server) : world.nodes.setState(server, "Shutdown"));
  await traffic.idle(12_000);
}

async function play(arena: Arena, count: number, how: "crash" | "complete"): Promise<void> {
  for (let each = 0; each < count; each++) await arena.traffic.request();
  await endMatches(arena, how);
}

test("a build that crashes in its matches is Failed across restarts, keeps serving, and is skipped by undo", {
  tags: "main",
}, async () => {
  const arena = await open();
  const { world, traffic } = arena;
  await release(arena, "bad");
  await play(arena, 2, "crash");
  expect(await outcomes(arena)).toEqual(["Stable", "Stable"]);
  await world.stopControllers();
  world.startControllers();
  await traffic.idle(2000);
  await play(arena, 1, "crash");
  expect([await outcomes(arena), await traffic.ready()]).toEqual([["Stable", "Failed"], times(3, "bad")]);
  expect(world.recorder.events.filter(({ reason }) => reason === "MatchesFailing")).toMatchObject([
    { type: "Warning", message: "Revision 2 failed in 3 of 3 matches" },
  ]);

  await release(arena, "good2");
  expect(await outcomes(arena)).toEqual(["Stable", "Failed", "Stable"]);
  expect(previousRevision(await traffic.fleet(), await history(arena))?.number).toBe(1);
  // The CRD of Stadion 0.3 allows no new outcome, and its undo skips this one.
  expect((await traffic.rollout()).earlierRevisions?.[1]?.outcome).toBe("Blocked");
});

test("undo skips a blocked build that became stable, while its only match is the one that crashed", async () => {
  const arena = await open();
  const { world, traffic } = arena;
  const target = async () => previousRevision(await traffic.fleet(), await history(arena))?.number;
  await traffic.release("bad");
  while (!(await traffic.ready()).includes("bad")) await traffic.idle(2000);
  const [first] = inState(await world.servers(), "Ready").filter((server) => versionOf(server) === "bad");
  await world.nodes.setState(first as GameServer, "Allocated");
  await traffic.idle(2000);
  await traffic.crash(inState(await world.servers(), "Allocated")[0] as GameServer);
  await traffic.idle(2000);
  expect((await traffic.rollout()).phase).toBe("Blocked");
  await traffic.idle(60_000);
  await release(arena, "good2");
  expect([await outcomes(arena), await target()]).toEqual([["Stable", "Stable", "Stable"], 1]);
});

test("matches that crash after the next release count against their own build", async () => {
  const arena = await open();
  await release(arena, "bad");
  for (let each = 0; each < 3; each++) await arena.traffic.request();
  await release(arena, "good2");
  await endMatches(arena, "crash");
  expect(await outcomes(arena)).toEqual(["Stable", "Failed", "Stable"]);
});

test("a build keeps its record when it is released again, and recovers by completing matches", {
  tags: "slow",
}, async () => {
  const arena = await open();
  await release(arena, "bad");
  await play(arena, 3, "crash");
  const fleet = await arena.traffic.fleet();
  await undoRollout(
    arena.world.api.client,
    fleet,
    previousRevision(fleet, await history(arena)) ?? expect.unreachable(),
  );
  await arena.traffic.idle(24_000);
  expect(await outcomes(arena)).toEqual(["Failed", "Stable"]);
  await release(arena, "bad");
  expect(await outcomes(arena)).toEqual(["Stable", "Failed"]);
  await play(arena, 3, "complete");
  expect(await outcomes(arena)).toEqual(["Stable", "Stable"]);
});

/** Each game calls Shutdown, and its Pod's final status follows a second later. */
async function shutDown({ world, traffic }: Arena, count: number, exitCode: number, reason?: string): Promise<void> {
  for (let each = 0; each < count; each++) await traffic.request();
  for (const server of inState(await world.servers(), "Allocated")) await world.nodes.setState(server, "Shutdown");
  await world.clock.advance(1000);
  const game = { name: "game", image: "", imageID: "", ready: false, restartCount: 0 };
  const containerStatuses = [{ ...game, state: { terminated: { exitCode } } }];
  for (const pod of await world.nodes.pods())
    if (pod.metadata.deletionTimestamp)
      await world.nodes.setStatus(pod, {
        phase: exitCode || reason ? "Failed" : "Succeeded",
        reason,
        containerStatuses,
      });
  await traffic.idle(12_000);
}

test.each([
  ["an exit with 1", 1, undefined, { matches: 3, failures: 0 }],
  ["an eviction by the kubelet", 0, "Evicted", { matches: 3, failures: 3 }],
  ["a node's shutdown", 0, "Terminated", { matches: 0, failures: 0 }],
])("a canary counts a Shutdown that comes with %s as its record does", async (_, exitCode, reason, counts) => {
  const arena = await open({ strategy: { canary: { steps: [{ weight: 100 }] } } });
  await release(arena, "good2");
  await shutDown(arena, 3, exitCode, reason);
  const { canary, matches } = await arena.traffic.rollout();
  expect([canary, matches?.failed ?? 0]).toMatchObject([counts, counts.failures]);
});

test("a canary does not wait for games that take minutes to stop", async () => {
  const arena = await open({ strategy: { canary: { steps: [{ weight: 100, minMatches: 3 }] } } });
  await release(arena, "good2");
  arena.world.nodes.pods = async () => [];
  await play(arena, 3, "complete");
  expect((await arena.traffic.rollout()).canary?.promoted).toBe(true);
});

test("errors after Shutdown fail no build, and are reported only if they are new", async () => {
  const arena = await open();
  await shutDown(arena, 3, 0);
  const reports = [];
  for (const version of ["good2", "good3"]) {
    await release(arena, version);
    await shutDown(arena, 3, 1);
    reports.push(describeFailedStops(await arena.traffic.rollout()));
  }
  expect([await outcomes(arena), reports]).toEqual([
    times(3, "Stable"),
    [expect.stringMatching(/3 of 3.*0 of 3/), undefined],
  ]);
});

test("worlds that crash after an hour do not fail their build", async () => {
  const arena = await open();
  for (let each = 0; each < 3; each++) await arena.traffic.request();
  await arena.traffic.idle(3_600_000, 1_800_000);
  await endMatches(arena, "crash");
  expect(await history(arena)).toMatchObject([{ outcome: "Stable", matches: { completed: 3, failed: 0 } }]);
});

test("matches that reach maxAllocatedSeconds do not count in a canary, and outweigh crashes in the history", async () => {
  const template = { spec: { ...templateOf("good").spec, lifetime: { maxAllocatedSeconds: 20 } } };
  const arena = await open({ template, strategy: { canary: { steps: [{ weight: 100 }] } } });
  const { world, traffic } = arena;
  await release(arena, "good2");
  for (let each = 0; each < 3; each++) await traffic.request();
  expect(inState(await world.servers(), "Allocated").map(versionOf)).toEqual(times(3, "good2"));
  await traffic.idle(50_000, 5000);
  const { abort, canary } = await traffic.rollout();
  expect([inState(await world.servers(), "Allocated"), abort, canary?.matches]).toEqual([[], undefined, 0]);
  await traffic.ask("promote");
  await traffic.idle(6000);
  await play(arena, 3, "crash");
  expect((await history(arena)).at(-1)).toMatchObject({ outcome: "Stable", matches: { completed: 3, failed: 3 } });
});

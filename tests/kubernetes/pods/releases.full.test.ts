/** One autoscaled fleet goes through bad releases, with the chart's permissions. The tests build on each other. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { ALLOCATION_WEIGHT_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { CONTROLLER_REVISIONS } from "#api/core/resources.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { previousRevision, revisionSelector, revisionsOf } from "#rules/fleet/rollout.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, fleet, type Match, send, serversOf, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const { client } = cluster;
const FLEET = "arena";
const BUFFER = 2;
const GAME = "/spec/template/spec/template/spec/containers/0";
/** A match on the first version that runs throughout. */
let match: Match;
let stableSet: string | undefined;

const stored = () => client.get(FLEETS, "default", FLEET);
const add = (path: string, value: JsonValue) =>
  client.patch(FLEETS, "default", FLEET, { type: "json", operations: [{ op: "add", path, value }] });
const untilRollout = (expected: object) =>
  retry(async () => expect((await stored()).status?.rollout).toMatchObject(expected));
async function history() {
  const current = await stored();
  const options = { namespace: "default", labelSelector: revisionSelector(current) };
  return revisionsOf(current, (await client.list(CONTROLLER_REVISIONS, options)).items);
}
const outcomes = async () => (await history()).map(({ number, outcome }) => `${number} ${outcome}`);
const setOf = async ({ gameServerName }: Match) =>
  (await client.get(GAMESERVERS, "default", gameServerName)).metadata.labels?.[GAMESERVERSET_LABEL];

/** Waits until the fleet has replaced its buffer, so that the allocation must succeed at once. */
async function allocate(): Promise<Match> {
  await retry(async () => {
    const ready = (await serversOf(cluster, FLEET)).filter(({ status }) => status?.state === "Ready");
    expect(ready.length).toBeGreaterThanOrEqual(BUFFER);
  });
  return apiAllocator(cluster)(FLEET);
}

beforeAll(async () => {
  await cluster.reset();
  await cluster.install("agones.ping.install=false,agones.allocator.install=false");
  await cluster.apply(fleet(FLEET, 0), {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: FLEET },
    spec: {
      fleetName: FLEET,
      policy: { type: "Buffer", buffer: { bufferSize: BUFFER, maxReplicas: 10 } },
      sync: { type: "FixedInterval", fixedInterval: { seconds: 1 } },
    },
  });
  await untilRollout({ phase: "Complete", stableRevision: 1 });
  match = await retry(allocate);
  stableSet = await setOf(match);
});
afterAll(() => cluster.reset());

test("the stable revision keeps serving allocations and refilling the buffer while a broken build blocks the rollout", async () => {
  await add(`${GAME}/command`, ["node", "--eval", "process.exit(3)"]);
  await untilRollout({ phase: "Blocked", revision: 2, message: expect.stringContaining("exited with code 3") });
  for (let played = 0; played <= BUFFER; played++) {
    const next = await allocate();
    expect(await setOf(next)).toBe(stableSet);
    await send(next, "EXIT");
  }
  await untilReady(cluster, FLEET, BUFFER);
  await untilRollout({ phase: "Blocked", stableRevision: 1 });
});

test("a canary whose matches crash is aborted", async () => {
  await add("/spec/strategy/canary", { steps: [{ weight: 50, minMatches: 20 }] });
  await client.patch(FLEETS, "default", FLEET, {
    type: "json",
    operations: [
      { op: "remove", path: `${GAME}/command` },
      { op: "add", path: `${GAME}/env`, value: [{ name: "BUILD", value: "crashes" }] },
    ],
  });
  await untilRollout({ revision: 3, started: true, canary: { weight: 50 } });
  while (!(await stored()).status?.rollout?.abort) {
    const next = await allocate();
    if ((await setOf(next)) === stableSet) await send(next, "EXIT");
    // A game that crashes does not reply.
    else await send(next, "CRASH 1").catch(() => {});
  }
  await untilRollout({ phase: "Aborted", reason: "MatchesFailed", canary: { stableFailures: 0, weight: 0 } });
  await retry(async () => {
    const sets = (await serversOf(cluster, FLEET)).map(({ metadata }) => metadata.labels?.[GAMESERVERSET_LABEL]);
    expect(new Set(sets)).toEqual(new Set([stableSet]));
  });
  expect(await cluster.kubectl("get", "events", "--field-selector=reason=RolloutAborted")).toContain(
    "matches failed on revision 3",
  );
}, 300_000);

test("undo returns to the first version without replacing its servers", async () => {
  const ready = await untilReady(cluster, FLEET, BUFFER);
  const previous = previousRevision(await stored(), await history());
  expect(previous?.number).toBe(1);
  await add("/spec/template", previous?.template as unknown as JsonValue);
  await untilRollout({ phase: "Complete", revision: 4, stableRevision: 4, gameServerSet: stableSet });
  await retry(async () => {
    expect(await outcomes()).toEqual(["2 Blocked", "3 Aborted", "4 Stable"]);
    expect((await client.list(GAMESERVERSETS)).items).toHaveLength(1);
  });
  expect(await untilReady(cluster, FLEET, BUFFER)).toEqual(ready);
  await assertPlaying(cluster, match);
  expect(await cluster.logsOf("controller")).not.toContain('"severity":"error"');
});

test("after a good, a broken and a fixed release, undo returns to the good one and rejects the fixed one", async () => {
  await add("/spec/strategy/canary", null);
  await add(`${GAME}/command`, ["node", "--eval", "process.exit(4)"]);
  await untilRollout({ phase: "Blocked", revision: 5 });
  await client.patch(FLEETS, "default", FLEET, {
    type: "json",
    operations: [
      { op: "remove", path: `${GAME}/command` },
      { op: "add", path: `${GAME}/env`, value: [{ name: "BUILD", value: "fixed" }] },
    ],
  });
  await untilRollout({ phase: "Complete", stableRevision: 6 });
  const onFixed = await allocate();
  const fixedSet = (await setOf(onFixed)) ?? "";
  expect(fixedSet).not.toBe(stableSet);

  const previous = previousRevision(await stored(), await history());
  expect(previous?.number).toBe(4);
  await add("/spec/template", previous?.template as unknown as JsonValue);
  await untilRollout({ phase: "Complete", stableRevision: 7, restoredRevision: 4, gameServerSet: stableSet });
  expect((await outcomes()).slice(-3)).toEqual(["5 Blocked", "6 Undone", "7 Stable"]);
  const { metadata } = await client.get(GAMESERVERSETS, "default", fixedSet);
  expect(metadata.labels?.[ALLOCATION_WEIGHT_LABEL]).toBe("0");
  expect(await setOf(await allocate())).toBe(stableSet);
  for (const running of [match, onFixed]) await assertPlaying(cluster, running);
}, 400_000);

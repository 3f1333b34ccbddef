/**
 * What the dashboard remembers, and the limits on it.
 * @module-tag extra
 */

import { EventEmitter, on } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { EVENTS, NODES, PODS } from "#api/core/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import { createControllerInformers } from "#controllers/informers.ts";
import { ClusterCache } from "#dashboard/cluster-cache.ts";
import { endedServer } from "#dashboard/endings.ts";
import { History, SAMPLE_MS } from "#dashboard/history.ts";
import { MAX_ENDED } from "#diagnosis/ends/observed-matches.ts";
import { type EndedServer, EndingTracker } from "#end-tracking/tracker.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";

type Change = readonly [ResourceType<KubeObject>, "ADDED" | "MODIFIED" | "DELETED", KubeObject];

const NODE = { metadata: { name: "node-0" }, status: { addresses: [{ type: "ExternalIP", address: "192.0.2.1" }] } };

/** A cluster whose watches deliver what the test sends, in its order. */
function scriptedCluster(forbidden: readonly object[] = []) {
  const [clock, changes, stop] = [new FakeClock(), new EventEmitter().setMaxListeners(0), new AbortController()];
  onTestFinished(() => stop.abort());
  const client = {
    list: async (type: object) => {
      if (forbidden.includes(type)) throw statusError("Forbidden", "no");
      return { metadata: { resourceVersion: "1" }, items: type === NODES ? [NODE] : [] };
    },
    get: () => Promise.reject(statusError("NotFound", "no")),
    watch: async ({ plural }: ResourceType<KubeObject>) => on(changes, plural, stop),
  } as unknown as Client;
  const send = async (all: readonly Change[]): Promise<void> => {
    await clock.advance(0);
    for (const [{ plural }, type, object] of all) {
      changes.emit(plural, { type, object });
      await clock.advance(0);
    }
  };
  return { client, clock, send, signal: stop.signal };
}

/** As on Agones, there is no match service. */
const transport = { exchange: () => Promise.reject(statusError("NotFound", "no")) } as unknown as Transport;

function shownEnd({ ends }: ClusterCache) {
  const end = ends.serverEnd("s");
  return end && endedServer(end);
}

async function inDashboard(changes: readonly Change[], forbidden?: readonly object[]): Promise<ClusterCache> {
  const { client, clock, send } = scriptedCluster(forbidden);
  const cache = new ClusterCache({ client, transport }, clock);
  onTestFinished(() => cache.stop());
  await send(changes);
  return cache;
}

async function inController(changes: readonly Change[]): Promise<EndedServer[]> {
  const { client, clock, send, signal } = scriptedCluster();
  const informers = createControllerInformers(client, { clock, log: silentLogger });
  const tracker = new EndingTracker({ informers, clock, log: silentLogger });
  const reports: EndedServer[] = [];
  tracker.onEnding((report) => reports.push(report));
  for (const each of [...Object.values(informers), tracker]) void each.run(signal);
  await send(changes);
  return reports;
}

const server = (type: Change[1], state: GameServerState, metadata = {}, uid = "s"): Change => [
  GAMESERVERS,
  type,
  storedServer({ name: uid, uid, ...metadata }, { state }),
];
const pod = (type: Change[1], status = {}, more = {}): Change => {
  const ownerReferences = [{ apiVersion: "agones.dev/v1", kind: "GameServer", name: "s", uid: "s", controller: true }];
  const annotations = { "agones.dev/container": "game" };
  const metadata = { namespace: "default", name: "s", uid: "p", ownerReferences, annotations, ...more };
  return [PODS, type, { apiVersion: "v1", kind: "Pod", metadata, spec: { containers: [] }, status } as KubeObject];
};
const exited = (exitCode: number) => ({
  phase: exitCode === 0 ? "Succeeded" : "Failed",
  containerStatuses: [{ name: "game", state: { terminated: { exitCode, message: "bye" } } }],
});
const DELETING = { deletionTimestamp: "2030-01-01T00:00:00Z" };

/** Gives the changes their resource versions. */
const history = (...changes: Change[]): Change[] =>
  changes.map(([resource, type, object], at) => [
    resource,
    type,
    { ...object, metadata: { ...object.metadata, resourceVersion: `${at + 2}` } },
  ]);

/** Every order in which two watches can deliver their changes. */
const interleavings = (a: readonly Change[], b: readonly Change[]): Change[][] =>
  a[0] && b[0]
    ? [
        ...interleavings(a.slice(1), b).map((rest) => [a[0] as Change, ...rest]),
        ...interleavings(a, b.slice(1)).map((rest) => [b[0] as Change, ...rest]),
      ]
    : [[...a, ...b]];

const RUNNING = [server("ADDED", "Allocated"), pod("ADDED")];
const CRASH = [pod("MODIFIED", exited(139)), server("MODIFIED", "Unhealthy")];
const cleanUp = (exitCode: number): Change[] => [
  server("MODIFIED", "Shutdown", DELETING),
  pod("MODIFIED", exited(exitCode), DELETING),
  pod("DELETED", exited(exitCode), DELETING),
  server("DELETED", "Shutdown", DELETING),
];

test.each<[string, number, Change[]]>([
  ["Crashed", 139, CRASH],
  ["Completed", 143, [server("MODIFIED", "Shutdown")]],
  ["Completed", 3, [server("MODIFIED", "Shutdown")]],
  ["HealthTimeout", 143, [server("MODIFIED", "Unhealthy")]],
  ["PodDeleted", 143, [pod("MODIFIED", {}, DELETING), server("MODIFIED", "Shutdown")]],
  ["Deleted", 143, [server("MODIFIED", "Allocated", DELETING)]],
])(
  "the dashboard shows %s and exit code %i as the controller does, however its watches lag",
  { tags: "main" },
  async (reason, exitCode, end) => {
    const changes = history(...RUNNING, ...end, ...cleanUp(exitCode));
    const [{ ending, output } = {}] = await inController(changes);
    expect(ending).toMatchObject({ reason, exitCode, inMatch: true });
    const failed = (reason !== "Completed" && reason !== "Deleted") || !!ending?.stopFailure;
    const later = (type: object): Change[] => changes.slice(2).filter(([resource]) => resource === type);
    for (const order of interleavings(later(GAMESERVERS), later(PODS))) {
      const shown = shownEnd(await inDashboard([...changes.slice(0, 2), ...order]));
      const delivered = order.map(([, , { metadata }]) => metadata.resourceVersion).join(" ");
      expect(shown, delivered).toMatchObject({ output, ending: { reason, exitCode, failed, inMatch: true } });
    }
  },
);

test.each([
  ["nodes", [NODES], "Crashed"],
  ["nodes and Pods", [NODES, PODS], "Unhealthy"],
])("without permission to read %s, a crash is not blamed on them, and shows at once", async (_, forbidden, reason) => {
  const cache = await inDashboard(history(...RUNNING, ...CRASH), forbidden);
  expect(shownEnd(cache)?.ending).toMatchObject({ reason, failed: true, inMatch: true });
});

test("on Agones, a match's outcome comes from the watch, and is Unknown after a gap in it", async () => {
  const matchAfter = async (...changes: Change[]) =>
    (await inDashboard(history(...RUNNING, ...changes))).ends.endedMatches("");
  const end = (outcome: string, endCause: string) => ({ outcome, endCause, endedAtExact: false });
  expect(await matchAfter(...CRASH)).toMatchObject([{ end: end("Failed", "Crashed"), hasFailed: true }]);
  expect(await matchAfter(pod("MODIFIED", exited(0)), server("MODIFIED", "Unhealthy"))).toMatchObject([
    { end: end("Completed", "Completed"), hasFailed: false },
  ]);
  expect(await matchAfter(server("MODIFIED", "Shutdown"), ...cleanUp(137))).toMatchObject([
    { end: { ...end("Completed", "Completed"), stopResult: "Failed", stopFailure: "Killed" }, hasFailed: false },
  ]);
  expect(await matchAfter(server("DELETED", "Allocated"))).toMatchObject([
    { end: end("Unknown", "Unknown"), hasFailed: false },
  ]);
});

test("keeps at most MAX_ENDED ended servers, and neither shutdowns nor a crash loop evict a failed match", async () => {
  const runThrough = (uid: string, first: GameServerState, last: GameServerState): Change[] => [
    server("ADDED", first, {}, uid),
    server("MODIFIED", last, {}, uid),
    server("DELETED", last, {}, uid),
  ];
  const others = Array.from({ length: MAX_ENDED }, (_, index) => [
    ...runThrough(`routine-${index}`, "Allocated", "Shutdown"),
    ...runThrough(`loop-${index}`, "Scheduled", "Unhealthy"),
  ]);
  const { ends } = await inDashboard(history(...runThrough("match", "Allocated", "Unhealthy"), ...others.flat()));
  expect(ends.servers.gone).toHaveLength(MAX_ENDED);
  const uids = ["match", "routine-0", "loop-0", "routine-499", "loop-499"];
  expect(uids.filter((uid) => ends.servers.get(uid))).toEqual(["match", "routine-499", "loop-499"]);
});

test("an ending names its revision after the rollout has moved on", async () => {
  const earlierRevisions = [{ revision: 1, gameServerSet: "old", outcome: "Stable" }];
  const rollout = { revision: 2, gameServerSet: "new", earlierRevisions };
  const metadata = { labels: { "agones.dev/fleet": "arena", "agones.dev/gameserverset": "old" } };
  const set = { metadata: { namespace: "default", name: "old" }, spec: { template: templateOf("1") } };
  const reports = await inController(
    history(
      [FLEETS, "ADDED", { ...fleetOf("arena", 1), status: { rollout } } as KubeObject],
      [GAMESERVERSETS, "ADDED", set as never],
      server("ADDED", "Shutdown", metadata),
    ),
  );
  expect(reports).toMatchObject([{ ending: { revision: 1 } }]);
});

test("a claim timeout is given as the reason, even if its event arrives after the server ended", async () => {
  const event = { metadata: { name: "e" }, involvedObject: { uid: "s" }, reason: "ClaimTimeout" };
  const changes = history(server("ADDED", "Shutdown"), server("DELETED", "Shutdown"), [
    EVENTS,
    "ADDED",
    event as never,
  ]);
  expect(shownEnd(await inDashboard(changes))?.ending.reason).toBe("ClaimTimeout");
});

test("the allocation rate counts each change of last-allocated but no other update, and is undefined during an outage", () => {
  const history = new History();
  const allocatedAt = (step: number) =>
    storedServer({ annotations: { "agones.dev/last-allocated": String(step) } }, { state: "Allocated" });
  for (let step = 0; step < 400; step++) {
    history.observe(allocatedAt(step), allocatedAt(step - 1));
    history.observe(allocatedAt(step), allocatedAt(step));
    history.sample(step * SAMPLE_MS, step === 399 ? undefined : [allocatedAt(step)]);
  }
  const series = history.series((key) => key === "default/arena");
  expect(series.map(({ perMinute }) => perMinute)).toEqual([...Array(299).fill(20), undefined]);
  expect(history.series(() => false)[0]).toMatchObject({ perMinute: 0, counts: { Allocated: 0 } });
});

/** @module-tag extra */
import { Registry } from "@prometheus-io/client";
import { describe, expect, onTestFinished, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { END_REASONS } from "#api/endings/end-reason.ts";
import { controllerReference, type KubeObject, objectKey } from "#api/meta/object.ts";
import { type EndedServer, EndingTracker } from "#end-tracking/tracker.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { outcomeBetween } from "#rules/endings/testing/match-end.ts";
import { FAILED_STOP } from "#rules/gameserver/reuse.ts";
import { LAST_RUN_ANNOTATION, RUN_ANNOTATION, RUN_START_ANNOTATION } from "#rules/match/keys.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { endingMetrics } from "../metrics/ending-metrics.ts";
import { FleetSeries } from "../metrics/fleet-series.ts";
import { buildGameServer } from "../testing/fixtures.ts";

/** A cache whose events the test orders. */
function cache() {
  const lister = new Map<string, KubeObject>();
  const handlers: InformerHandler<KubeObject>[] = [];
  return {
    lister: Object.assign(lister, { list: () => [...lister.values()] }),
    synced: true,
    addHandler: (added: InformerHandler<KubeObject>) => {
      handlers.push(added);
      for (const object of lister.values()) added.add?.(object);
      return () => {};
    },
    put: (object: KubeObject) => {
      const old = lister.get(objectKey(object));
      lister.set(objectKey(object), object);
      for (const handler of handlers)
        if (old) handler.update?.(object, old);
        else handler.add?.(object);
    },
    remove: (name: string, resourceVersion?: string) => {
      const old = lister.get(`default/${name}`);
      lister.delete(`default/${name}`);
      if (old) for (const handler of handlers) handler.delete?.(old, resourceVersion);
    },
  };
}

const server = (name: string, state: GameServerState, metadata = {}): GameServer =>
  buildGameServer(name, state, { metadata: { labels: { "agones.dev/fleet": "arena" }, ...metadata } });
const pod = (name: string, status = {}) => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, namespace: "default", ownerReferences: [controllerReference(server(name, "Ready"))] },
  spec: { containers: [] },
  status,
});
const exited = (exitCode: number) => ({
  phase: "Failed",
  containerStatuses: [{ name: "game", state: { terminated: { exitCode, message: "secret" } } }],
});

function start(...existing: GameServer[]) {
  const clock = new FakeClock();
  const informers = { gameServers: cache(), pods: cache(), nodes: cache(), gameServerSets: cache(), fleets: cache() };
  const { gameServers: servers, pods } = informers;
  const lines: object[] = [];
  const log = { ...silentLogger, info: (fields: object) => lines.push(fields) };
  const endings = new EndingTracker({ informers: informers as never, clock, log });
  const ended: EndedServer[] = [];
  endings.onEnding((each) => ended.push(each));
  const registry = new Registry();
  const series = new FleetSeries({ ...informers, clock } as never);
  endingMetrics(registry, { endings, clock }, series);
  for (const each of existing) servers.put(each);
  const stop = new AbortController();
  void endings.run(stop.signal);
  onTestFinished(() => stop.abort());
  const add = (name: string, state: GameServerState) => {
    servers.put(server(name, state));
    pods.put(pod(name));
  };
  return { clock, servers, pods, lines, ended, registry, add, prune: () => series.prune() };
}

test("a hung game is reported once, with its times and the exit that follows, and its output is not logged", {
  tags: "main",
}, async () => {
  const { clock, servers, pods, lines, ended, add } = start();
  add("a", "Scheduled");
  for (const state of ["Ready", "Allocated", "RequestReady", "Allocated", "Unhealthy", "Shutdown"] as const) {
    await clock.advance(2000);
    servers.put(server("a", state));
  }
  expect(ended).toEqual([]);
  pods.put(pod("a", exited(137)));
  pods.remove("a");
  servers.remove("a");
  const stateSeconds = { starting: 2, ready: 4, allocated: 4 };
  expect(ended).toMatchObject([{ output: "secret", ending: { reason: "HealthTimeout", exitCode: 137, stateSeconds } }]);
  expect(ended[0]?.ending).not.toHaveProperty("stopFailure");
  expect(lines).toEqual([{ gsKey: "default/a", ending: ended[0]?.ending }]);
  expect(JSON.stringify(lines)).not.toContain("secret");
});

test("uses Pod evidence from before or after the server's end, and waits only a limited time for an exit code", {
  tags: "main",
}, async () => {
  const { clock, servers, pods, ended, add } = start();
  for (const name of ["drained", "evicted", "stuck"]) add(name, "Allocated");
  pods.put(
    pod("drained", { conditions: [{ type: "DisruptionTarget", status: "True", reason: "EvictionByEvictionAPI" }] }),
  );
  pods.remove("drained");
  servers.put(server("drained", "Unhealthy"));
  servers.put(server("evicted", "Shutdown"));
  pods.put(pod("evicted", { ...exited(143), reason: "Evicted", message: "low on memory" }));
  servers.put(server("stuck", "Shutdown"));
  await clock.advance(45_000);
  expect(ended.map(({ ending }) => [ending.reason, ending.message])).toEqual([
    ["Drained", undefined],
    ["Evicted", "low on memory"],
    ["Completed", undefined],
  ]);
});

const DELETING = { deletionTimestamp: "2030-01-01T00:00:00Z" };

test.each([
  ["Allocated", 0, undefined],
  ["Allocated", 143, undefined],
  ["Allocated", 130, undefined],
  ["Allocated", 3, "Crashed"],
  ["Allocated", 137, "Killed"],
  ["Ready", 139, "Crashed"],
  ["Scheduled", 137, undefined],
] as const)(
  "a deleted %s server whose game exits with %i has the stop failure %s",
  { tags: "main" },
  (state, exitCode, stopFailure) => {
    const { servers, pods, ended, add } = start();
    add("a", state);
    servers.put(server("a", state, DELETING));
    // The GameServer's watch is ahead of the Pod's.
    servers.remove("a");
    pods.put(pod("a", exited(exitCode)));
    pods.remove("a");
    const endings = ended.map(({ ending }) => [ending.reason, ending.exitCode, ending.stopFailure]);
    expect(endings).toEqual([["Deleted", exitCode, stopFailure]]);
  },
);

test("waits for the exit throughout a long grace period, and reads it from the Pod's deletion", {
  tags: "main",
}, async () => {
  const { clock, servers, pods, ended, registry, add } = start();
  add("a", "Allocated");
  const { spec, ...rest } = server("a", "Shutdown");
  const podSpec = { containers: [], terminationGracePeriodSeconds: 600 };
  servers.put({ ...rest, spec: { ...spec, template: { spec: podSpec } } } as GameServer);
  await clock.advance(40_000);
  pods.put({ ...pod("a"), metadata: { ...pod("a").metadata, ...DELETING } });
  await clock.advance(605_000);
  pods.lister.set("default/a", pod("a", exited(137)));
  pods.remove("a");
  expect(ended).toMatchObject([{ ending: { reason: "Completed", exitCode: 137, stopFailure: "Killed" } }]);
  expect((await registry.getMetricsAsJSON())[1]?.values).toMatchObject([
    { value: 0, labels: { failure: "Crashed" } },
    { value: 1, labels: { failure: "Killed" } },
  ]);
});

const withGrace = ({ spec, ...rest }: GameServer, terminationGracePeriodSeconds: number) =>
  ({ ...rest, spec: { ...spec, template: { spec: { containers: [], terminationGracePeriodSeconds } } } }) as GameServer;

test.each([
  ["a set deletes its Pod", DELETING],
  ["only its liveness probe stops it", {}],
])("a frozen game's exit and output outlast a long grace period, if %s", async (_, deletion) => {
  const { clock, servers, pods, ended, add } = start();
  add("a", "Allocated");
  servers.put(withGrace(server("a", "Unhealthy"), 600));
  const stopping = (status = {}) => ({ ...pod("a", status), metadata: { ...pod("a").metadata, ...deletion } });
  pods.put(stopping());
  await clock.advance(630_000);
  pods.put(stopping(exited(137)));
  expect(ended).toMatchObject([{ output: "secret", ending: { reason: "HealthTimeout", exitCode: 137 } }]);
});

describe("a game that is killed while it saves, with 30 s of grace", () => {
  const time = (seconds: number): string => new Date(Date.UTC(2030, 0, 1, 0, 0, seconds)).toISOString();
  const killedAt = (seconds: number, metadata = {}) => {
    const state = { terminated: { exitCode: 137, finishedAt: time(seconds) } };
    const made = pod("a", { phase: "Failed", containerStatuses: [{ name: "game", state }] });
    return { ...made, metadata: { ...made.metadata, ...metadata } };
  };
  const deleted = { deletionTimestamp: time(30), deletionGracePeriodSeconds: 30 };
  const removed = { deletionTimestamp: time(31), deletionGracePeriodSeconds: 0 };
  const reset = {
    annotations: { [RUN_ANNOTATION]: "2", [RUN_START_ANNOTATION]: `${time(0)}/`, [LAST_RUN_ANNOTATION]: FAILED_STOP },
  };

  test.each([
    ["5 s after its Pod's deletion", killedAt(5, deleted), {}, false],
    ["30 s after its Pod's deletion", killedAt(30, deleted), {}, true],
    ["with only the Pod's last version", killedAt(30, removed), {}, undefined],
    ["5 s after a reset", killedAt(5), reset, false],
    ["30 s after a reset", killedAt(30), reset, true],
    ["without a deletion", killedAt(30), {}, undefined],
  ])("%s", (_, killed, metadata, gracePeriodEnded) => {
    const { servers, pods, ended, add } = start();
    add("a", "Allocated");
    servers.put(withGrace(server("a", "Shutdown", metadata), 30));
    pods.put(killed);
    expect(ended.map(({ ending }) => [ending.stopFailure, ending.gracePeriodEnded])).toEqual([
      ["Killed", gracePeriodEnded],
    ]);
  });
});

describe("if the watch of servers is behind that of Pods, as after an etcd restore", () => {
  const at = (version: number) => ({ resourceVersion: String(version) });
  const podAt = (version: number, metadata = {}, status = {}) => {
    const made = pod("a", status);
    return { ...made, metadata: { ...made.metadata, ...at(version), ...metadata } };
  };
  const lost = { conditions: [{ type: "DisruptionTarget", status: "True", reason: "DeletionByTaintManager" }] };

  test.each([
    [10, "Completed"],
    [30, "NodeLost"],
  ])("a Shutdown() at version %i, and a Pod's deletion at 20, is %s", (version, reason) => {
    const { servers, pods, ended, add } = start();
    add("a", "Allocated");
    pods.put(podAt(20, DELETING, lost));
    pods.remove("a");
    servers.put(server("a", "Shutdown", at(version)));
    expect(ended).toMatchObject([{ ending: { reason } }]);
  });

  test.each([
    [10, "Completed"],
    [30, "PodDeleted"],
  ])("a Shutdown() at version %i, and an unchanged Pod's removal at 20, is %s", (version, reason) => {
    const { servers, pods, ended, add } = start();
    add("a", "Allocated");
    pods.put(podAt(5));
    pods.remove("a", "20");
    servers.put(server("a", "Shutdown", at(version)));
    expect(ended).toMatchObject([{ ending: { reason } }]);
  });

  test("a Pod that was removed at once, after its game had exited, did not end the match", () => {
    const { servers, pods, ended, add } = start();
    add("a", "Allocated");
    pods.put(podAt(11, {}, { ...exited(0), phase: "Succeeded" }));
    pods.remove("a");
    servers.put(server("a", "Shutdown", at(10)));
    expect(ended).toMatchObject([{ ending: { reason: "Completed" } }]);
  });

  test("a Pod that was lost during the next run did not end the match before", () => {
    const { servers, pods, ended, add } = start();
    add("a", "Allocated");
    pods.remove("a");
    const next = server("a", "RequestReady", { ...at(10), annotations: { [RUN_ANNOTATION]: "2" } });
    servers.put({ ...next, spec: { ...next.spec, reuse: { maxMatches: 9 } } } as GameServer);
    expect(ended).toMatchObject([{ isReused: true, ending: { reason: "Completed" } }]);
  });
});

test("a server that ended before startup was in a match unless it had returned to Ready", () => {
  const time = "2030-01-01T00:00:00.000Z";
  const used = { "agones.dev/last-allocated": time };
  const { ended } = start(
    server("playing", "Shutdown", { annotations: used }),
    server("reused", "Shutdown", { annotations: { ...used, "stadion.dev/ready-since": `${time}/${time}` } }),
  );
  expect(ended.map(({ ending }) => ending.inMatch)).toEqual([true, false]);
});

test("10,000 crashes give 10,000 log lines and one metric series, which expires once its fleet is gone", async () => {
  const { clock, servers, pods, lines, registry, add, prune } = start();
  for (let count = 0; count < 10_000; count++) {
    const name = `s${count}`;
    add(name, "Scheduled");
    pods.put(pod(name, exited(1)));
    for (const state of ["Unhealthy", "Shutdown"] as const) servers.put(server(name, state));
    pods.remove(name);
    servers.remove(name);
  }
  const series = async () => (await registry.getMetricsAsJSON())[0]?.values;
  expect([lines.length, clock.pending]).toEqual([10_000, 0]);
  expect(await series()).toHaveLength(2 * Object.keys(END_REASONS).length);
  expect((await series())?.filter(({ value }) => value > 0)).toMatchObject([
    { value: 10_000, labels: { reason: "Crashed", in_match: "false" } },
  ]);
  await clock.advance(600_000);
  prune();
  expect(await series()).toEqual([]);
});

test("the time of a fleet's last failed match ignores completed matches and failed starts", async () => {
  const { clock, servers, pods, registry, add } = start();
  const end = async (name: string, from: GameServerState, exitCode: number) => {
    await clock.advance(60_000);
    add(name, from);
    pods.put(pod(name, exited(exitCode)));
    servers.put(server(name, exitCode ? "Unhealthy" : "Shutdown"));
    pods.remove(name);
    servers.remove(name);
  };
  await end("crashed", "Allocated", 1);
  const value = clock.now() / 1000;
  await end("completed", "Allocated", 0);
  await end("starting", "Scheduled", 1);
  const metric = await registry.getSingleMetric("stadion_last_failed_match_timestamp_seconds")?.get();
  expect(metric?.values).toMatchObject([{ value }]);
});

test("a failed match is reported with its fleet's running and recent matches", async () => {
  const { clock, servers, pods, ended, add } = start();
  const crash = (name: string) => {
    add(name, "Allocated");
    pods.put(pod(name, exited(1)));
    servers.put(server(name, "Unhealthy"));
    return ended.at(-1)?.ending.recentMatches;
  };
  for (const name of ["running", "reused", "completed"]) add(name, "Allocated");
  servers.put(server("reused", "Ready"));
  servers.put(server("completed", "Shutdown"));
  expect([crash("a"), crash("b")]).toEqual([
    { failed: 1, total: 4, set: { failed: 1, total: 4 } },
    { failed: 2, total: 5, set: { failed: 2, total: 5 } },
  ]);
  await clock.advance(330_000);
  expect(crash("c")).toEqual({ failed: 1, total: 2, set: { failed: 1, total: 2 } });
});

const inRun = (run: number, state: GameServerState, annotations = {}, labels = {}): GameServer =>
  buildGameServer("a", state, {
    metadata: { labels, annotations: { [RUN_ANNOTATION]: String(run), ...annotations } },
    spec: { reuse: { maxMatches: 9 } },
  });

test("each run of a reusing server is reported with its own times and labels, and a crash with its own output", async () => {
  const { clock, servers, pods, ended } = start();
  pods.put(pod("a"));
  for (const run of [1, 2])
    for (const state of ["Scheduled", "Ready", "Allocated"] as const) {
      servers.put(inRun(run, state, {}, state === "Allocated" ? { match: `m${run}` } : {}));
      await clock.advance(2000);
    }
  const terminated = { exitCode: 1, message: "Error: the first match\nstadion-runner: run 2\nthe second\n" };
  pods.put(pod("a", { phase: "Failed", containerStatuses: [{ name: "game", state: { terminated } }] }));
  servers.put(inRun(2, "Unhealthy"));
  const stateSeconds = { starting: 2, ready: 2, allocated: 2 };
  expect(ended).toMatchObject([
    { isReused: true, ending: { run: 1, reason: "Completed", inMatch: true, labels: { match: "m1" }, stateSeconds } },
    { output: "the second\n", ending: { run: 2, reason: "Crashed", stateSeconds } },
  ]);
});

test("a process that fails to stop is a failed stop of its own run, and no failed start of the next", () => {
  const { servers, pods, ended } = start();
  pods.put(pod("a"));
  servers.put(inRun(2, "Scheduled"));
  servers.put(inRun(2, "Shutdown", { [LAST_RUN_ANNOTATION]: FAILED_STOP }));
  pods.put(pod("a", exited(137)));
  expect(ended).toMatchObject([{ ending: { run: 1, reason: "Completed", stopFailure: "Killed" } }]);
});

test("a failed stop has the labels of its match, and a failed start has none", () => {
  const labelsAfter = (last: GameServer) => {
    const { servers, pods, ended } = start();
    pods.put(pod("a"));
    for (const version of [inRun(1, "Allocated", {}, { match: "m1" }), inRun(2, "Scheduled"), last])
      servers.put(version);
    pods.put(pod("a", exited(3)));
    return ended.map(({ ending }) => ending.labels?.match);
  };
  expect(labelsAfter(inRun(2, "Shutdown", { [LAST_RUN_ANNOTATION]: FAILED_STOP }))).toEqual(["m1", "m1"]);
  expect(labelsAfter(inRun(2, "Unhealthy"))).toEqual(["m1", undefined]);
});

test("a run that a backend ends is reported with the caller, and the next one without", () => {
  const { servers, pods, ended } = start();
  pods.put(pod("a"));
  servers.put(inRun(1, "Allocated"));
  servers.put(inRun(2, "Scheduled", { "stadion.dev/ended-by": "token:backend" }));
  servers.put(inRun(2, "Allocated"));
  servers.put(inRun(3, "Scheduled"));
  expect(ended.map(({ ending }) => [ending.run, ending.reason, ending.message])).toEqual([
    [1, "MatchEnded", "Ended by token:backend"],
    [2, "Completed", undefined],
  ]);
});

test("a game that calls Shutdown() because its Pod is deleted has lost its match, although the server was reset", () => {
  const { servers, pods, ended } = start();
  const [playing, reset] = [inRun(2, "Allocated"), inRun(3, "Scheduled")];
  const deleted = { ...pod("a"), metadata: { ...pod("a").metadata, deletionTimestamp: "2026-01-01T00:00:00Z" } };
  servers.put(playing);
  pods.put(deleted);
  servers.put(reset);
  servers.put(inRun(3, "Unhealthy"));
  pods.remove("a");
  expect(ended).toMatchObject([{ ending: { run: 2, reason: "PodDeleted", inMatch: true } }]);
  expect(outcomeBetween(playing, reset, { pod: deleted, node: "unknown" })).toBe("Disrupted");
});

import { beforeEach, expect, onTestFinished, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import type { ContainerInfo } from "#local-kube/node/agent-server.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { followLiveServers, type LiveServers } from "./live-servers.ts";

const server = (name: string, annotations = {}): GameServer =>
  ({ metadata: { name, namespace: "ns", annotations }, spec: { container: "game" } }) as unknown as GameServer;
const pod = (name: string, phase: string): Pod =>
  ({ metadata: { name, namespace: "ns" }, spec: { containers: [] }, status: { phase } }) as unknown as Pod;
const running = (pod: string, container: string, pid?: number): ContainerInfo =>
  ({ namespace: "ns", pod, container, state: "running", ...(pid !== undefined && { pid }) }) as ContainerInfo;

let clock: FakeClock;
let handler: InformerHandler<Pod>;
let serverHandler: InformerHandler<GameServer>;
let phase: string;
let agent: { ready: boolean; containers: readonly ContainerInfo[] } | undefined;
let living: LiveServers;
let reportedOrTimedOut: boolean;
let reported: boolean;
let synced: boolean;
beforeEach(async () => {
  clock = new FakeClock();
  agent = undefined;
  [reportedOrTimedOut, reported] = [false, false];
  synced = true;
  living = followLiveServers({
    agent: {
      identity: async () => agent as never,
      containers: async () => agent?.containers ?? [],
    },
    gameServers: {
      lister: { get: (key: string) => server(key.slice("ns/".length)) } as never,
      addHandler: (given) => {
        serverHandler = given;
        return () => {};
      },
    },
    pods: {
      lister: { get: (key: string) => pod(key.slice("ns/".length), phase) } as never,
      get synced() {
        return synced;
      },
      addHandler: (given) => {
        handler = given;
        return () => {};
      },
    },
    clock,
  });
  const stop = new AbortController();
  const done = living.run(stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await done;
  });
  void living.reportedOrTimedOut().then(() => {
    reportedOrTimedOut = true;
  });
  void living.reported().then(() => {
    reported = true;
  });
  await clock.advance(0);
});

test("a pre-existing server is live if its game is running, once the node agent is ready", async () => {
  agent = { ready: false, containers: [running("a", "game", 1), running("b", "sidecar", 2), running("c", "game")] };
  await clock.advance(1000);
  expect([reportedOrTimedOut, living.isLiving(server("a"))]).toEqual([false, false]);
  agent = { ...agent, ready: true };
  await clock.advance(100);
  expect([reportedOrTimedOut, reported]).toEqual([true, true]);
  expect(["a", "b", "c", "d"].filter((name) => living.isLiving(server(name)))).toEqual(["a"]);
});

test("a server is live from when its Pod runs until the Pod ends or is deleted", async () => {
  handler.update?.(pod("a", "Running"), pod("a", "Pending"));
  handler.update?.(pod("b", "Running"), pod("b", "Pending"));
  handler.update?.(pod("c", "Running"), pod("c", "Running"));
  const left = () => ["a", "b", "c"].filter((name) => living.isLiving(server(name)));
  expect(left()).toEqual(["a", "b"]);
  handler.update?.(pod("a", "Failed"), pod("a", "Running"));
  expect(left()).toEqual(["b"]);
  handler.delete?.(pod("b", "Running"));
  expect(left()).toEqual([]);
});

test("a server without a process is live if it is idle, or once its next run starts", async () => {
  agent = { ready: true, containers: [{ ...running("idle", "game"), idle: true }, running("reused", "game")] };
  await clock.advance(100);
  const inRun = (containerID: string): Pod =>
    ({
      ...pod("reused", "Running"),
      status: { phase: "Running", containerStatuses: [{ name: "game", containerID, state: { running: {} } }] },
    }) as unknown as Pod;
  const left = () => ["idle", "reused"].filter((name) => living.isLiving(server(name)));
  handler.update?.(inRun("1"), inRun("1"));
  handler.update?.(inRun(""), inRun("1"));
  expect(left()).toEqual(["idle"]);
  handler.update?.(inRun("2"), inRun(""));
  expect(left()).toEqual(["idle", "reused"]);
});

test("a server whose Pod is first seen Running is live, unless the Pod was in the initial list", async () => {
  handler.add?.(pod("late", "Running"));
  handler.add?.(pod("waiting", "Pending"));
  synced = false;
  handler.add?.(pod("former", "Running"));
  expect(["late", "waiting", "former"].filter((name) => living.isLiving(server(name)))).toEqual(["late"]);
});

test.for([
  ["Scheduled", "RequestReady", "Pending", true],
  ["Creating", "Allocated", "Pending", true],
  ["Scheduled", "RequestReady", "Running", true],
  ["Scheduled", "RequestReady", "Failed", false],
  // These need no game, so they also happen after a reboot.
  ["RequestReady", "Ready", "Running", false],
  ["Reserved", "RequestReady", "Running", false],
] as const)("a server that goes from %s to %s while its Pod is %s is live: %s", ([from, to, podPhase, isLive]) => {
  phase = podPhase;
  serverHandler.update?.({ ...server("a"), status: { state: to } }, { ...server("a"), status: { state: from } });
  expect(living.isLiving(server("a"))).toBe(isLive);
  handler.update?.(pod("a", phase), pod("a", phase));
  expect(living.isLiving(server("a"))).toBe(isLive);
});

test("stops waiting for an absent agent after 5 s, and always treats a development server as live", async () => {
  await clock.advance(4_999);
  expect(reportedOrTimedOut).toBe(false);
  await clock.advance(1);
  expect([reportedOrTimedOut, reported]).toEqual([true, false]);
  expect(living.isLiving(server("a"))).toBe(false);
  expect(living.isLiving(server("mine", { "agones.dev/dev-address": "127.0.0.1" }))).toBe(true);
});

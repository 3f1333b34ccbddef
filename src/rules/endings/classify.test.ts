import { expect, test } from "vitest";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { controllerReference } from "#api/meta/object.ts";
import { classifyEnding, reviseReason } from "./classify.ts";
import { signalOf } from "./game-exit.ts";

const server = (state: GameServerState, metadata = {}): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name: "s", uid: "u1", ...metadata },
  spec: { container: "game", template: { spec: { containers: [] } } },
  status: { state, address: "10.0.0.1" },
});
const pod = (status = {}, metadata = {}): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { ownerReferences: [controllerReference(server("Ready"))], ...metadata },
  spec: { containers: [] },
  status,
});
const node: Node = {
  apiVersion: "v1",
  kind: "Node",
  metadata: {},
  status: { addresses: [{ type: "InternalIP", address: "10.0.0.1" }] },
};
const exited = (exitCode: number, reason?: string) => ({
  phase: exitCode ? "Failed" : "Succeeded",
  containerStatuses: [{ name: "game", state: { terminated: { exitCode, reason } } }],
});
const removedBy = (reason: string) => ({ conditions: [{ type: "DisruptionTarget", status: "True", reason }] });
const deleted = { deletionTimestamp: "2030-01-01T00:00:00Z" };
const withEndReason = (reason: string) => ({ annotations: { "stadion.dev/end-reason": reason } });
const healthTimeout = withEndReason("HealthTimeout");
const failedInit = {
  phase: "Failed",
  initContainerStatuses: [{ name: "fetch", state: { terminated: { exitCode: 1 } } }],
};
const restarted = { containerStatuses: [{ name: "game", lastState: { terminated: { exitCode: 2 } } }] };

test.each<[string, GameServerState | undefined, GameServer, Pod | undefined, string]>([
  ["a match that ends", "Allocated", server("Shutdown"), pod(), "Completed"],
  ["an error exit after Shutdown", "Allocated", server("Shutdown"), pod(exited(1)), "Completed"],
  ["a non-zero exit code", "Allocated", server("Unhealthy"), pod(exited(3)), "Crashed"],
  ["a script's kill 0", "Allocated", server("Unhealthy"), pod(exited(198)), "ExitCodeLost"],
  ["a kill 0 without a match", "Ready", server("Unhealthy"), pod(exited(198)), "Crashed"],
  ["a kill 0 after Shutdown", "Allocated", server("Shutdown"), pod(exited(198)), "Completed"],
  ["a kill 0 after missed pings", "Allocated", server("Unhealthy", healthTimeout), pod(exited(198)), "HealthTimeout"],
  ["SIGTERM from outside", "Allocated", server("Unhealthy"), pod(exited(143)), "Crashed"],
  ["SIGKILL from outside", "Allocated", server("Unhealthy"), pod(exited(137)), "Crashed"],
  ["a crash at start", "Scheduled", server("Unhealthy"), pod(exited(139)), "Crashed"],
  ["a failed init container", "Scheduled", server("Unhealthy"), pod(failedInit), "Crashed"],
  ["a restarted container", "Ready", server("Unhealthy"), pod(restarted), "Crashed"],
  ["an out-of-memory kill", "Ready", server("Unhealthy"), pod(exited(137, "OOMKilled")), "OutOfMemory"],
  ["missed pings", "Allocated", server("Unhealthy", healthTimeout), pod(), "HealthTimeout"],
  ["missed pings with an older SDK server", "Allocated", server("Unhealthy"), pod(), "HealthTimeout"],
  [
    "missed pings after an earlier restart",
    "Ready",
    server("Unhealthy", healthTimeout),
    pod(restarted),
    "HealthTimeout",
  ],
  [
    "missed pings followed by a liveness probe kill",
    undefined,
    server("Unhealthy", healthTimeout),
    pod(exited(137)),
    "HealthTimeout",
  ],
  ["missed pings after a crash", undefined, server("Unhealthy", healthTimeout), pod(exited(139)), "Crashed"],
  [
    "missed pings of a server whose Pod is already deleted",
    undefined,
    server("Shutdown", { ...healthTimeout, ...deleted }),
    undefined,
    "HealthTimeout",
  ],
  ["missed pings before Ready", "Scheduled", server("Unhealthy", healthTimeout), pod(), "NeverReady"],
  ["a clean exit before Ready", "Scheduled", server("Shutdown"), pod(exited(0)), "NeverReady"],
  ["a rejected Pod", "Creating", server("Error"), undefined, "CreateFailed"],
  ["resource pressure", "Ready", server("Unhealthy"), pod({ ...exited(137), reason: "Evicted" }), "Evicted"],
  ["a Pod deadline", "Ready", server("Unhealthy"), pod({ ...exited(143), reason: "DeadlineExceeded" }), "PodFailed"],
  ["a deleted Pod", "Allocated", server("Unhealthy"), pod(exited(143), deleted), "PodDeleted"],
  ["Shutdown because the Pod is deleted", "Allocated", server("Shutdown"), pod({}, deleted), "PodDeleted"],
  ["a drain", "Ready", server("Unhealthy"), pod(removedBy("EvictionByEvictionAPI"), deleted), "Drained"],
  ["preemption", "Ready", server("Unhealthy"), pod(removedBy("PreemptionByScheduler"), deleted), "Preempted"],
  [
    "preemption by the kubelet",
    "Allocated",
    server("Unhealthy"),
    pod({ phase: "Failed", reason: "Preempting" }),
    "Preempted",
  ],
  ["a tainted node", "Ready", server("Unhealthy"), pod(removedBy("DeletionByTaintManager"), deleted), "NodeLost"],
  [
    "a stopped cluster",
    "Allocated",
    server("Unhealthy"),
    pod({ phase: "Failed", reason: "ClusterStopped" }),
    "ClusterStopped",
  ],
  ["a reboot", "Allocated", server("Unhealthy"), pod(exited(255, "Unknown")), "NodeLost"],
  ["a scale-down", "Scheduled", server("Shutdown", withEndReason("ScaledDown")), pod(), "ScaledDown"],
  ["an unknown stored reason", "Ready", server("Shutdown", withEndReason("constructor")), pod(), "Completed"],
  ["a deletion", "Allocated", server("Allocated", deleted), pod(), "Deleted"],
  ["a match whose cleanup has begun", undefined, server("Shutdown", deleted), pod(exited(143), deleted), "Completed"],
  [
    "a script that hid its game's code after the match",
    undefined,
    server("Shutdown", { ...deleted, annotations: { "stadion.dev/match-end": "2026-01-01T00:00:00Z,uid,1" } }),
    pod(exited(198), deleted),
    "Completed",
  ],
  ["a crash whose cleanup has begun", undefined, server("Shutdown", deleted), pod(exited(139), deleted), "Crashed"],
])("classifies %s as $4", (_, before, after, pod, reason) => {
  expect(classifyEnding(before && server(before), after, { pod, node })).toBe(reason);
});

test("classifies an Unhealthy server that was never scheduled as NeverReady, not NodeLost", () => {
  const after = { ...server("Unhealthy"), status: { state: "Unhealthy" } } as const;
  expect(classifyEnding(server("Starting"), after, { pod: pod(), node: undefined })).toBe("NeverReady");
});

test("names the signal behind an exit code", () => {
  const signals = [0, 1, 128, 134, 139, 143, 255].map((exitCode) => signalOf({ exitCode }));
  expect(signals).toEqual([undefined, undefined, undefined, "SIGABRT", "SIGSEGV", "SIGTERM", undefined]);
});

test("reviseReason changes Completed to Preempted when the Pod later reports preemption", () => {
  expect(reviseReason("Completed", server("Shutdown"), pod(removedBy("PreemptionByScheduler")))).toBe("Preempted");
});

test.each([
  ["Never", "Completed", "Crashed"],
  ["OnUpgrade", "Drained", "Drained"],
  ["Always", "Drained", "Drained"],
] as const)("with eviction.safe %s, an eviction turns a normal end into %s and a crash into %s", (safe, end, crash) => {
  const evictable = (each: GameServer): GameServer => ({ ...each, spec: { ...each.spec, eviction: { safe } } });
  const evicted = (exitCode: number) => pod({ ...exited(exitCode), ...removedBy("EvictionByEvictionAPI") }, deleted);
  expect(reviseReason("Completed", evictable(server("Shutdown")), evicted(0))).toBe(end);
  const crashed = evictable(server("Unhealthy", deleted));
  expect(classifyEnding(server("Allocated"), crashed, { pod: evicted(1), node })).toBe(crash);
});

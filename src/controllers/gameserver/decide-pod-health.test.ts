import { describe, expect, test } from "vitest";
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod, PodStatus } from "#api/core/pod.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import { buildGameServer, IN_SET } from "../testing/fixtures.ts";
import { decideNodeLoss } from "./decide-node-health.ts";
import { decideMigration, decideMissingPod, type PodVerdict } from "./decide-pod-health.ts";

const pod = (status: PodStatus = { phase: "Running" }, metadata: ObjectMeta = {}): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: {
    name: "s",
    namespace: "default",
    labels: { "agones.dev/role": "gameserver" },
    ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServer", name: "s", uid: "uid-s", controller: true }],
    ...metadata,
  },
  spec: { containers: [], nodeName: "n1" },
  status,
});
const node = (address: string, metadata: ObjectMeta = {}): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name: "n1", ...metadata },
  status: { addresses: [{ type: "InternalIP", address }] },
});
const server = (state: GameServerState, status = {}, metadata: ObjectMeta = {}) =>
  buildGameServer("s", state, { status: { state, ...status }, metadata: { name: "s", uid: "uid-s", ...metadata } });
/** The Pod of an earlier server with the same name. */
const leftoverPod = (status: PodStatus): Pod =>
  pod(status, {
    ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServer", name: "s", uid: "older", controller: true }],
  });
const stateOf = (verdict: PodVerdict) => verdict?.gameServer.status?.state;

const GRACE_END = "2030-01-01T00:00:30Z";
const SETTLED: readonly GameServerState[] = ["Shutdown", "Error", "Unhealthy"];

describe("a missing Pod", () => {
  test.each(["Starting", "Scheduled", "RequestReady", "Ready", "Allocated", "Reserved"] as const)(
    "makes a server in %s Unhealthy",
    (state) => {
      const verdict = decideMissingPod({ gameServer: server(state), pod: undefined, node: undefined });
      expect([stateOf(verdict), verdict?.note.message]).toEqual(["Unhealthy", "Pod is missing"]);
    },
  );

  test.each(["PortAllocation", "Creating", ...SETTLED] as const)("is ignored for a server in %s", (state) => {
    expect(decideMissingPod({ gameServer: server(state), pod: undefined, node: undefined })).toBeUndefined();
  });

  test("includes a Pod with the same name that belongs to another server", () => {
    const foreign = leftoverPod({ phase: "Running" });
    expect(stateOf(decideMissingPod({ gameServer: server("Ready"), pod: foreign, node: undefined }))).toBe("Unhealthy");
    expect(decideMissingPod({ gameServer: server("Ready"), pod: pod(), node: undefined })).toBeUndefined();
  });

  test("is ignored for a development server", () => {
    const development = server("Ready", {}, { annotations: { "agones.dev/dev-address": "192.0.2.9" } });
    expect(decideMissingPod({ gameServer: development, pod: undefined, node: undefined })).toBeUndefined();
  });
});

describe("migration", () => {
  const at = (address: string, nodeName = "n1") => ({ address, nodeName });

  test("a node's new address is copied to a Scheduled server, and makes an Allocated one Unhealthy", () => {
    const early = decideMigration({
      gameServer: server("Scheduled", at("10.0.0.1")),
      pod: pod(),
      node: node("10.0.0.2"),
    });
    expect([stateOf(early), early?.gameServer.status?.address, early?.note.reason]).toEqual([
      "Scheduled",
      "10.0.0.2",
      "Scheduled",
    ]);
    const late = decideMigration({
      gameServer: server("Allocated", at("10.0.0.1")),
      pod: pod(),
      node: node("10.0.0.2"),
    });
    expect([stateOf(late), late?.note.message]).toEqual(["Unhealthy", "Node migration occurred"]);
  });

  test("on the local cluster, a new address ends only a fleet's idle servers", () => {
    const owner = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: {} };
    const [idle, playing] = (["Ready", "Allocated"] as const).map((state) =>
      decideMigration(
        { gameServer: server(state, at("10.0.0.1")), pod: pod(), node: node("10.0.0.2"), owner },
        { addressIsSetting: true },
      ),
    );
    expect(stateOf(idle)).toBe("Unhealthy");
    expect(playing?.gameServer.status).toMatchObject({ state: "Allocated", address: "10.0.0.2" });
  });

  test("on the local cluster, a first public address reaches existing servers without ending them", () => {
    const owner = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: {} };
    const addresses = [
      { type: "ExternalIP" as const, address: "203.0.113.7" },
      { type: "InternalIP" as const, address: "127.0.0.1" },
    ];
    const around = { pod: pod(), node: { ...node(""), status: { addresses } }, owner };
    for (const state of ["Ready", "Allocated"] as const) {
      const gameServer = server(state, at("127.0.0.1"));
      const moved = decideMigration({ ...around, gameServer }, { addressIsSetting: true })?.gameServer ?? gameServer;
      expect(moved.status).toMatchObject({ state, address: "203.0.113.7" });
      expect(decideMigration({ ...around, gameServer: moved }, { addressIsSetting: true })).toBeUndefined();
      expect(decideMigration({ ...around, gameServer })).toBeUndefined();
    }
  });

  test("a Pod on another node is a migration, and one on the same node and address is not", () => {
    expect(
      stateOf(
        decideMigration({ gameServer: server("Ready", at("10.0.0.1", "n0")), pod: pod(), node: node("10.0.0.1") }),
      ),
    ).toBe("Unhealthy");
    expect(
      decideMigration({ gameServer: server("Ready", at("10.0.0.1")), pod: pod(), node: node("10.0.0.1") }),
    ).toBeUndefined();
  });

  test("a node without a usable address is not a migration", () => {
    const empty = { ...node(""), status: { addresses: [{ type: "Hostname" as const, address: "n1" }] } };
    expect(
      decideMigration({ gameServer: server("Scheduled", at("10.0.0.1")), pod: pod(), node: empty }),
    ).toBeUndefined();
  });

  test("a match continues on a node that has a second address", () => {
    const addresses = [
      { type: "InternalIP" as const, address: "10.0.0.1" },
      { type: "ExternalIP" as const, address: "203.0.113.7" },
    ];
    const gameServer = server("Allocated", at("203.0.113.7"));
    expect(decideMigration({ gameServer, pod: pod(), node: { ...node(""), status: { addresses } } })).toBeUndefined();
  });

  test.each([
    ["that has no node yet", server("RequestReady"), pod()],
    ["that has ended", server("Shutdown", at("10.0.0.1")), pod()],
    ["whose Pod is missing", server("Allocated", at("10.0.0.1")), undefined],
    ["whose Pod is terminating", server("Allocated", at("10.0.0.1")), pod({}, { deletionTimestamp: GRACE_END })],
  ])("a server %s does not migrate", (_, gameServer, its) => {
    expect(decideMigration({ gameServer, pod: its, node: node("10.0.0.2") })).toBeUndefined();
  });

  test("a node that is being deleted is not a migration", () => {
    const leaving = node("10.0.0.2", { deletionTimestamp: "2030-01-01T00:00:00Z" });
    expect(decideMigration({ gameServer: server("Ready", at("10.0.0.1")), pod: pod(), node: leaving })).toBeUndefined();
  });
});

describe("a lost node", () => {
  const taints = [{ key: "node.kubernetes.io/unreachable", effect: "NoExecute" as const }];
  const unreachable: Node = { ...node("10.0.0.1"), spec: { taints } };
  const placed = (state: GameServerState, metadata = IN_SET) => server(state, { nodeName: "n1" }, metadata);

  test.each([
    ["unreachable", unreachable, placed("Ready")],
    ["unreachable", unreachable, server("Starting", {}, IN_SET)],
    ["deleted", undefined, placed("Ready")],
  ])("that is %s makes a set's idle server Unhealthy at once", (_, lost, gameServer) => {
    const verdict = decideNodeLoss({ gameServer, pod: pod(), node: lost });
    expect([stateOf(verdict), verdict?.notBefore]).toEqual(["Unhealthy", undefined]);
  });

  test.each([
    ["an Allocated server", placed("Allocated")],
    ["a Reserved server", placed("Reserved")],
    ["a standalone server", placed("Ready", {})],
  ])("keeps %s until its Pod's grace period is over", (_, gameServer) => {
    expect(decideNodeLoss({ gameServer, pod: pod(), node: unreachable })).toBeUndefined();
    const verdict = decideNodeLoss({ gameServer, pod: pod({}, { deletionTimestamp: GRACE_END }), node: unreachable });
    expect([stateOf(verdict), verdict?.notBefore]).toEqual(["Unhealthy", Date.parse(GRACE_END)]);
  });

  test.each([
    ["the node is reachable", placed("Ready"), pod(), node("10.0.0.1")],
    ["the node is newer than the cache", server("Starting", {}, IN_SET), pod(), undefined],
    ["the Pod is not scheduled", server("Starting", {}, IN_SET), { ...pod(), spec: { containers: [] } }, undefined],
    ["the server has ended", placed("Shutdown"), pod(), unreachable],
  ])("is not assumed if %s", (_, gameServer, its, known) => {
    expect(decideNodeLoss({ gameServer, pod: its, node: known })).toBeUndefined();
  });
});

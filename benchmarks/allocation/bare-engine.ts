/** An allocation engine without an API server: its writes succeed at once. */
import { arrivingNow, type Call, newCall } from "#allocation/call.ts";
import { AllocationEngine } from "#allocation/write/engine.ts";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";
import { systemClock as clock } from "#runtime/clock.ts";

export function bareEngine(): { readonly engine: AllocationEngine; readonly add: (server: GameServer) => void } {
  const nodeCounts = new NodeCounts();
  const handlers: InformerHandler<GameServer>[] = [nodeCounts];
  const addHandler = (handler: InformerHandler<GameServer>) => {
    handlers.push(handler);
    return () => {};
  };
  let version = 0;
  const write = async (_: unknown, object: KubeObject) => ({
    ...object,
    metadata: { ...object.metadata, resourceVersion: `${++version}` },
  });
  const accept = async () => ({});
  const engine = new AllocationEngine({
    client: { update: write, create: accept, patch: accept, delete: accept } as unknown as Client,
    gameServers: { synced: true, ready: async () => {}, addHandler },
    nodeCounts,
    gates: featureGates(),
    recorder: { event: () => {} },
    clock,
    replicated: true,
  });
  const add = (server: GameServer): void => {
    for (const handler of handlers) handler.add?.(server);
  };
  return { engine, add };
}

/** A server of the fleet `arena`, by default Ready, with only the fields that allocation reads. A node has 100. */
export function bareServer(serial: number, status: GameServer["status"]): GameServer {
  const name = `arena-${serial}`;
  const labels = { "agones.dev/fleet": "arena", "agones.dev/gameserverset": "arena-1" };
  return {
    metadata: { name, uid: name, namespace: "default", resourceVersion: "0", labels },
    spec: { template: {} },
    status: { state: "Ready", nodeName: `node-${Math.floor(serial / 100)}`, ...status },
  } as unknown as GameServer;
}

export const bareRequest = (spec: GameServerAllocationSpec): GameServerAllocation => ({
  apiVersion: "allocation.agones.dev/v1",
  kind: "GameServerAllocation",
  metadata: { namespace: "default" },
  spec,
});

/** The call of a caller that has no deadline and never leaves. */
export const bareCall = (request: GameServerAllocation): Call =>
  newCall(request, { timing: arrivingNow(clock), signal: new AbortController().signal }, clock);

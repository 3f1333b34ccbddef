/** The servers that scenarios allocate from. The label `pool` names the group that a request selects. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { SECRETS } from "#api/core/resources.ts";
import { type JsonObject, parseJson, stringifyJson } from "#api/meta/json.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { missingFromFleets } from "./final-checks.ts";
import { INITIAL_SCORE } from "./records.ts";
import type { Simulation } from "./simulation.ts";

const START_MS = 120_000;

export interface FleetOptions {
  readonly replicas: number;
  /** Makes the servers lobbies, which several requests share. */
  readonly rooms?: bigint;
  readonly mergesAllocations?: boolean;
  /** Adds an autoscaler that keeps this many servers Ready. */
  readonly buffer?: number;
  /** Turns on reuse, and health checks. */
  readonly maxMatches?: number;
}

/** The stalls that scenarios inject never delay a ping, so a game fails this check only if it stops pinging. */
export const HEALTH = { initialDelaySeconds: 3, periodSeconds: 1, failureThreshold: 2 };

function template(pool: string, options: Partial<FleetOptions> = {}): Fleet["spec"]["template"] {
  const { rooms, mergesAllocations, maxMatches } = options;
  const score = { count: INITIAL_SCORE, capacity: 2n ** 63n - 1n };
  return {
    metadata: { labels: { pool }, annotations: { "stadion.dev/merge-allocations": `${mergesAllocations ?? false}` } },
    spec: {
      ...templateOf("1").spec,
      ...(maxMatches && { reuse: { maxMatches }, health: HEALTH }),
      counters: { score, ...(rooms && { rooms: { count: 0n, capacity: rooms } }) },
      ...(rooms && { lists: { players: { capacity: 1000n, values: [] } } }),
    },
  };
}

/** Resolves once all their servers are Ready. */
export async function createFleets(simulation: Simulation, fleets: Record<string, FleetOptions>): Promise<void> {
  const { client, timeline } = simulation;
  for (const [name, options] of Object.entries(fleets)) {
    const metadata = { name, namespace: "default" };
    const scheduling = timeline.pick(["Packed", "Distributed"] as const);
    const spec = { replicas: options.replicas, scheduling, template: template(name, options) };
    await client.create(FLEETS, { apiVersion: "agones.dev/v1", kind: "Fleet", metadata, spec });
    if (options.buffer === undefined) continue;
    await client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata,
      spec: {
        fleetName: name,
        policy: { type: "Buffer", buffer: { bufferSize: options.buffer, minReplicas: 0, maxReplicas: 40 } },
        sync: { type: "FixedInterval", fixedInterval: { seconds: 5 } },
      },
    });
  }
  await simulation.expectWithin(START_MS, "fleets start", () => missingFromFleets(simulation));
}

export async function patchFleet({ client }: Simulation, name: string, spec: JsonObject): Promise<void> {
  await client.patch(FLEETS, "default", name, { type: "merge", patch: { spec } });
}

export const release = (simulation: Simulation, name: string, version: string): Promise<void> =>
  patchFleet(simulation, name, {
    template: { spec: { template: templateOf(version).spec.template as unknown as JsonObject } },
  });

/**
 * Creates many Ready servers cheaply: one starts normally, and it and its Pod are copied in the store. The copies have no game
 * until a scenario starts one. Their names start with `prefix`.
 */
export async function createPool(simulation: Simulation, pool: string, size: number, prefix = pool): Promise<void> {
  const { client, api, timeline } = simulation;
  const { metadata, spec } = template(pool);
  const name = `${prefix}-original`;
  await client.create(GAMESERVERS, {
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { ...metadata, labels: { pool, [FLEET_LABEL]: pool }, name, namespace: "default" },
    spec: { ...spec, ports: [] },
  });
  await simulation.expectWithin(START_MS, "a server starts", () => missingFromFleets(simulation));
  for (const collection of ["/pods", "agones.dev/gameservers"]) {
    const text = stringifyJson(api.objects.get(collection, `default/${name}`)?.object ?? {});
    for (let index = 1; index < size; index++) {
      const copy = text.replaceAll(name, `${prefix}-${index}`).replaceAll(/"uid":"([^"]+)"/g, `"uid":"$1-${index}"`);
      await api.objects.write(collection, `default/${prefix}-${index}`, () => parseJson(copy) as JsonObject);
    }
  }
  // A controller that sees a server before its Pod asks the API about it.
  await timeline.sleep(20_000);
}

/** Lets multi-cluster requests use the peer that is named after the region, or this cluster if there is no such peer. */
export async function createPolicy({ client, peers }: Simulation, region: string, priority: number): Promise<void> {
  const metadata = { name: region, namespace: "default", labels: { "topology.kubernetes.io/region": region } };
  const remote = peers.has(region) && { allocationEndpoints: [region], secretName: region };
  if (remote) await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata });
  await client.create(GAMESERVERALLOCATIONPOLICIES, {
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata,
    spec: { priority, weight: 1n, connectionInfo: { clusterName: region, namespace: "default", ...remote } },
  });
}

/** The checks that need more than the cluster's objects: a local cluster's host, or the certificates on Kubernetes. */

import { objectKey } from "#api/meta/object.ts";
import { plainMessageOf } from "#kube/api-failure.ts";
import { loadImages, runsInPlace } from "#operations/images.ts";
import { readStoreFailure } from "#operations/store-health.ts";
import type { Clock } from "#runtime/clock.ts";
import { listeningSockets, portsOf } from "#runtime/listening-ports.ts";
import type { LostTrust } from "./allocations/decide-lost-trust.ts";
import { readLostTrust } from "./allocations/lost-trust.ts";
import type { ClusterObjects } from "./allocations/snapshot.ts";
import { findFixedPorts } from "./host/fixed-port.ts";
import { findHostProblems } from "./host/host-problems.ts";
import { findMemoryProblems } from "./host/memory-problems.ts";
import type { Problem, Unchecked } from "./problems/problem.ts";
import type { Source } from "./source.ts";

export interface Checks {
  readonly lostTrust?: LostTrust;
  /** Why a local cluster's store cannot write. */
  readonly storeFailure?: string | undefined;
  readonly hostProblems?: readonly Problem[];
  /** Advice by `namespace/name` of the fleet. */
  readonly fixedPorts?: ReadonlyMap<string, string>;
  /** The `namespace/name` of the fleets that run in place. */
  readonly inPlace?: ReadonlySet<string>;
  readonly unchecked: readonly Unchecked[];
}

export type Cluster = Pick<Source, "client" | "transport"> & Partial<Pick<Source, "agent">>;
type Objects = Pick<ClusterObjects, "nodes" | "fleets" | "servers">;

export async function runChecks({ client, transport, agent }: Cluster, objects: Objects): Promise<Checks> {
  if (!agent) return readLostTrust(client);
  const [storeFailure, sockets, containers, usage, images] = await Promise.all([
    readStoreFailure(transport),
    listeningSockets(),
    agent.containers().catch(() => undefined),
    agent.usage().catch(plainMessageOf),
    loadImages(client).catch(() => ({})),
  ]);
  const [hostProblems, fixedPorts] = await Promise.all([
    findHostProblems(client, { ...objects, containers: containers ?? [], sockets }),
    findFixedPorts(objects.fleets, objects.servers, containers ?? [], portsOf(sockets)),
  ]);
  const unchecked = [
    ...(sockets ? [] : [{ what: "the games' ports", why: "this system does not list them" }]),
    ...(containers ? [] : [{ what: "the games' processes", why: "the node agent does not respond" }]),
    ...(containers && typeof usage === "string" ? [{ what: "memory", why: usage }] : []),
  ];
  const memoryProblems = typeof usage === "string" ? [] : findMemoryProblems(usage, objects);
  const inPlace = new Set(objects.fleets.filter((fleet) => runsInPlace(images, fleet)).map(objectKey));
  return { storeFailure, hostProblems: [...memoryProblems, ...hostProblems], fixedPorts, inPlace, unchecked };
}

const REFRESH_MS = { local: 2000, kubernetes: 30_000 };

/** Returns the last result, and refreshes it in the background. No check runs while nobody asks. */
export function followChecks(cluster: Cluster, clock: Clock): (objects: () => Objects) => Checks {
  const refreshMs = cluster.agent ? REFRESH_MS.local : REFRESH_MS.kubernetes;
  const failed = (why: string): Checks => ({ unchecked: [{ what: cluster.agent ? "the host" : "certificates", why }] });
  let checks = failed("still running");
  let dueAt = -Infinity;
  return (objects) => {
    if (clock.monotonic() < dueAt) return checks;
    dueAt = Infinity;
    void runChecks(cluster, objects()).then(
      (result) => {
        [checks, dueAt] = [result, clock.monotonic() + refreshMs];
      },
      (error: unknown) => {
        [checks, dueAt] = [failed(plainMessageOf(error)), clock.monotonic() + REFRESH_MS.local];
      },
    );
    return checks;
  };
}

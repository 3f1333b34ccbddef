/** Three clusters in one process, whose allocators reach each other over gRPC with mutual TLS. Their clock ignores stalls. */
import { expect } from "vitest";
import type { ServeMatches } from "#allocation/matches/service.ts";
import type { AllocatorServiceOptions } from "#allocation/serve/allocator-service.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { parseClientPermissions } from "#api/allocation/permissions.ts";
import { SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { countOnlyRunningTime } from "#tests/clients/running-time.ts";
import { openTestCluster, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { authority, identity, MUTUAL_TLS } from "#tests/process-harness/guarded-service.ts";
import { allocatorOf, lobbyServer, matchCaller } from "./matches.ts";

export const inRegion = (region: string) => ({
  multiClusterSetting: { enabled: true, policySelector: { matchLabels: { [REGION_LABEL]: region } } },
});

async function openCluster(region: string, options: Partial<AllocatorServiceOptions>) {
  const cluster = await openTestCluster([1, 2, 3].map((serial) => lobbyServer(`s${serial}-${region}`)));
  const asked: { method: string; cacheOnly?: boolean }[] = [];
  const matches: ServeMatches = (method, request, call) => {
    asked.push({ method, cacheOnly: request.forwarded?.cacheOnly });
    return cluster.matches(method, request, call);
  };
  const clientPermissions = parseClientPermissions("matchmaker=read+end");
  const service = await openTestService(cluster.allocate, { tls: MUTUAL_TLS, matches, clientPermissions, ...options });
  const get = (name: string) => cluster.client.get(GAMESERVERS, "default", name);
  return {
    ...cluster,
    region,
    service,
    asked,
    get,
    call: matchCaller(cluster.matches, clock),
    allocate: allocatorOf(cluster.allocate, clock),
  };
}

/**
 * Calls go to `eu`, whose policies lead to all three over the network. Call it first.
 * `options` are those of `asia`, and `proxyFor` can put another port in front of its own.
 */
export async function openLinkedClusters(
  options: Partial<AllocatorServiceOptions> = {},
  proxyFor = async (port: number) => port,
) {
  countOnlyRunningTime();
  const [eu, us, asia] = [await openCluster("eu", {}), await openCluster("us", {}), await openCluster("asia", options)];
  const data = {
    "tls.crt": btoa(identity.certificate),
    "tls.key": btoa(identity.key),
    "ca.crt": btoa(authority.certificate),
  };
  await eu.client.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: "default", name: "client" },
    data,
  });
  for (const { region, service } of [eu, us, asia]) {
    const allocationEndpoints = [`127.0.0.1:${region === "asia" ? await proxyFor(service.port) : service.port}`];
    await eu.client.create(GAMESERVERALLOCATIONPOLICIES, {
      apiVersion: "multicluster.agones.dev/v1",
      kind: "GameServerAllocationPolicy",
      metadata: { namespace: "default", name: region, labels: { [REGION_LABEL]: region } },
      spec: {
        priority: 1,
        weight: 1n,
        connectionInfo: { clusterName: region, namespace: "default", secretName: "client", allocationEndpoints },
      },
    });
  }
  await eventually(
    () =>
      eu
        .call("listMatches", { region: "asia" }, { timeoutMs: 200 })
        .catch((error) => expect(`${error}`).not.toContain("UNKNOWN_REGION")),
    { every: 5 },
  );
  return { ...eu, eu, us, asia };
}

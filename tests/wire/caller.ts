/** One scenario's view of the deployment, for one protocol and route. */
import type { JsonObject } from "@bufbuild/protobuf";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { NAMESPACES, SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import type { ApiServer, Fault } from "./api-server.ts";
import type { Clusters, Listener, Programs } from "./deployment.ts";
import { type Protocol, type Request, type Response, SENDERS } from "./protocols.ts";

export const ROUTES = ["direct", "processor", "remote", "processor+remote"] as const;
export type Route = (typeof ROUTES)[number];

export const isRemote = (route: Route): boolean => route.endsWith("remote");

/** The policy that a request on a remote route follows. */
export interface Policy {
  readonly to?: "home" | "away" | "agones" | "closed";
  /** In the other cluster. Default: the request's. */
  readonly namespace?: string;
  /** In place of the client certificate. */
  readonly token?: string;
  readonly secretName?: string;
}

/** Written in the background or read through a cache, so their number depends on time. */
const UNCOUNTED = ["events", "allocationdemands", "clusterhealthreports", "secrets", "fleets"];

export async function createNamespace({ client }: ApiServer, name: string): Promise<void> {
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
}

export async function createPolicy(clusters: Clusters, namespace: string, policy: Policy = {}): Promise<void> {
  const { home, ports, credentials } = clusters;
  const { to = "away", token, secretName = "client" } = policy;
  const { ca, certificate, key } = credentials;
  const files = { "ca.crt": ca, ...(token ? { token } : { "tls.crt": certificate, "tls.key": key }) };
  const data = Object.fromEntries(Object.entries(files).map(([name, text]) => [name, btoa(text)]));
  await home.client.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name: "client" },
    data,
  });
  const endpoint = to !== "home" && { allocationEndpoints: [`127.0.0.1:${ports[to]}`], secretName };
  const connectionInfo = { clusterName: "eu", namespace: policy.namespace ?? namespace, ...endpoint };
  await home.client.create(GAMESERVERALLOCATIONPOLICIES, {
    ...policyOf("eu", 1, namespace),
    spec: { priority: 1, weight: 1n, connectionInfo },
  });
}

/** The only server of its fleet, with two seats. */
export async function createServer(
  { client }: ApiServer,
  namespace: string,
  fleet: string,
  state: "Ready" | "Allocated",
) {
  const server = serverOf(
    `${fleet}-a`,
    { state, lists: { players: { capacity: 2n, values: [] } } },
    { "agones.dev/fleet": fleet },
  );
  await client.create(GAMESERVERS, { ...server, metadata: { ...server.metadata, namespace } });
}

export interface Place {
  readonly protocol: Protocol;
  readonly route: Route;
  readonly namespace: string;
  readonly fleet: string;
  /** The cluster that has the server. */
  readonly cluster: ApiServer;
}

export class Caller {
  readonly place: Place;
  readonly programs: Programs;
  readonly clusters: Clusters;
  /** What the last request caused, such as `update gameservers`. The other cluster's calls are marked. */
  apiCalls: readonly string[] = [];

  constructor(place: Place, clusters: Clusters, programs: Programs) {
    this.place = place;
    this.clusters = clusters;
    this.programs = programs;
  }

  get listener(): Listener {
    const { allocator, extensions, processorAllocator, processorExtensions } = this.programs;
    const isAggregated = this.place.protocol === "aggregated";
    if (this.place.route.startsWith("processor")) return isAggregated ? processorExtensions : processorAllocator;
    return isAggregated ? extensions : allocator;
  }

  /** An idempotency key or a world's name that no other scenario has. */
  get key(): string {
    return `${this.place.fleet}-key`;
  }

  async send(
    spec: JsonObject = {},
    options: Partial<Request> = {},
    session = this.listener.session,
  ): Promise<Response> {
    const { protocol, route, namespace, fleet } = this.place;
    const logs = [this.clusters.home, this.clusters.away].map((cluster) => cluster.callsIn(namespace));
    const starts = logs.map((calls) => calls.length);
    const routing = isRemote(route) && { multiClusterSetting: { enabled: true } };
    const response = await SENDERS[protocol](session, { namespace, fleet, spec: { ...routing, ...spec }, ...options });
    this.apiCalls = logs.flatMap((calls, at) =>
      calls
        .slice(starts[at])
        .filter(({ resource }) => !UNCOUNTED.includes(resource))
        .map(({ verb, resource }) => `${at > 0 ? "remote " : ""}${verb} ${resource}`),
    );
    return response;
  }

  /** Repeats a request until a cache has caught up, which `pattern` shows. */
  sendUntil(pattern: RegExp, spec?: JsonObject, options?: Partial<Request>): Promise<Response> {
    return eventually(async () => {
      const response = await this.send(spec, options);
      if (!pattern.test(JSON.stringify(response))) throw new Error(`no ${pattern} in ${JSON.stringify(response)}`);
      return response;
    });
  }

  /** Applies to calls such as `update gameservers` in this namespace. */
  inject(call: string, fault: Fault, cluster = this.place.cluster): void {
    cluster.faults.set(this.place.namespace, (each) =>
      `${each.verb} ${each.resource}` === call ? fault(each) : undefined,
    );
  }

  async changeServer(status: GameServer["status"], annotations: Record<string, string> = {}): Promise<void> {
    const { cluster, namespace, fleet } = this.place;
    const patch = { metadata: { annotations }, status } as never;
    await cluster.client.patch(GAMESERVERS, namespace, `${fleet}-a`, { type: "merge", patch });
  }

  /** Resolves once a request is published as waiting for a server. */
  async isWaiting(): Promise<void> {
    const { cluster, namespace } = this.place;
    await eventually(
      () => {
        const demands = cluster.callsIn(namespace).filter(({ resource }) => resource === "allocationdemands");
        if (!demands.some(({ body }) => body.includes('"requests":[{')))
          throw new Error(`nothing waits in ${namespace}`);
      },
      { every: 20 },
    );
  }
}

/** Real allocators on in-process API servers, for the clients to call. Each ends with its test. */

import { expect, onTestFinished } from "vitest";
import { outcomeOfError } from "#allocation/outcome.ts";
import type { AllocatorServiceOptions } from "#allocation/serve/allocator-service.ts";
import { TokenStore } from "#allocation/serve/token-store.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import type { GameServer, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { parseClientPermissions } from "#api/allocation/permissions.ts";
import type { TokenPermission } from "#api/allocation/token.ts";
import { SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { listAll } from "#kube/list-all.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { createToken } from "#operations/tokens.ts";
import { END_CAUSE_ANNOTATION } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { gates, openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { editServer, LOADED } from "#tests/controller-harness/matches.ts";
import { openTestService, runDuringTest, type TestCluster } from "#tests/process-harness/allocator-fixtures.ts";
import { FaultProxy } from "./fault-proxy.ts";

const namespace = "default";
let clusters = 0;
const onChange = (): void => {};

export const authority = await createAuthority({ commonName: "clusters", clock });
export const identity = await authority.issue({ commonName: "cluster", addresses: ["127.0.0.1"] });
export const TLS = { certificate: { current: identity, onChange } };
export const MTLS = {
  ...TLS,
  clientAuthorities: { current: await ClientTrust.of(parseCertificates(authority.certificate)), onChange },
};

/** A Ready server of the fleet `arena`, with four places in its list `players`. */
export const arenaServer = (name: string, status: Partial<GameServerStatus> = {}): GameServer =>
  serverOf(name, { lists: { players: { capacity: 4n, values: [] } }, ...status });

export const latencies = (eu: number | null, us: number | null) => [
  { player: "p", region: "eu", ms: eu },
  { player: "p", region: "us", ms: us },
];

export const POLL = { interval: 10, timeout: 30_000 };

export class Cluster {
  readonly api: TestCluster;
  /** Allocations hang while this is set. */
  isHanging = false;
  /** Allocations take a server, and then hang. */
  losesResponses = false;
  /** The number of allocations in progress. */
  running = 0;
  /** Those of them that have a wait. */
  waiting = 0;

  constructor(api: TestCluster) {
    this.api = api;
  }

  static async open(...servers: readonly (string | GameServer)[]): Promise<Cluster> {
    // As in real clusters, no two have a match UID in common.
    const { client, close } = await openTestApi({ clock, random: Math.random, uidPrefix: `cluster-${++clusters}` });
    onTestFinished(close);
    for (const each of servers) await client.create(GAMESERVERS, typeof each === "string" ? arenaServer(each) : each);
    const { allocate, matches, checkApi, runnables } = wireAllocator({ client, gates, clock, log });
    runDuringTest(...runnables);
    return new Cluster({ client, allocate, matches, checkApi });
  }

  /** Starts an allocator service, and returns its URL. */
  async serve(options: Partial<AllocatorServiceOptions> = {}): Promise<string> {
    const { port } = await openTestService(
      async (request, call) => {
        if (this.losesResponses) await this.api.allocate(request, call);
        if (this.isHanging || this.losesResponses)
          return aborted(call.signal).then(() => outcomeOfError(call.signal.reason));
        const count = (change: number): void => {
          this.running += change;
          if (request.spec?.waitSeconds) this.waiting += change;
        };
        count(1);
        return this.api.allocate(request, call).finally(() => count(-1));
      },
      { matches: this.api.matches, clientPermissions: parseClientPermissions("*=read+end"), ...options },
    );
    return `${options.tls ? "https" : "http"}://127.0.0.1:${port}`;
  }

  /** Starts an allocator service behind a proxy. */
  async endpoint(
    settings: Partial<Pick<FaultProxy, "isAgones" | "lacks" | "isSilent">> = {},
    options: Partial<AllocatorServiceOptions> = {},
  ): Promise<FaultProxy> {
    const proxy = Object.assign(new FaultProxy(await this.serve(options)), settings);
    await proxy.listen();
    onTestFinished(() => proxy.close());
    return proxy;
  }

  /** Creates a token for the namespace `default`. `tokens` is the service's option. */
  async acceptToken(
    ...permissions: TokenPermission[]
  ): Promise<{ readonly token: string; readonly tokens: { readonly store: TokenStore } }> {
    const token = await createToken(this.api.client, "matchmaker", [namespace], undefined, permissions);
    const store = new TokenStore(this.api.client, { clock, log });
    runDuringTest(store);
    await store.ready();
    return { token, tokens: { store } };
  }

  /** Adds a multi-cluster policy for each region. A string is the address of an allocator. */
  async forwardTo(regions: Readonly<Record<string, Cluster | string>>): Promise<void> {
    const { client } = this.api;
    const data = {
      "tls.crt": btoa(identity.certificate),
      "tls.key": btoa(identity.key),
      "ca.crt": btoa(authority.certificate),
    };
    await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace, name: "pair" }, data });
    for (const [name, cluster] of Object.entries(regions)) {
      const allocationEndpoints = [
        typeof cluster === "string" ? cluster : new URL(await cluster.serve({ tls: MTLS })).host,
      ];
      const connectionInfo = { clusterName: name, namespace, secretName: "pair", allocationEndpoints };
      await client.create(GAMESERVERALLOCATIONPOLICIES, {
        apiVersion: "multicluster.agones.dev/v1",
        kind: "GameServerAllocationPolicy",
        metadata: { namespace, name, labels: { "topology.kubernetes.io/region": name } },
        spec: { priority: 1, weight: 1n, connectionInfo },
      });
    }
  }

  async add(name: string): Promise<void> {
    await this.api.client.create(GAMESERVERS, arenaServer(name));
  }

  get(name: string): Promise<GameServer> {
    return this.api.client.get(GAMESERVERS, namespace, name);
  }

  /** Waits for a server to be allocated, and then says what its game says once it has loaded. */
  async load(): Promise<void> {
    await expect.poll(() => this.allocated(), POLL).not.toEqual([]);
    for (const name of await this.allocated()) await editServer(this.api.client, name, {}, LOADED);
  }

  async end(name: string): Promise<void> {
    await this.api.client.delete(GAMESERVERS, namespace, name);
  }

  /** Ends the server's match as a controller does after a crash. */
  async crash(name: string): Promise<void> {
    const cause = `Crashed,${readMatch(await this.get(name)).uid}`;
    await editServer(this.api.client, name, { state: "Unhealthy" }, { [END_CAUSE_ANNOTATION]: cause });
  }

  /** Ends the server's match normally, and makes the server Ready for another. */
  async finish(name: string): Promise<void> {
    await editServer(this.api.client, name, { state: "Ready", lists: { players: { values: [] } } });
  }

  async players(name: string): Promise<readonly string[]> {
    return (await this.get(name)).status?.lists?.players?.values ?? [];
  }

  /** Lets a server that has ended disappear, as when its game has stopped. */
  async finalize(name: string): Promise<void> {
    await this.api.client.patch(GAMESERVERS, namespace, name, {
      type: "merge",
      patch: { metadata: { finalizers: null } },
    });
  }

  /** The names of the Allocated servers. */
  async allocated(): Promise<readonly string[]> {
    const { items } = await listAll(this.api.client, GAMESERVERS, {});
    return items
      .filter(({ metadata, status }) => status?.state === "Allocated" && !metadata.deletionTimestamp)
      .map(({ metadata }) => metadata.name ?? "");
  }
}

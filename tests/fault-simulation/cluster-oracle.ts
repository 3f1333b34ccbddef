/** Checks the invariants that span objects: ports, fleet sizes and leadership. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import type { Lease } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { TransportRequest } from "#kube/transport/transport.ts";
import type { Records } from "./records.ts";
import { isEnding, isInUse } from "./server-oracle.ts";
import type { Process, Timeline } from "./timeline.ts";

/** How long a controller may act on an outdated number of replicas: the longest stall that a scenario injects, and some lag. */
const MAX_STALENESS_MS = 25_000;
/** Includes the rounding of timestamps to seconds. */
const MAX_SKEW_MS = 4000;
/** The default `maxSurge`. */
const SURGE = 0.25;
/** The size of the port range. The larger scenarios have more servers, so that nodes reuse numbers. */
export const PORTS = 60;

const createdAt = (object: KubeObject | undefined): number => Date.parse(object?.metadata.creationTimestamp ?? "");
const ownerOf = (object: KubeObject | undefined): string => object?.metadata.ownerReferences?.[0]?.uid ?? "";

export class ClusterOracle {
  /** The holder of the Lease. Empty if there is none. */
  leader = "";
  readonly #records: Records;
  readonly #timeline: Timeline;
  /** The Pod on each node, protocol and port. */
  readonly #ports = new Map<string, string>();
  readonly #sets = new Map<string, GameServerSet>();
  /** The values of `spec.replicas` of each fleet and set, by UID. */
  readonly #replicas = new Map<string, { readonly value: number; readonly since: number }[]>();
  #mostServers = 0;

  constructor(records: Records, timeline: Timeline) {
    this.#records = records;
    this.#timeline = timeline;
  }

  observeLease({ spec }: Lease): void {
    const holder = spec?.holderIdentity ?? "";
    if (holder && holder !== this.leader) this.#records.count("leaders");
    this.leader = holder;
  }

  /** A write that is already on its way cannot be recalled, so the rule applies to sending. */
  observeWriteSent(sender: Process, { method, path }: TransportRequest): void {
    if (sender.role === "controller" && sender.name !== this.leader && !path.includes("/leases"))
      this.#records.violation(
        "only the leader writes",
        `${sender.name} sent ${method} ${path} while ${this.leader || "no process"} held the Lease`,
      );
  }

  observePod({ metadata: { name = "", deletionTimestamp }, spec, status }: Pod, deleted: boolean): void {
    const server = this.#records.server(name);
    if ((deleted || deletionTimestamp) && isInUse(server.stored) && !server.exited)
      this.#records.violation("invariant 2: the Pod of a server in use is not deleted", name, server);
    if (!spec.nodeName) return;
    for (const { hostPort, protocol } of spec.containers.flatMap(({ ports }) => ports ?? [])) {
      if (!hostPort) continue;
      const port = `${spec.nodeName} ${protocol} ${hostPort}`;
      const holder = this.#ports.get(port) ?? name;
      if (deleted || status?.phase === "Failed" || status?.phase === "Succeeded") {
        if (holder === name) this.#ports.delete(port);
      } else if (holder === name) this.#ports.set(port, name);
      else this.#records.violation("invariant 1: no port is held twice", `${holder} and ${name} hold ${port}`);
    }
  }

  observeFleet({ metadata: { uid = "" }, spec }: Fleet | GameServerSet): void {
    const values = this.#replicas.getOrInsert(uid, []);
    const value = spec.replicas ?? 0;
    if (values.at(-1)?.value !== value) values.push({ value, since: this.#timeline.now });
  }

  observeSet(set: GameServerSet, deleted: boolean): void {
    const { uid = "", name } = set.metadata;
    const before = this.#sets.get(uid)?.spec.replicas ?? 0;
    if (deleted) {
      this.#sets.delete(uid);
      const server = this.#serversOf(uid).find(({ stored }) => isInUse(stored));
      if (server) this.#records.violation("invariant 2: a set with a server in use is not deleted", `${name}`, server);
      return;
    }
    this.#sets.set(uid, set);
    this.observeFleet(set);
    if (set.spec.replicas <= before) return;
    const sets = [...this.#sets.values()].filter((other) => ownerOf(other) === ownerOf(set));
    const total = sets.reduce((sum, { spec }) => sum + spec.replicas, 0);
    const replicas = this.#recentReplicas(ownerOf(set));
    if (total > replicas + Math.ceil(replicas * SURGE))
      this.#records.violation(
        "invariant 6: a fleet stays within its replicas plus surge",
        `with ${name}, a fleet of ${replicas} asks its sets for ${total} servers`,
      );
  }

  observeNewServer(server: GameServer): void {
    const set = ownerOf(server);
    if (!set) return;
    this.#checkPort(server);
    const { cordonedNode = "none" } = this.#records;
    const running = this.#serversOf(set).filter(({ stored }) => !isEnding(stored));
    const replicas = this.#recentReplicas(set);
    // A server that has to move, has been Ready for too long or should not be reused runs beside its replacement, within the surge.
    const maxAgeMs = (server.spec.lifetime?.maxReadySeconds ?? Number.POSITIVE_INFINITY) * 1000;
    const moving = running.filter(
      ({ stored }) =>
        stored?.metadata.annotations?.["stadion.dev/replace"] === "SlowRestart" ||
        stored?.status?.nodeName === cordonedNode ||
        createdAt(server) - createdAt(stored) >= maxAgeMs - MAX_SKEW_MS,
    ).length;
    const surge = Math.ceil(this.#recentReplicas(ownerOf(this.#sets.get(set))) * SURGE);
    if (running.length > replicas + Math.min(moving, Math.max(1, surge)))
      this.#records.violation(
        "invariant 6: a set creates no more servers than its replicas",
        `a set of ${replicas} has ${running.length} servers`,
        ...running.slice(-2),
      );
  }

  /** Two servers with one port need two nodes, so on a small cluster the second would never start. */
  #checkPort(server: GameServer): void {
    const servers = [...this.#records.servers.values()].filter(({ stored }) => stored && stored !== server);
    this.#mostServers = Math.max(this.#mostServers, servers.length);
    const port = server.spec.ports?.[0]?.hostPort;
    const holder = servers.find(({ stored }) => stored?.status?.address && stored.spec.ports?.[0]?.hostPort === port);
    if (port && holder && this.#mostServers < PORTS / 2)
      this.#records.violation(
        "invariant 1: no port is given out twice while others are free",
        `${holder.name} and ${server.metadata.name} have port ${port}`,
      );
  }

  #serversOf(set: string) {
    return [...this.#records.servers.values()].filter(({ stored }) => ownerOf(stored) === set);
  }

  /** The highest number of replicas that a controller may still be acting on. */
  #recentReplicas(uid: string): number {
    const values = this.#replicas.get(uid) ?? [];
    const from = values.findLastIndex(({ since }) => since < this.#timeline.now - MAX_STALENESS_MS);
    return Math.max(0, ...values.slice(Math.max(0, from)).map(({ value }) => value));
  }
}

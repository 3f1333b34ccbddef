/** Creates and removes the objects of one check. Nothing else in the check writes to the API, apart from allocations. */
import { existsSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { LRUCache } from "lru-cache";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isAlreadyExists, isRejected, unlessNotFound } from "#api/meta/status.ts";
import { CHECK_LABEL, isCheckName, newCheckName } from "#api/stadion/check.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import { isRunning } from "#runtime/processes.ts";
import { matchOn, type Selection, Watch } from "./watch.ts";

/** `EXPIRY PID HOST`: the process that uses the object, and until when, unless it renews this. */
const HOLDER_ANNOTATION = "stadion.dev/check-holder";
/** Long enough for an outage of the API server, and for clocks that differ. */
const HOLD_MS = 10 * 60_000;
const RENEW_MS = 60_000;
const RETRY_MS = 1000;

const TYPES = [FLEETS, GAMESERVERS] as readonly ResourceType<KubeObject>[];

const PID_NAMESPACE = "/proc/self/ns/pid";

/** Where a process ID is valid. A container can have its machine's host name. */
const thisHost = (): string =>
  existsSync(PID_NAMESPACE) ? `${hostname()} ${readlinkSync(PID_NAMESPACE)}` : hostname();

/** True for an object that a check has created, if that check no longer runs. */
function isLeftover({ metadata }: KubeObject, now: number): boolean {
  const [expiry, pid, ...host] = metadata.annotations?.[HOLDER_ANNOTATION]?.split(" ") ?? [];
  if (!expiry || metadata.ownerReferences?.length || !isCheckName(metadata.name)) return false;
  return Date.parse(expiry) < now || (host.join(" ") === thisHost() && !isRunning(Number(pid)));
}

export class OwnObjects {
  /** The fleet's name, and the start of each server's. */
  readonly name: string = newCheckName();
  readonly labels: Readonly<Record<string, string>> = { [CHECK_LABEL]: this.name };
  readonly watch: Watch;
  readonly #client: Client;
  readonly #namespace: string;
  readonly #clock: Clock;
  /** By name. It includes objects whose creation has an unknown outcome. */
  readonly #created = new Map<string, ResourceType<KubeObject>>();
  readonly #abandoned = new LRUCache<string, true>({ max: 20_000 });

  constructor(client: Client, namespace: string, clock: Clock) {
    this.#client = client;
    this.#namespace = namespace;
    this.#clock = clock;
    this.watch = new Watch(client, this.#selection, clock);
  }

  /** Watches the servers, renews the hold on the objects, and removes abandoned servers. */
  async run(signal: AbortSignal): Promise<void> {
    const every = async (ms: number, task: () => Promise<unknown>[]): Promise<void> => {
      for (;;) {
        await this.#clock.sleep(ms, signal);
        await Promise.allSettled(task());
      }
    };
    await Promise.allSettled([
      this.watch.run(signal),
      every(RENEW_MS, () => this.#renew()),
      every(RETRY_MS, () => this.#removeAbandoned()),
    ]);
  }

  /** Retries until the deadline, unless the API server rejects the object. */
  async create<T extends KubeObject>(
    type: ResourceType<T>,
    object: T,
    deadline: Deadline,
    signal: AbortSignal,
  ): Promise<T> {
    const { name = "", labels, annotations } = object.metadata;
    const metadata = {
      name,
      namespace: this.#namespace,
      labels: { ...labels, ...this.labels },
      annotations: { ...annotations, ...this.#holder() },
    };
    for (let isFirst = true; ; isFirst = false) {
      signal.throwIfAborted();
      this.#created.set(name, type as ResourceType<KubeObject>);
      try {
        return await this.#client.create(type, { ...object, metadata });
      } catch (error) {
        if (isAlreadyExists(error) && !isFirst) return this.#client.get(type, this.#namespace, name);
        if (isRejected(error) && isFirst) this.#created.delete(name);
        if (isRejected(error) || deadline.hasPassed) throw error;
        await this.#clock.sleep(RETRY_MS, signal);
      }
    }
  }

  /** Bypasses the watch, which may lag. */
  async listServers(): Promise<readonly GameServer[]> {
    return (await this.#client.list(GAMESERVERS, this.#selection)).items;
  }

  /** No player will end this match, so its server is deleted, if it has or gets one. */
  abandon(match: string): void {
    this.#abandoned.set(match, true);
  }

  async remove(name: string): Promise<void> {
    const type = this.#created.get(name);
    if (type) await this.#delete(type, name);
    this.#created.delete(name);
  }

  /** Rejects if something remains after that time. */
  async removeAll(timeoutMs: number): Promise<void> {
    for (const deadline = Deadline.after(this.#clock, timeoutMs); ; await this.#clock.sleep(RETRY_MS / 2)) {
      try {
        await Promise.all([...this.#created.keys()].map((name) => this.remove(name)));
        const servers = await this.listServers();
        if (servers.length === 0) return;
        // Kubernetes' garbage collector takes up to half a minute to notice a new kind.
        for (const { metadata } of servers)
          if (!metadata.deletionTimestamp) await this.#delete(GAMESERVERS, metadata.name ?? "");
        throw new Error(`${servers[0]?.metadata.name} is still being deleted`);
      } catch (error) {
        if (deadline.hasPassed) throw error;
      }
    }
  }

  /** Rejects if the user could not clean up. Nothing has this name yet. */
  async assertRemovable(): Promise<void> {
    for (const type of TYPES) await this.#delete(type, this.name);
  }

  /** Removes the objects of checks that were killed, and resolves with their names. */
  async removeLeftovers(): Promise<string[]> {
    const names: string[] = [];
    for (const type of TYPES) {
      const { items } = await this.#client.list(type, { namespace: this.#namespace, labelSelector: CHECK_LABEL });
      for (const { metadata } of items.filter((object) => isLeftover(object, this.#clock.now()))) {
        await this.#delete(type, metadata.name ?? "");
        names.push(metadata.name ?? "");
      }
    }
    return names;
  }

  get #selection(): Selection {
    return { namespace: this.#namespace, labelSelector: `${CHECK_LABEL}=${this.name}` };
  }

  #holder(): Record<string, string> {
    const expiry = new Date(this.#clock.now() + HOLD_MS).toISOString();
    return { [HOLDER_ANNOTATION]: `${expiry} ${process.pid} ${thisHost()}` };
  }

  #renew(): Promise<unknown>[] {
    const patch = { type: "merge", patch: { metadata: { annotations: this.#holder() } } } as const;
    return [...this.#created].map(([name, type]) => this.#client.patch(type, this.#namespace, name, patch));
  }

  /** The precondition protects a reused server that has gone on to another match. */
  #removeAbandoned(): Promise<unknown>[] {
    return this.watch.servers.lister
      .list()
      .filter((server) => this.#abandoned.has(matchOn(server) ?? "") && !server.metadata.deletionTimestamp)
      .map(({ metadata: { name = "", resourceVersion } }) =>
        this.#client.delete(GAMESERVERS, this.#namespace, name, { preconditions: { resourceVersion } }),
      );
  }

  async #delete<T extends KubeObject>(type: ResourceType<T>, name: string): Promise<void> {
    await unlessNotFound(this.#client.delete(type, this.#namespace, name, { propagationPolicy: "Background" }));
  }
}

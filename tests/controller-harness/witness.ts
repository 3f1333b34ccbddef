/** Observes every write in order, knows which ones the controllers made, and reports invariant violations. */
import { FLEET_LABEL, GAMESERVERSET_LABEL, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeforeReady, isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { semanticEqual } from "#api/meta/equality.ts";
import { scaledValue } from "#api/meta/int-or-string.ts";
import { controllerOf, isControlledBy, type KubeObject, objectKey } from "#api/meta/object.ts";
import { isInvalid } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import type { ObjectStore } from "#local-kube/store/object-store.ts";
import type { Change } from "#local-kube/store/objects.ts";
import type { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type Faults, MAX_DELAY_MS } from "./faults.ts";

const COLLECTIONS = ["agones.dev/gameservers", "agones.dev/gameserversets", "agones.dev/fleets", "/pods"] as const;
type Collection = (typeof COLLECTIONS)[number];

/** How long a controller may act on an outdated object while it has a watch that would deliver the change. */
const STALE_MS = 10 * MAX_DELAY_MS;

interface Seen {
  readonly collection: Collection;
  readonly change: Change;
  /** The clock time of the write. */
  readonly at: number;
}

export class Witness {
  /** The invariant violations so far. */
  readonly violations: string[] = [];
  readonly #objects: ObjectStore;
  readonly #clock: FakeClock;
  readonly #faults: Pick<Faults, "watchedMs">;
  readonly #seen: Seen[] = [];
  readonly #ours = new Set<string>();
  readonly #stop = new AbortController();
  readonly #servers = new Map<string, GameServer>();
  readonly #sets = new Map<string, GameServerSet>();
  readonly #fleets = new Map<string, Fleet>();
  readonly #pods = new Map<string, Pod>();
  /** The last phase of each server's Pod, by server UID. It is kept after the Pod is deleted. */
  readonly #phases = new Map<string, string | undefined>();
  /** The UIDs of the servers that have been marked for replacement. */
  readonly #marked = new Set<string | undefined>();
  /** When each server last became Allocated, by UID. */
  readonly #matchStarts = new Map<string | undefined, number>();
  /** The requested replica counts of each set or fleet with their start times, by UID. */
  readonly #asked = new Map<string, { readonly replicas: number; readonly since: number }[]>();

  constructor(objects: ObjectStore, clock: FakeClock, faults: Pick<Faults, "watchedMs">) {
    this.#objects = objects;
    this.#clock = clock;
    this.#faults = faults;
    for (const collection of COLLECTIONS) void this.#follow(collection);
  }

  stop(): void {
    this.#stop.abort();
  }

  /** Writes through this client count as the controllers'. */
  client(real: Client): Client {
    const written = async <T extends KubeObject>(request: Promise<T>): Promise<T> => {
      try {
        const object = await request;
        this.#ours.add(object.metadata.resourceVersion ?? "");
        return object;
      } catch (error) {
        if (isInvalid(error)) this.violations.push(`an invalid write: ${error.message}`);
        throw error;
      }
    };
    return {
      ...real,
      create: (type, object) => written(real.create(type, object)),
      update: (type, object) => written(real.update(type, object)),
      updateStatus: (type, object) => written(real.updateStatus(type, object)),
      // A patch whose test operation fails is Invalid too, but is not a violation.
      patch: async (...request) => written(Promise.resolve(await real.patch(...request))),
      delete: (type, namespace, name, options) => {
        this.#deleting(type.plural, `${namespace}/${name}`);
        return real.delete(type, namespace, name, options);
      },
    };
  }

  /** Checks all writes since the last call. */
  check(): void {
    const seen = this.#seen.splice(0).sort((a, b) => a.change.stored.revision - b.change.stored.revision);
    for (const { collection, change, at } of seen) {
      const object = change.stored.object as unknown as KubeObject;
      const ours = this.#ours.has(object.metadata.resourceVersion ?? "");
      if (collection === "agones.dev/gameservers") this.#server(change, object as GameServer, ours, at);
      else if (collection === "agones.dev/gameserversets") this.#set(change, object as GameServerSet, ours, at);
      else if (collection === "agones.dev/fleets") {
        keep(this.#fleets, change, object as Fleet);
        this.#askedFor(object as Fleet, at);
      } else {
        keep(this.#pods, change, object as Pod);
        this.#phases.set(controllerOf(object)?.uid ?? "", (object as Pod).status?.phase);
      }
    }
    this.#checkPorts();
  }

  async #follow(collection: Collection): Promise<void> {
    for await (const batch of this.#objects.watch(collection, { since: 0, signal: this.#stop.signal }))
      for (const change of batch) this.#seen.push({ collection, change, at: this.#clock.now() });
  }

  /** Checks a deletion before the controllers send it. */
  #deleting(plural: string, key: string): void {
    const current = (collection: Collection) =>
      this.#objects.get(collection, key)?.object as unknown as GameServer | undefined;
    const server = current("agones.dev/gameservers");
    if (!server) return;
    if (plural === "gameservers" && !isBeingDeleted(server))
      this.violations.push(`${key} is deleted in state ${server.status?.state}`);
    if (plural === "pods" && !server.metadata.deletionTimestamp)
      this.violations.push(`the Pod of ${key} is deleted in state ${server.status?.state}`);
  }

  #server(change: Change, server: GameServer, ours: boolean, at: number): void {
    const before = change.previous?.object as unknown as GameServer | undefined;
    const key = objectKey(server);
    const state = server.status?.state;
    const was = before?.status?.state;
    const pod = this.#podOf(server);
    if (change.type === "DELETED" && pod) this.violations.push(`${key} is gone before its Pod`);
    keep(this.#servers, change, server);
    if (server.metadata.annotations?.[REPLACE_ANNOTATION]) this.#marked.add(server.metadata.uid);
    if (state === "Allocated" && was !== "Allocated") this.#matchStarts.set(server.metadata.uid, at);
    if (!ours || change.type === "DELETED") return;
    const matchSeconds = (at - (this.#matchStarts.get(server.metadata.uid) ?? at)) / 1000;
    const isOverLimit = matchSeconds >= (server.spec.lifetime?.maxAllocatedSeconds ?? Number.POSITIVE_INFINITY);
    const phase = this.#phases.get(server.metadata.uid ?? "");
    if (was === "Allocated" || was === "Reserved") {
      if (state === "Shutdown" && phase !== "Succeeded" && !before?.metadata.deletionTimestamp && !isOverLimit)
        this.violations.push(`${key} was ${was} and is shut down`);
      if (state === "Unhealthy" && pod && phase !== "Failed")
        this.violations.push(`${key} was ${was} and is Unhealthy, with its Pod ${phase}`);
    }
    if (before && isTerminal(before) && state !== was && state !== "Shutdown")
      this.violations.push(`${key} came back from ${was} to ${state}`);
    if (change.type !== "ADDED") return;
    const set = server.metadata.labels?.[GAMESERVERSET_LABEL];
    const owner = controllerOf(server)?.uid ?? "";
    const living = [...this.#servers.values()].filter(
      (each) => controllerOf(each)?.uid === owner && !isBeingDeleted(each) && !isTerminal(each),
    );
    const maxReplicas = this.#maxReplicas("gameserversets", owner, at);
    // An idle server that is marked for replacement may run beside its successor.
    const leaving = living.filter(({ metadata }) => this.#marked.has(metadata.uid)).length;
    if (living.length - leaving > maxReplicas)
      this.violations.push(`set ${set} wants ${maxReplicas} servers and has ${living.length}`);
  }

  #set(change: Change, set: GameServerSet, ours: boolean, at: number): void {
    const before = change.previous?.object as unknown as GameServerSet | undefined;
    const { name } = set.metadata;
    keep(this.#sets, change, set);
    const owned = [...this.#servers.values()].filter((server) => isControlledBy(server, set));
    if (change.type === "DELETED") {
      // A server whose create was in flight when its set was deleted is an unused orphan.
      const lost = owned.filter((server) => !isBeforeReady(server) && !isBeingDeleted(server));
      if (lost.length > 0) this.violations.push(`set ${name} is deleted with ${lost.length} servers`);
      return;
    }
    this.#askedFor(set, at);
    if (!ours || (before && before.spec.replicas >= set.spec.replicas)) return;
    const fleet = controllerOf(set)?.uid ?? "";
    const sets = [...this.#sets.values()].filter((each) => controllerOf(each)?.uid === fleet);
    const sameTemplate = sets.filter((each) => semanticEqual(each.spec.template, set.spec.template));
    if (sameTemplate.length > 1)
      this.violations.push(`fleet ${set.metadata.labels?.[FLEET_LABEL]} has one template twice`);
    // An empty new set asks for nothing, even if the others have yet to shrink.
    if (set.spec.replicas === 0) return;
    const sum = sets.reduce((total, { spec }) => total + spec.replicas, 0);
    const maxReplicas = this.#maxReplicas("fleets", fleet, at);
    const { rollingUpdate } = this.#fleets.get(fleet)?.spec.strategy ?? {};
    const surge = scaledValue(rollingUpdate?.maxSurge ?? "25%", maxReplicas, true);
    if (sum > maxReplicas + surge) this.violations.push(`a fleet of ${maxReplicas} asks its sets for ${sum} servers`);
  }

  #askedFor({ metadata, spec }: Fleet | GameServerSet, since: number): void {
    const asked = this.#asked.get(metadata.uid ?? "") ?? [];
    this.#asked.set(metadata.uid ?? "", [...asked, { replicas: spec.replicas ?? 0, since }]);
  }

  /** The highest requested replica count that a controller may still act on. */
  #maxReplicas(plural: string, uid: string, now: number): number {
    const asked = this.#asked.get(uid) ?? [];
    const lastKnown = asked.findLastIndex(({ since }) => this.#faults.watchedMs(plural, since, now) > STALE_MS);
    return Math.max(0, ...asked.slice(Math.max(0, lastKnown)).map(({ replicas }) => replicas));
  }

  #podOf(server: GameServer): Pod | undefined {
    return [...this.#pods.values()].find((pod) => isControlledBy(pod, server));
  }

  /** With many ports and few nodes, no port needs to be assigned twice, and none may be bound twice on a node. */
  #checkPorts(): void {
    const given = new Map<number, string>();
    // A server that was created just after its set's deletion holds no port, unless it gets a Pod.
    const holders = this.#servers
      .values()
      .filter((each) => this.#sets.has(controllerOf(each)?.uid ?? "") || this.#podOf(each));
    for (const server of holders)
      for (const { hostPort } of server.spec.ports ?? []) {
        if (hostPort === undefined) continue;
        const other = given.get(hostPort);
        if (other !== undefined)
          this.violations.push(`${other} and ${server.metadata.name} both have port ${hostPort}`);
        given.set(hostPort, server.metadata.name ?? "");
      }
    const bound = new Map<string, string>();
    for (const { metadata, spec, status } of this.#pods.values()) {
      if (!spec.nodeName || status?.phase === "Failed" || status?.phase === "Succeeded") continue;
      for (const { hostPort, protocol } of spec.containers.flatMap(({ ports }) => ports ?? [])) {
        const place = `${spec.nodeName} ${protocol} ${hostPort}`;
        if (bound.has(place)) this.violations.push(`${bound.get(place)} and ${metadata.name} both hold ${place}`);
        bound.set(place, metadata.name ?? "");
      }
    }
  }
}

function keep<T extends KubeObject>(all: Map<string, T>, { type }: Change, object: T): void {
  const uid = object.metadata.uid ?? "";
  if (type === "DELETED") all.delete(uid);
  else all.set(uid, object);
}

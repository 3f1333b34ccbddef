import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { NodeCounts } from "#kube/caches/node-counts.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import { hasPlayers } from "#rules/gameserver/player-wait.ts";
import { buildPod, type PodOptions } from "#rules/pod/pod.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { isUnschedulable } from "../gameserver/decide-step.ts";
import { BY_NODE, type ControllerInformers } from "../informers.ts";
import { isMovable } from "../server-owners.ts";
import { type Occupied, Room } from "./room.ts";

export interface ConsolidatorOptions {
  /** How long a node must have been without matches. */
  readonly idleMs: number;
  readonly informers: ControllerInformers;
  readonly nodeCounts: Pick<NodeCounts, "availabilityOf">;
  /** For the requests of the servers' Pods. */
  readonly pod: PodOptions;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Times are monotonic. */
interface Attempt {
  readonly node: Node;
  /** The UIDs of the servers to move. */
  readonly servers: ReadonlySet<string | undefined>;
  /** The other nodes that had servers at the start. */
  readonly targets: ReadonlySet<string>;
  /** Earlier attempts on this node that were stopped. */
  readonly failures: number;
  remaining: number;
  progressAt: number;
}

interface History {
  /** The node is not vacated before this monotonic time. */
  notBefore: number;
  failures: number;
}

const CHECK_MS = 10_000;
/** An attempt fails if no server has moved for this long. */
const STALL_MS = 600_000;
const MAX_BACKOFF_MS = 86_400_000;
/** Bounds the work of one check in a cluster without spare capacity. */
const MAX_CANDIDATES = 20;

/**
 * Vacates one node at a time that has only idle servers, so that a node autoscaler can remove it. It cannot oscillate: an attempt
 * either lowers the number of occupied nodes, or ends and delays the next one. The drain controller writes the marks. A restart
 * abandons the attempt, and every node then waits its idle time again.
 */
export class Consolidator implements Runnable {
  readonly name = "consolidator";
  readonly #options: ConsolidatorOptions;
  readonly #listeners: ((node: string) => void)[] = [];
  #history = new Map<string, History>();
  #attempt: Attempt | undefined;
  #pausedUntil = 0;

  constructor(options: ConsolidatorOptions) {
    this.#options = options;
  }

  /** The node that is being vacated. */
  get node(): string | undefined {
    return this.#attempt && nameOf(this.#attempt.node);
  }

  isMoving({ metadata }: GameServer): boolean {
    return this.#attempt?.servers.has(metadata.uid) ?? false;
  }

  /** Calls `listener` when an attempt starts or ends. */
  subscribe(listener: (node: string) => void): void {
    this.#listeners.push(listener);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    while (!signal.aborted) {
      try {
        this.#check();
      } catch (error) {
        log.error({ error }, "consolidation check failed");
      }
      await clock.sleep(CHECK_MS, signal).catch(() => {});
    }
  }

  #check(): void {
    const { informers, nodeCounts, clock, idleMs } = this.#options;
    const now = clock.monotonic();
    const occupied = informers.nodes.lister
      .list()
      .filter((node) => nodeCounts.availabilityOf(nameOf(node)) === "Available")
      .map((node) => ({ node, servers: this.#serversOn(node) }))
      .filter(({ servers }) => servers.length > 0);
    this.#history = new Map(
      occupied.map(({ node, servers }) => {
        const history = this.#history.get(nameOf(node)) ?? { notBefore: now + idleMs, failures: 0 };
        if (!servers.every(isEmpty)) history.notBefore = Math.max(history.notBefore, now + idleMs);
        return [nameOf(node), history];
      }),
    );
    if (this.#attempt) this.#follow(this.#attempt, occupied, now);
    else if (now >= this.#pausedUntil) this.#start(occupied, now);
  }

  #start(occupied: readonly Occupied[], now: number): void {
    const { informers, pod, recorder } = this.#options;
    const canMove = (server: GameServer): boolean =>
      server.status?.state === "Ready" && server.spec.scheduling === "Packed" && isMovable(server, informers);
    const candidates = occupied
      .filter(({ node, servers }) => now >= (this.#history.get(nameOf(node))?.notBefore ?? 0) && servers.every(canMove))
      .sort((a, b) => a.servers.length - b.servers.length)
      .slice(0, MAX_CANDIDATES);
    if (candidates.length === 0 || this.#shortage()) return;
    // The servers of one set have equal requests.
    const pods = new Map<string | undefined, Pod>();
    const podOf = (server: GameServer): Pod =>
      pods.getOrInsertComputed(controllerOf(server)?.uid ?? server.metadata.uid, () => buildPod(server, pod));
    const room = new Room(occupied, podOf);
    const chosen = candidates.find((candidate) => room.fitsElsewhere(candidate));
    if (!chosen) return;
    const { node, servers } = chosen;
    this.#attempt = {
      node,
      servers: new Set(servers.map(({ metadata }) => metadata.uid)),
      targets: new Set(occupied.filter((each) => each !== chosen).map((each) => nameOf(each.node))),
      failures: this.#history.get(nameOf(node))?.failures ?? 0,
      remaining: servers.length,
      progressAt: now,
    };
    recorder.event(node, "Normal", "Consolidating", `Moving ${servers.length} idle game server(s) to other nodes`);
    for (const listener of this.#listeners) listener(nameOf(node));
  }

  #follow(attempt: Attempt, occupied: readonly Occupied[], now: number): void {
    const { recorder, idleMs } = this.#options;
    const { node } = attempt;
    const servers = this.#serversOn(node);
    if (servers.length < attempt.remaining) attempt.progressAt = now;
    attempt.remaining = servers.length;
    const obstacle = this.#obstacle(attempt, servers, occupied, now);
    if (!obstacle && servers.length > 0) return;
    this.#attempt = undefined;
    for (const listener of this.#listeners) listener(nameOf(node));
    if (!obstacle) {
      recorder.event(node, "Normal", "Consolidated", "No game servers are left on the node");
      return;
    }
    recorder.event(node, "Normal", "ConsolidationStopped", `Stopped moving game servers: ${obstacle}`);
    this.#pausedUntil = now + idleMs;
    // A replacement on a node that was empty makes that node the next candidate, so it inherits the delay.
    const failures = attempt.failures + 1;
    const notBefore = now + Math.max(idleMs, Math.min(idleMs * 2 ** failures, MAX_BACKOFF_MS));
    for (const name of this.#history.keys())
      if (!attempt.targets.has(name)) this.#history.set(name, { notBefore, failures });
  }

  /** Why the attempt must stop, if it must. */
  #obstacle(
    attempt: Attempt,
    servers: readonly GameServer[],
    occupied: readonly Occupied[],
    now: number,
  ): string | undefined {
    const { informers, nodeCounts } = this.#options;
    const name = nameOf(attempt.node);
    if (occupied.some(({ node }) => nameOf(node) !== name && !attempt.targets.has(nameOf(node))))
      return "a server started on an empty node";
    if (servers.length === 0) return undefined;
    if (nodeCounts.availabilityOf(name) !== "Available") return "the node is out of service";
    if (!servers.every(isEmpty)) return "a match started on the node";
    if (!servers.every((server) => this.isMoving(server))) return "a new server started on the node";
    if (!servers.every((server) => isMovable(server, informers))) return "a fleet opted out";
    return now - attempt.progressAt >= STALL_MS ? "replacements did not become Ready" : this.#shortage();
  }

  /** Why the cluster needs its current capacity, if it does. */
  #shortage(): string | undefined {
    const { pods, gameServers } = this.#options.informers;
    if (pods.lister.list().some((pod) => !pod.spec.nodeName && isUnschedulable(pod)))
      return "a Pod cannot be scheduled";
    return gameServers.lister.list().some(isLeavingItsNode) ? "another node is leaving" : undefined;
  }

  #serversOn(node: Node): GameServer[] {
    return this.#options.informers.gameServers.lister
      .byIndex(BY_NODE, nameOf(node))
      .filter((server) => !isBeingDeleted(server));
  }
}

const nameOf = ({ metadata }: Node): string => metadata.name ?? "";

const isEmpty = (server: GameServer): boolean => isDeletable(server) && !hasPlayers(server);

const isLeavingItsNode = (server: GameServer): boolean =>
  server.metadata.annotations?.[REPLACE_ANNOTATION] === "NodeLeaving" && isDeletable(server);

/** A fleet's servers and nodes, reduced to counts. Times are in seconds. */
import Denque from "denque";
import FlatQueue from "flatqueue";
import type { Scenario } from "./model.ts";

/** Node autoscalers remove a node after it has been unneeded for about this long. */
const NODE_UNNEEDED_SECONDS = 600;

interface Server {
  readonly id: number;
  matches: number;
}

export interface FleetEvents {
  /** A new Pod is Ready. */
  started(seconds: number): void;
  /** A match ended and left its slot available. */
  returned(): void;
}

/**
 * Like a GameServerSet, it replaces a server as soon as that ends, and removes the newest unallocated servers first.
 * Servers without slots shut down after their match, or with `maxMatches`, start another run in their Pod. That takes as long as a
 * first start. Servers with slots are Ready again when they are empty.
 */
export class VirtualFleet {
  /** `spec.replicas`. */
  replicas = 0;
  ready = 0;
  allocated = 0;
  matches = 0;
  /** The Pods created so far. */
  newPods = 0;
  /** Running and starting nodes. */
  nodes = 0;
  readonly slots: number;
  readonly #isShared: boolean;
  readonly #maxMatches: number;
  readonly #scenario: Scenario;
  readonly #events: FleetEvents;
  /** When each server that is not Ready yet was created, oldest first, or null for a later run. The first ones have a node. */
  readonly #created = new Denque<number | null>();
  /** When each of those with a node becomes Ready. */
  readonly #readyAt = new Denque<number>();
  readonly #nodeReadyAt = new Denque<number>();
  #unneededSince = Number.POSITIVE_INFINITY;
  readonly #matchEnds = new FlatQueue<Server | undefined>();
  /** Allocated servers with a free slot, oldest first. Entries of servers that have emptied are skipped. */
  readonly #open = new FlatQueue<Server>();
  #nextId = 0;
  #endedRuns = 0;

  constructor(scenario: Scenario, slots: number | undefined, events: FleetEvents, maxMatches = 1) {
    this.#maxMatches = maxMatches;
    this.#scenario = scenario;
    this.slots = slots ?? 1;
    this.#isShared = slots !== undefined;
    this.#events = events;
  }

  /** Servers that are not Ready yet, including those without a node. */
  get unready(): number {
    return this.#created.length;
  }

  get starting(): number {
    return this.#readyAt.length;
  }

  get freeSlots(): number {
    return (this.ready + this.allocated) * this.slots - this.matches;
  }

  get nextEventAt(): number {
    const never = Number.POSITIVE_INFINITY;
    return Math.min(
      this.#matchEnds.peekValue() ?? never,
      this.#readyAt.peekFront() ?? never,
      this.#nodeReadyAt.peekFront() ?? never,
      this.#unneededSince + NODE_UNNEEDED_SECONDS,
    );
  }

  /** Handles the event that is due at `nextEventAt`. */
  step(now: number): void {
    if (this.#readyAt.peekFront() === now) {
      this.#readyAt.shift();
      this.ready++;
      const created = this.#created.shift();
      if (typeof created === "number") this.#events.started(now - created);
      return;
    }
    if (this.#matchEnds.peekValue() === now) this.#endMatch(this.#matchEnds.pop());
    else if (this.#nodeReadyAt.peekFront() === now) this.#nodeReadyAt.shift();
    else {
      for (; this.nodes > this.#neededNodes; this.nodes--) this.#nodeReadyAt.pop();
    }
    this.reconcile(now);
  }

  /** Needs a free slot. */
  allocate(endsAt: number): void {
    while (this.#open.peek()?.matches === 0) this.#open.pop();
    let server = this.#open.pop();
    if (!server) {
      this.ready--;
      this.allocated++;
      if (this.#isShared) server = { id: this.#nextId++, matches: 0 };
    }
    if (server && ++server.matches < this.slots) this.#open.push(server, server.id);
    this.matches++;
    this.#matchEnds.push(server, endsAt);
  }

  reconcile(now: number): void {
    const { serversPerNode, serverStartSeconds, nodeStartSeconds } = this.#scenario;
    let surplus = this.allocated + this.ready + this.unready - this.replicas;
    this.newPods += Math.max(0, -surplus);
    for (; surplus < 0; surplus++) this.#created.push(now);
    for (; surplus > 0 && this.unready > 0; surplus--) {
      if (this.starting === this.unready) this.#readyAt.pop();
      this.#created.pop();
    }
    this.ready -= Math.min(surplus, this.ready);

    const needed = this.#neededNodes;
    for (; this.nodes < needed; this.nodes++) if (nodeStartSeconds > 0) this.#nodeReadyAt.push(now + nodeStartSeconds);
    this.#unneededSince = this.nodes > needed ? Math.min(this.#unneededSince, now) : Number.POSITIVE_INFINITY;
    const room = (this.nodes - this.#nodeReadyAt.length) * serversPerNode - this.allocated - this.ready;
    while (this.starting < Math.min(room, this.unready)) this.#readyAt.push(now + serverStartSeconds);
  }

  get #neededNodes(): number {
    return Math.ceil((this.allocated + this.ready + this.unready) / this.#scenario.serversPerNode);
  }

  #endMatch(server: Server | undefined): void {
    this.matches--;
    if (!server) {
      this.allocated--;
      if (++this.#endedRuns % this.#maxMatches !== 0) this.#created.push(null);
      return;
    }
    if (--server.matches === 0) {
      this.allocated--;
      this.ready++;
    } else if (server.matches === this.slots - 1) this.#open.push(server, server.id);
    this.#events.returned();
  }
}

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { allocationWeight, eligibilityOf } from "#api/agones/gameserver/eligibility.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { roomMatcher } from "#api/allocation/decide-world.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_MAX_WRITES } from "#api/allocation/limits.ts";
import type { AllocationResult } from "#api/allocation/response.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { hasLeft, nothingAllocated, toAllocationError } from "../allocation-error.ts";
import { confirmClaim } from "../keys/confirm-claim.ts";
import { keyContext, StaleRecord } from "../keys/key-record.ts";
import { KeyedAllocation, type KeyedContext } from "../keys/keyed-allocation.ts";
import { WorldAllocation } from "../keys/world-allocation.ts";
import { DemandPublisher } from "../report/demand-publisher.ts";
import { RefusalPublisher } from "../report/refusal-publisher.ts";
import { AllocationCache } from "../select/allocation-cache.ts";
import { CandidateIndex } from "../select/candidate-index.ts";
import { compileSelectors } from "../select/select.ts";
import { TieBreaker } from "../select/tie-breaker.ts";
import { VersionWeights } from "../select/version-weights.ts";
import { worldId } from "../select/world-hosts.ts";
import { AbandonedServers } from "./abandoned-servers.ts";
import { Dispatcher } from "./dispatcher.ts";
import type { Ticket } from "./ticket.ts";
import { needsServer, WaitingTickets } from "./waiting-tickets.ts";
import { newReplicaId, newWriter } from "./write-marks.ts";

export type { AllocationResult };

export interface EngineMetrics {
  /** A request was allocated a server at this attempt, counted from 1. */
  succeeded(attempts: number): void;
  /** The number of waiting requests changed. */
  waiting(count: number): void;
  /** A server was taken from Ready, but its caller did not get the response. */
  abandoned(): void;
}

/** Reports which servers are running, where the stored objects may be out of date. */
export interface Living {
  /** Resolves when `isLiving` can be used. */
  reportedOrTimedOut(): Promise<void>;
  isLiving(server: GameServer): boolean;
}

export interface EngineOptions {
  readonly client: Client;
  readonly gameServers: Pick<Informer<GameServer>, "addHandler" | "synced" | "ready">;
  /** The sets whose allocation weight is followed. Without it, all versions are treated alike. */
  readonly weightedSets?: Pick<Informer<GameServerSet>, "addHandler">;
  /** Refusals are reported where an autoscaler has an adaptive buffer. Without it, none are. */
  readonly autoscalers?: Pick<Informer<FleetAutoscaler>, "addHandler">;
  readonly nodeCounts: NodeCounts;
  /** How many servers are updated at once. */
  readonly maxWrites?: number | undefined;
  readonly gates: FeatureGates;
  /** The largest capacity that a list may be given. Default 1000. */
  readonly maxListItems?: number | undefined;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  /** Other processes allocate too, so each breaks ties differently. By default the server's name decides. */
  readonly replicated?: boolean;
  /** By default every server is assumed to be running. */
  readonly living?: Living | undefined;
  readonly metrics?: EngineMetrics | undefined;
  readonly log?: Logger;
  /** Also identifies the replica, so replicas must not share a seed. */
  readonly random?: () => number;
}

export interface AllocateOptions {
  /** Selects and explains without allocating. The idempotency key and the wait are ignored. */
  readonly dryRun?: boolean;
  /** No write is started for the request after this aborts. */
  readonly signal?: AbortSignal;
  /** How much longer the caller waits, if that is known. No write is started that is expected to end later. */
  readonly timeoutMs?: number | undefined;
  /** A refusal is not reported to the autoscaler. */
  readonly willReturn?: boolean;
}

/** How long a request retries conflicts and API errors. */
const RETRY_MS = 30_000;
/** How long it may retry after a longer wait. */
const RETRY_AFTER_WAIT_MS = 5000;
/** `Living` has no change events, so waiting requests check it at this interval. */
const LIVING_POLL_MS = 250;

/**
 * Allocates game servers. It selects from a sorted index and commits with a write that is conditional on the selected version,
 * so no server goes to two callers, in this process or across processes.
 */
export class AllocationEngine {
  readonly #options: EngineOptions;
  readonly #context: KeyedContext;
  readonly #waiting: WaitingTickets;
  readonly #refusals: RefusalPublisher;
  readonly #abandoned: AbandonedServers;
  #sequence = 0;
  #polling = false;

  constructor(options: EngineOptions) {
    const { client, clock, gameServers, nodeCounts, living, random = Math.random } = options;
    const replica = newReplicaId(random);
    let serial = 0;
    const nextMark = (): string => `${replica}.${(++serial).toString(36)}`;
    const ties = options.replicated ? new TieBreaker(replica) : undefined;
    const index = new CandidateIndex({ nodes: nodeCounts.counts, tieRank: ties?.rank });
    const weights = new VersionWeights(random);
    const cache = new AllocationCache(index, (server) =>
      eligibilityOf(server, nodeCounts.availabilityOf(server.status?.nodeName ?? ""), weights.setOf(server)),
    );
    const dispatcher = new Dispatcher({
      ...options,
      cache,
      maxWrites: options.maxWrites ?? DEFAULT_MAX_WRITES,
      weights,
      nextMark,
      ties,
      random,
      isLiving: (server) => living?.isLiving(server) !== false,
      onWait: (ticket) => this.#countWaiting(ticket),
    });
    this.#options = options;
    this.#context = { ...keyContext(client, clock), cache, dispatcher, nextMark, recentKeys: new Set() };
    this.#abandoned = new AbandonedServers({ ...options, cache, onAbandoned: () => options.metrics?.abandoned() });
    this.#waiting = new WaitingTickets(cache, new DemandPublisher({ ...options, replica }));
    this.#refusals = new RefusalPublisher({ ...options, replica });
    options.autoscalers?.addHandler(this.#refusals);

    const observe = (server: GameServer, old?: GameServer): void => {
      const writer = ties && old && newWriter(server, old);
      if (writer && ties.observe(writer, clock.monotonic())) index.tieRankChanged();
      for (const ticket of this.#waiting.servedBy(server, old))
        dispatcher.reject(ticket, new StaleRecord("the key has a server"));
      if (!cache.observe(server)) return;
      this.#abandoned.observe(server);
      dispatcher.drain();
    };
    const reweigh = (set: GameServerSet, before: GameServerSet | undefined, after: GameServerSet | undefined): void => {
      weights.replace(before, after);
      if ((allocationWeight(before) === 0) === (allocationWeight(after) === 0)) return;
      cache.setChanged(set);
      dispatcher.drain();
    };
    options.weightedSets?.addHandler({
      add: (set) => reweigh(set, undefined, set),
      update: (set, old) => reweigh(set, old, set),
      delete: (set) => reweigh(set, set, undefined),
    });
    nodeCounts.subscribe((node) => index.nodeChanged(node));
    nodeCounts.subscribeToAvailability((node) => {
      cache.nodeChanged(node);
      dispatcher.drain();
    });
    const remove = (server: GameServer): void => {
      cache.delete(server);
      dispatcher.drain();
    };
    gameServers.addHandler({ add: observe, update: observe, delete: remove });
  }

  /** `allocation` must be defaulted, valid and converted to `selectors`. Rejects with `AllocationError`. */
  async allocate(
    namespace: string,
    { spec = {} }: GameServerAllocation,
    options: AllocateOptions = {},
  ): Promise<AllocationResult> {
    const { gameServers, living, nodeCounts } = this.#options;
    let ticket: Ticket | undefined;
    try {
      ticket = this.#ticket(namespace, spec, options);
      if (spec.confirm) return await this.#confirm(ticket, options);
      if (!gameServers.synced) await gameServers.ready();
      if (nodeCounts.syncing) await nodeCounts.syncing;
      if (living) await living.reportedOrTimedOut();
      const result = options.dryRun ? this.#context.dispatcher.preview(ticket) : await this.#commit(ticket, options);
      return ticket.explanation ? { ...result, explanation: ticket.explanation } : result;
    } catch (error) {
      // The caller's signal ends a request only between its writes.
      const isCertain = !ticket?.taken && error === options.signal?.reason;
      throw isCertain ? nothingAllocated(error) : toAllocationError(error);
    }
  }

  async #confirm(ticket: Ticket, { dryRun = false }: AllocateOptions): Promise<AllocationResult> {
    const gameServer = await confirmClaim(this.#context, ticket, dryRun);
    if (!dryRun) this.#abandoned.delivered(gameServer);
    return { state: "Allocated", gameServer, replayed: true };
  }

  async #commit(ticket: Ticket, { willReturn }: AllocateOptions): Promise<AllocationResult> {
    const context = this.#context;
    const { signal, spec } = ticket;
    const left = (): void => context.dispatcher.callerLeft(ticket);
    signal?.addEventListener("abort", left);
    let result: AllocationResult | undefined;
    try {
      const world = ticket.world && new WorldAllocation(context, ticket, ticket.world);
      const submit = () => world?.submit() ?? context.dispatcher.submit(ticket);
      result = await (spec.idempotencyKey
        ? new KeyedAllocation(context, ticket, submit).run()
        : (world?.run() ?? submit()));
      return result;
    } finally {
      signal?.removeEventListener("abort", left);
      const isRefused = result ? result.state === "UnAllocated" : ticket.hasWaited && !ticket.taken;
      if (isRefused && !willReturn && needsServer(ticket, context.cache))
        this.#refusals.refused(ticket.namespace, spec);
      this.#ended(ticket, result);
    }
  }

  /** `result` is undefined after an error. */
  #ended(ticket: Ticket, result: AllocationResult | undefined): void {
    const { signal, taken, attempts } = ticket;
    if (result?.state === "Allocated" && !result.replayed) this.#options.metrics?.succeeded(attempts);
    if (result?.state === "Allocated" && !hasLeft(signal)) {
      if (result.replayed) this.#abandoned.delivered(result.gameServer);
    } else if (taken && --taken.callers === 0) this.#abandoned.abandoned(taken.server);
  }

  #ticket(namespace: string, spec: GameServerAllocationSpec, { signal, timeoutMs }: AllocateOptions): Ticket {
    const { clock, gates, maxListItems } = this.#options;
    const now = clock.monotonic();
    const key = spec.exclusiveKey;
    const waitUntil = now + (spec.waitSeconds ?? 0) * 1000;
    return {
      sequence: this.#sequence++,
      namespace,
      spec,
      selectors: compileSelectors(namespace, spec, gates, maxListItems, (value) =>
        this.#context.cache.serversWith(value),
      ),
      world: key ? { id: worldId(namespace, key), key, hasRoom: roomMatcher(spec, gates, maxListItems) } : undefined,
      signal,
      arrived: now,
      timeoutMs: Math.max(0, timeoutMs ?? Number.POSITIVE_INFINITY),
      waitUntil,
      deadline: Math.max(now + RETRY_MS, waitUntil + RETRY_AFTER_WAIT_MS),
      waits: waitUntil > now,
      outcome: Promise.withResolvers(),
      attempts: 0,
    };
  }

  #countWaiting(ticket: Ticket): () => void {
    const { metrics } = this.#options;
    this.#waiting.add(ticket);
    metrics?.waiting(this.#waiting.count);
    this.#pollLiving();
    return () => {
      this.#waiting.delete(ticket);
      metrics?.waiting(this.#waiting.count);
    };
  }

  #pollLiving(): void {
    if (this.#polling || this.#waiting.count === 0 || !this.#options.living) return;
    this.#polling = true;
    this.#options.clock.after(LIVING_POLL_MS, () => {
      this.#polling = false;
      this.#context.dispatcher.retryAll();
      this.#pollLiving();
    });
  }
}

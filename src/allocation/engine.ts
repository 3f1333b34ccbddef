import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { DEFAULT_MAX_WRITES } from "#api/allocation/limits.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { type Join, passesDrain } from "#rules/allocation/join-match.ts";
import { worldRequest } from "#rules/allocation/join-world.ts";
import { withoutParameters } from "#rules/allocation/parameters.ts";
import { acceptedBy } from "#rules/allocation/precedence.ts";
import { type AllocationResult, allocationResponse, type ServerResult } from "#rules/allocation/response.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import {
  allocationWeight,
  type Eligibility,
  eligibilityDespiteRetirement,
  eligibilityOf,
  REACHABLE,
} from "#rules/gameserver/eligibility.ts";
import { Deadline } from "#runtime/deadline.ts";
import { Admission } from "./admit/admission.ts";
import { fleetsOf, queueDeadline, RETRY_MS } from "./admit/job.ts";
import { type Call, hasLeft } from "./call.ts";
import { failureOf, noServer, statusFailure } from "./failure.ts";
import { confirmClaim } from "./keys/confirm-claim.ts";
import { IdempotencyKey } from "./keys/idempotency-key.ts";
import { type KeyContext, keyContext, StaleRecord } from "./keys/key-record.ts";
import { PinCheck } from "./keys/one-place.ts";
import { previewWithKeys } from "./keys/preview.ts";
import { allocateWithKeys, type KeyedContext } from "./keys/with-keys.ts";
import { WorldKey } from "./keys/world-key.ts";
import { type Allocate, allocated, failed, type Outcome, outcomeOfError, refused } from "./outcome.ts";
import { newReplicaId } from "./replica-id.ts";
import type { EngineMetrics } from "./report/allocation-metrics.ts";
import { DemandPublisher } from "./report/demand-publisher.ts";
import { RefusalPublisher } from "./report/refusal-publisher.ts";
import { AllocationCache } from "./select/allocation-cache.ts";
import { CandidateIndex } from "./select/candidate-index.ts";
import { ClosedSets } from "./select/closed-sets.ts";
import { PrivateSkips } from "./select/private-skips.ts";
import { compileSelectors } from "./select/select.ts";
import { suspectNodes } from "./select/suspect-nodes.ts";
import type { Ticket } from "./select/ticket.ts";
import { TieBreaker } from "./select/tie-breaker.ts";
import { VersionWeights } from "./select/version-weights.ts";
import { worldId } from "./select/world-hosts.ts";
import { AbandonedServers } from "./write/abandoned-servers.ts";
import { Dispatcher } from "./write/dispatcher.ts";
import { type CallPlugin, pluginOf, type WasmHostOptions, wasmHost } from "./write/run-plugin.ts";
import { needsServer, WaitingTickets } from "./write/waiting-tickets.ts";
import { newWriter } from "./write/write-marks.ts";

export type { AllocationResult };

export type JoinServer = (join: Join, call: Call) => Promise<Outcome<ServerResult>>;

/** Reports which servers are running, where the stored objects may be out of date. */
export interface Living {
  /** Resolves when `isLiving` can be used. */
  reportedOrTimedOut(): Promise<void>;
  isLiving(server: GameServer): boolean;
}

export interface EngineOptions extends WasmHostOptions {
  readonly client: Client;
  readonly gameServers: Pick<Informer<GameServer>, "addHandler" | "synced" | "ready" | "lister">;
  /** The sets whose allocation weight is followed. Without it, all versions are treated alike. */
  readonly weightedSets?: Pick<Informer<GameServerSet>, "addHandler">;
  /** Must include the sets that are closed. */
  readonly closedSets?: Pick<Informer<GameServerSet>, "addHandler">;
  /** Refusals are reported where an autoscaler has an adaptive buffer. Without it, none are. */
  readonly autoscalers?: Pick<Informer<FleetAutoscaler>, "addHandler">;
  readonly nodeCounts: NodeCounts;
  /** How many servers are updated at once. */
  readonly maxWrites?: number | undefined;
  readonly gates: FeatureGates;
  /** The largest capacity that a list may be given. Default 1000. */
  readonly maxListItems?: number | undefined;
  /** Replaces the Wasm host. */
  readonly callPlugin?: CallPlugin;
  readonly recorder: EventRecorder;
  /** Other processes allocate too, so each breaks ties differently. By default the server's name decides. */
  readonly replicated?: boolean;
  /** Tells which servers still run. By default every server is assumed to be running. */
  readonly living?: Living | undefined;
  readonly metrics?: EngineMetrics | undefined;
  /** The source of random numbers. It also identifies the replica, so replicas must not share a seed. */
  readonly random?: () => number;
}

/** How long a request may retry after a long wait. */
const RETRY_AFTER_WAIT_MS = 5000;
/** `Living` has no change events, so waiting requests check it at this interval. */
const LIVING_POLL_MS = 250;

/**
 * Allocates game servers. It selects from a sorted index and commits with a write that is conditional on the selected version,
 * so no server goes to two callers, in this process or across processes.
 */
export class AllocationEngine {
  /** The context of keys for the route step, whose calls share the engine's admission. */
  readonly keys: KeyContext;
  readonly privateSkips: PrivateSkips;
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
    const closed = new ClosedSets();
    const cache = new AllocationCache(index, (server) => {
      const node = nodeCounts.availabilityOf(server.status?.nodeName ?? "");
      return eligibilityOf(server, node, closed.setOf(server) ?? weights.setOf(server));
    });
    const admission = new Admission(options.maxWrites ?? DEFAULT_MAX_WRITES, clock);
    const dispatcher = new Dispatcher({
      ...options,
      cache,
      admission,
      weights,
      nextMark,
      ties,
      random,
      isLiving: (server) => living?.isLiving(server) !== false,
      callPlugin: options.callPlugin ?? wasmHost(options),
      onWait: (ticket) => this.#countWaiting(ticket),
    });
    this.#options = options;
    this.privateSkips = new PrivateSkips(index);
    this.keys = keyContext(client, clock, admission);
    this.#context = { ...this.keys, cache, dispatcher, nextMark, recentKeys: new Set() };
    this.#abandoned = new AbandonedServers({ ...options, cache, onAbandoned: () => options.metrics?.abandoned() });
    this.#waiting = new WaitingTickets(cache, new DemandPublisher({ ...options, replica }));
    this.#refusals = new RefusalPublisher({ ...options, replica });
    options.autoscalers?.addHandler(this.#refusals);

    const observe = (server: GameServer, old?: GameServer): void => {
      const writer = ties && old && newWriter(server, old);
      if (writer && ties.observe(writer, clock.monotonic())) index.tieRankChanged();
      for (const ticket of this.#waiting.servedBy(server, old))
        dispatcher.reject(ticket, new StaleRecord("server", "the key has a server"));
      if (!cache.observe(server)) return;
      this.#abandoned.observe(server);
      this.privateSkips.observe(server);
      dispatcher.advance();
    };
    const setChanged = (set: GameServerSet): void => {
      cache.setChanged(set);
      dispatcher.advance();
    };
    const reweigh = (set: GameServerSet, before: GameServerSet | undefined, after: GameServerSet | undefined): void => {
      weights.replace(before, after);
      if ((allocationWeight(before) === 0) !== (allocationWeight(after) === 0)) setChanged(set);
    };
    options.closedSets?.addHandler(closed.handler(setChanged));
    options.weightedSets?.addHandler({
      add: (set) => reweigh(set, undefined, set),
      update: (set, old) => reweigh(set, old, set),
      delete: (set) => reweigh(set, set, undefined),
    });
    nodeCounts.subscribe((node) => index.nodeChanged(node));
    nodeCounts.subscribeToAvailability((node) => {
      cache.nodeChanged(node);
      dispatcher.advance();
    });
    const remove = (server: GameServer): void => {
      cache.delete(server);
      dispatcher.advance();
    };
    gameServers.addHandler({ add: observe, update: observe, delete: remove });
  }

  /** The request must be defaulted, valid and converted to `selectors`. */
  readonly allocate: Allocate = async (request, call) => {
    const outcome = await this.take(request, call);
    if (outcome.type !== "allocated") return outcome;
    const { gameServer } = outcome.response;
    const result = call.dryRun ? { ...outcome.response, gameServer: withoutParameters(gameServer) } : outcome.response;
    return allocated(allocationResponse(request, result, this.#options.gates));
  };

  /** The same, with the whole server as the response. */
  take({ metadata, spec = {} }: GameServerAllocation, call: Call): Promise<Outcome<ServerResult>> {
    return this.#run(call, () => this.#ticket(metadata.namespace ?? "", spec, call));
  }

  /** Holds seats in one match. The refusal's `info` is from `refusalOfHost`, and may be as old as the cache. */
  readonly join: JoinServer = async (join, call) => {
    const { cache, dispatcher } = this.#context;
    const { gates, nodeCounts, clock } = this.#options;
    if (!gates.CountsAndLists)
      return refused(statusFailure("BadRequest", "joining a match needs the feature gate CountsAndLists"));
    // A server that the cache lacks may have been deleted since it was read, and would then stay in it.
    if (cache.entryOf(join.server) && cache.observe(join.server)) dispatcher.advance();
    const { namespace = "" } = join.server.metadata;
    // The join shares the admission of its fleet's other requests.
    const fleets = fleetsOf(namespace, { selectors: [{ matchLabels: { [FLEET_LABEL]: fleetOf(join.server) } }] });
    const eligibilityOf = (server: GameServer): Eligibility => {
      if (!passesDrain(join, server, clock.now())) return cache.eligibilityOf(server);
      const node = nodeCounts.availabilityDespiteMaintenance(server.status?.nodeName ?? "");
      // A join takes no account of its set's weight, because it accepts every last resort.
      return eligibilityDespiteRetirement(server, node, undefined);
    };
    const fields = { fleets, accepted: REACHABLE, eligibilityOf, join };
    return this.#run(call, () => ({ ...this.#ticket(namespace, {}, call), ...fields }));
  };

  async #run(call: Call, newTicket: () => Ticket): Promise<Outcome<ServerResult>> {
    const { gameServers, living, nodeCounts } = this.#options;
    let ticket: Ticket | undefined;
    try {
      ticket = newTicket();
      const { namespace, spec } = ticket;
      if (spec.confirm) return allocated(await this.#confirm(ticket));
      if (!gameServers.synced) await gameServers.ready();
      if (nodeCounts.syncing) await nodeCounts.syncing;
      if (living) await living.reportedOrTimedOut();
      const excluded = spec.excludeServers?.flatMap((name) => gameServers.lister.get(`${namespace}/${name}`) ?? []);
      if (excluded) ticket.suspects = suspectNodes(excluded, ticket.startBy);
      const result = call.dryRun ? await previewWithKeys(this.#context, ticket) : await this.#commit(ticket);
      const { explanation } = ticket;
      if (result.state === "Allocated") return allocated(explanation ? { ...result, explanation } : result);
      return refused({ ...noServer(result.state, result.errorInfo), explanation });
    } catch (error) {
      if (ticket?.isInDoubt) return failed(failureOf(error), true);
      // The caller's signal ends a request only between its writes.
      return error === call.signal.reason ? refused(failureOf(error)) : outcomeOfError(error);
    }
  }

  async #confirm(ticket: Ticket): Promise<ServerResult> {
    const gameServer = await confirmClaim(this.#context, ticket);
    if (!ticket.call.dryRun) this.#abandoned.delivered(gameServer);
    return { state: "Allocated", gameServer, replayed: true };
  }

  async #commit(ticket: Ticket): Promise<AllocationResult> {
    const context = this.#context;
    const { call, spec, world } = ticket;
    const left = (): void => context.admission.updates.lost(ticket);
    call.signal.addEventListener("abort", left);
    if (spec.idempotencyKey || world)
      ticket.keys = [
        spec.idempotencyKey ? new IdempotencyKey(context, ticket) : [],
        call.mayBePinned ? new PinCheck(context, ticket) : [],
        // Last, because an attempt that is never made delays the world's other requests.
        world ? new WorldKey(context, ticket, world) : [],
      ].flat();
    let result: AllocationResult | undefined;
    try {
      result = await (ticket.keys.length > 0 ? allocateWithKeys(context, ticket) : context.dispatcher.submit(ticket));
      return result;
    } finally {
      call.signal.removeEventListener("abort", left);
      const isRefused = result
        ? result.state === "UnAllocated"
        : (ticket.hasWaited || ticket.foundNoServer) && !ticket.taken;
      if (isRefused && !call.willReturn && needsServer(ticket, context.cache))
        this.#refusals.refused(ticket.namespace, spec);
      if (isRefused || (result && ticket.taken)) this.privateSkips.check(ticket);
      this.#ended(ticket, result);
    }
  }

  /** `result` is undefined after an error. */
  #ended({ call, taken, selections }: Ticket, result: AllocationResult | undefined): void {
    if (result?.state === "Allocated" && !result.replayed) this.#options.metrics?.succeeded(selections);
    if (result?.state === "Allocated" && !hasLeft(call)) {
      if (result.replayed) this.#abandoned.delivered(result.gameServer);
    } else if (taken && --taken.callers === 0) this.#abandoned.abandoned(taken.server);
  }

  #ticket(namespace: string, spec: GameServerAllocationSpec, call: Call): Ticket {
    const { clock, gates, maxListItems } = this.#options;
    const key = spec.exclusiveKey;
    const retryUntil = Deadline.after(clock, Math.max(RETRY_MS, call.waitUntil.remainingMs + RETRY_AFTER_WAIT_MS));
    const { cache } = this.#context;
    const selectors = compileSelectors(namespace, spec, gates, maxListItems, (each) => cache.serversWith(each));
    return {
      sequence: this.#sequence++,
      namespace,
      fleets: fleetsOf(namespace, spec),
      spec,
      call,
      selectors,
      accepted: acceptedBy(spec, call.hasAlternative),
      eligibilityOf: this.#context.cache.eligibilityOf,
      world: key ? { id: worldId(namespace, key), ...worldRequest(key, spec, gates, maxListItems) } : undefined,
      plugin: spec.wasm && !call.dryRun ? pluginOf(spec.wasm) : undefined,
      keys: [],
      calls: 1,
      // The result of an idempotency key is stored after the slot is given back.
      laterCalls: spec.idempotencyKey ? 1 : 0,
      mayMove:
        selectors.length > 1 && selectors.some(({ fleet }) => fleet === undefined || fleet !== selectors[0]?.fleet),
      startBy: queueDeadline(call).earliest(retryUntil),
      retryUntil,
      waits: !call.waitUntil.hasPassed,
      outcome: Promise.withResolvers(),
      selections: 0,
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

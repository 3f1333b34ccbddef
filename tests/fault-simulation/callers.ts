/** Matchmakers: they send requests to the allocator replicas, leave, repeat keys, and check each response. */
import { arrivingNow, newCall } from "#allocation/call.ts";
import { isOverload, overloaded } from "#allocation/failure.ts";
import { type Failed, type Outcome as Result, refused, retryAfterSeconds } from "#allocation/outcome.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { LatencySetting } from "#api/allocation/placement.ts";
import type { Allocator } from "./programs.ts";
import type { RequestRecord } from "./records.ts";
import { checkResponse } from "./run-oracle.ts";
import { fleetOf, NO_SERVER_IF_REFUSED } from "./server-oracle.ts";
import type { Simulation } from "./simulation.ts";

export interface RequestOptions {
  /** A fleet whose name starts with `lobby` is shared: each request takes one room. */
  readonly fleet: string;
  /** Every server is in `default`. */
  readonly namespace?: string;
  readonly keyed?: boolean;
  /** The request opens a world of its own. */
  readonly world?: boolean;
  readonly multiCluster?: boolean;
  readonly explain?: boolean;
  readonly waitSeconds?: number;
  readonly loadSeconds?: number;
  readonly claimTimeoutSeconds?: number;
}

export interface CallOptions {
  /** The caller leaves after this time. By default it waits for the response. */
  readonly patienceMs?: number;
  /** The allocator knows when the caller will leave, as with a gRPC deadline. */
  readonly announcesDeadline?: boolean;
  /** Time that the request has already spent on its way, which the allocator cannot know. */
  readonly transitMs?: number;
  /** The allocator responds, but the caller never receives it. */
  readonly losesResponse?: boolean;
  /** The call goes through the API server, and holds one of its seats. */
  readonly aggregated?: boolean;
  /** By default, any replica that is ready. */
  readonly allocator?: Allocator;
  /** For a multi-cluster request. It may differ between the calls of one key. */
  readonly multiClusterSetting?: LatencySetting;
  /** Called if the allocator responds while the caller is there. */
  readonly onResponse?: (result: Result) => void;
}

/** `Overloaded` is a retryable refusal, `Failed` any other error, and `Disconnected` a killed replica or a lost response. */
export type Outcome = "Allocated" | "UnAllocated" | "Contention" | "Overloaded" | "Failed" | "Left" | "Disconnected";

export interface Request {
  readonly record: RequestRecord;
  send(options?: CallOptions): Promise<Outcome>;
  /** Confirms the claim of a keyed request. */
  confirm(options?: CallOptions): Promise<Outcome>;
}

interface SentCall {
  readonly sentAt: number;
  /** What the replica's watch had delivered when the request arrived. */
  readonly revision: number;
  readonly allocator: Allocator;
}

/** The documented time for which an allocator retries, after which it may report Contention. */
const RETRY_MS = 30_000;

export class Callers {
  /** The calls that a running allocator has not finished, even if their callers have left. */
  readonly unfinished = new Set<{ readonly id: string }>();
  readonly #simulation: Simulation;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  request(options: RequestOptions): Request {
    const { records, timeline } = this.#simulation;
    const id = `request-${records.requests.size + 1}`;
    const record: RequestRecord = {
      id,
      fleet: options.fleet,
      keyed: options.keyed ?? false,
      multiCluster: options.multiCluster ?? false,
      claimTimeoutMs: (options.claimTimeoutSeconds ?? 0) * 1000,
      firstSentAt: timeline.now,
      unrefusedCalls: 0,
      allocations: [],
      received: new Set(),
      sent: new Set(),
    };
    records.requests.set(id, record);
    const allocation = {
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      metadata: { namespace: options.namespace ?? "default" },
      spec: specOf(id, options),
    };
    return {
      record,
      send: async (call = {}) => {
        const routing = record.multiCluster && { multiClusterSetting: { enabled: true, ...call.multiClusterSetting } };
        const outcome = await this.#send(record, { ...allocation, spec: { ...allocation.spec, ...routing } }, call);
        records.count(`outcome ${outcome}`);
        return outcome;
      },
      confirm: async (call = {}) => {
        for (const each of record.allocations) each.isConfirming = true;
        const outcome = await this.#send(record, { ...allocation, spec: { idempotencyKey: id, confirm: true } }, call);
        records.count(`confirmation ${outcome}`);
        if (outcome === "Allocated") for (const each of record.allocations) each.confirmedAt ??= timeline.now;
        return outcome;
      },
    };
  }

  #send(request: RequestRecord, allocation: GameServerAllocation, options: CallOptions): Promise<Outcome> {
    const { timeline, allocators, records } = this.#simulation;
    const { patienceMs, announcesDeadline, losesResponse, aggregated, onResponse, transitMs = 0 } = options;
    const allocator = options.allocator ?? timeline.pick(allocators.filter(({ ready }) => ready));
    if (!allocator) return Promise.resolve("Disconnected");
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    const left = new AbortController();
    const leave = (): void => {
      for (const { server } of request.allocations) server.note(`the caller of ${request.id} leaves`);
      left.abort();
      resolve("Left");
    };
    const stay = patienceMs === undefined ? undefined : timeline.after(patienceMs - transitMs, leave);
    const call = { id: request.id, sentAt: timeline.now, revision: allocator.link.deliveredRevision, allocator };
    const { process } = allocator;
    const allocate = (): Promise<Result | undefined> => {
      const timing = arrivingNow(process, announcesDeadline ? patienceMs : undefined);
      const source = { timing, signal: left.signal, caller: { viaApiServer: aggregated, holdsApiSlot: aggregated } };
      return process.unlessKilled(allocator.allocate(allocation, newCall(allocation, source, process)));
    };
    this.unfinished.add(call);
    request.unrefusedCalls++;
    void (aggregated ? this.#onSeat(allocate) : allocate())
      .then(
        (result): Outcome => {
          if (result?.type === "refused") this.#noteRefusal(request, result);
          if (!result || left.signal.aborted) return "Disconnected";
          onResponse?.(result);
          if (result.type !== "allocated") return this.#checkFailure(request, result, call);
          const server = this.#checkServer(request, result.response, call);
          request.sent.add(server);
          if (losesResponse) return "Disconnected";
          request.received.add(server);
          return "Allocated";
        },
        (error: Error): Outcome => {
          records.violation("the pipeline never rejects", `${request.id}: ${error.stack}`);
          return "Failed";
        },
      )
      .then((outcome) => {
        stay?.();
        request.lastFinishedAt = timeline.now;
        this.unfinished.delete(call);
        for (const { server } of request.allocations)
          server.note(`${allocator.process.name} finishes ${request.id}: ${left.signal.aborted ? "Left" : outcome}`);
        resolve(outcome);
      });
    return promise;
  }

  #onSeat(call: () => Promise<Result | undefined>): Promise<Result | undefined> {
    return new Promise((resolve) =>
      this.#simulation.network.seats.take(
        "matchmaker",
        (release) => resolve(call().finally(release)),
        () => resolve(refused(overloaded("requests for the seats of the API server"))),
      ),
    );
  }

  #describe(request: RequestRecord, response: string, { allocator, sentAt }: SentCall): string {
    const ms = Math.round(this.#simulation.timeline.now - sentAt);
    return `${allocator.process.name} responded ${response} to ${request.id} after ${ms} ms`;
  }

  /** Returns the server's name. */
  #checkServer(request: RequestRecord, { status }: GameServerAllocation, call: SentCall): string {
    const { records } = this.#simulation;
    const detail = this.#describe(request, "Allocated", call);
    const name = status?.gameServerName ?? "";
    const allocation = request.allocations.findLast((each) => each.server.name === name);
    const server = allocation?.server ?? records.server(name);
    if (status?.replayed) records.count("replays");
    if (allocation) allocation.returnedAt = call.sentAt;
    if (!allocation) records.violation("a response names the server that was allocated", detail, server);
    else if ((allocation.reclaimedAt ?? Number.POSITIVE_INFINITY) < call.sentAt)
      records.violation("a key repeated after its claim timed out gets a new server", detail, server);
    else if (server.stored?.spec.reuse) checkResponse(records, allocation, status, call.sentAt);
    return name;
  }

  /** This holds even if the caller has left. `ServerOracle` checks the commits that come later. */
  #noteRefusal(request: RequestRecord, { failure }: Failed): void {
    // An allocator that has lost the response to its write selects again if it finds the match over.
    const taken = request.allocations.find(({ endedAt, server }) => !endedAt || request.sent.has(server.name));
    if (--request.unrefusedCalls === 0 && taken)
      this.#simulation.records.violation(NO_SERVER_IF_REFUSED, `${request.id}: ${failure.message}`, taken.server);
  }

  #checkFailure(request: RequestRecord, result: Failed, call: SentCall): Outcome {
    const { records } = this.#simulation;
    const { code, state, cause } = result.failure;
    if (cause instanceof TypeError || cause instanceof RangeError)
      records.violation("a caller sees no internal error", `${request.id}: ${cause.stack}`);
    request.retryAfterMs = 1000 * (retryAfterSeconds(result) ?? 1);
    if (result.type === "unknown") return "Failed";
    // Without a state, the code is how another cluster says that it has no server.
    if (!state && code !== "ResourceExhausted") return isOverload(result.failure) ? "Overloaded" : "Failed";
    this.#checkNoServer(request, state ?? "UnAllocated", call);
    return state ?? "UnAllocated";
  }

  #checkNoServer(request: RequestRecord, state: "UnAllocated" | "Contention", call: SentCall): void {
    const { records, timeline, serverOracle } = this.#simulation;
    const detail = this.#describe(request, state, call);
    const taken = request.allocations.find(({ endedAt, committedAt }) => !endedAt && committedAt < call.sentAt);
    if (taken) records.violation("a key that has a server is not told that there is none", detail, taken.server);
    if (request.multiCluster) return;
    // No other server matches while the world's last server may still be saving it.
    if (request.allocations.some(({ endedAt, worldClosedAt = 0 }) => endedAt && worldClosedAt > call.revision)) return;
    const available = [...records.servers.values()].filter(
      ({ stored, availableSince }) => availableSince !== undefined && fleetOf(stored) === request.fleet,
    );
    const overlooked = available.find(({ availableSince = 0 }) => availableSince <= call.revision);
    if (overlooked && !(state === "Contention" && Math.round(timeline.now - call.sentAt) >= RETRY_MS))
      records.violation("invariant 4: no refusal while a matching server stays available", detail, overlooked);
    const lastTaken = serverOracle.lastTaken.get(request.fleet) ?? 0;
    if (state === "Contention" && available.length === 0 && lastTaken <= call.allocator.link.deliveredRevision)
      records.violation("Contention is reported only while a matching server exists", detail);
  }
}

function specOf(id: string, request: RequestOptions): GameServerAllocationSpec {
  const { fleet, keyed, world, multiCluster: _, namespace: __, ...options } = request;
  const matchLabels = { pool: fleet };
  const common = {
    ...options,
    ...(keyed && { idempotencyKey: id }),
    ...(world && { exclusiveKey: id }),
  };
  if (!fleet.startsWith("lobby"))
    return { ...common, selectors: [{ matchLabels }], metadata: { annotations: { match: id } } };
  return {
    ...common,
    selectors: [
      { matchLabels, gameServerState: "Allocated", counters: { rooms: { minAvailable: 1n } } },
      { matchLabels, gameServerState: "Ready" },
    ],
    priorities: [{ type: "Counter", key: "rooms", order: "Ascending" }],
    counters: { rooms: { action: "Increment", amount: 1n } },
    lists: { players: { addValues: [id] } },
  };
}

/** Matchmakers: they send requests to the allocator replicas, leave, repeat keys, and check each response. */
import { AllocationError, overloadError } from "#allocation/failure.ts";
import type { GameServerAllocation, GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { LatencySetting } from "#api/allocation/placement.ts";
import type { Allocator } from "./programs.ts";
import type { RequestRecord } from "./records.ts";
import { fleetOf } from "./server-oracle.ts";
import type { Simulation } from "./simulation.ts";

export interface RequestOptions {
  /** A fleet whose name starts with `lobby` is shared: each request takes one room. */
  readonly fleet: string;
  readonly keyed?: boolean;
  readonly multiCluster?: boolean;
  readonly explain?: boolean;
  readonly waitSeconds?: number;
  readonly claimTimeoutSeconds?: number;
}

export interface CallOptions {
  /** The caller leaves after this time. By default it waits for the response. */
  readonly patienceMs?: number;
  /** The allocator knows when the caller will leave, as with a gRPC deadline. */
  readonly announcesDeadline?: boolean;
  /** The allocator responds, but the caller never receives it. */
  readonly losesResponse?: boolean;
  /** The call goes through the API server, and holds one of its seats. */
  readonly aggregated?: boolean;
  /** By default, any replica that is ready. */
  readonly allocator?: Allocator;
  /** For a multi-cluster request. It may differ between the calls of one key. */
  readonly multiClusterSetting?: LatencySetting;
  /** Called if the allocator responds while the caller is there. */
  readonly onResponse?: (response: GameServerAllocation | AllocationError) => void;
}

/** `Overloaded` is a retryable refusal, `Failed` any other error, and `Disconnected` a killed replica or a lost response. */
export type Outcome = "Allocated" | "UnAllocated" | "Contention" | "Overloaded" | "Failed" | "Left" | "Disconnected";

export interface Request {
  readonly record: RequestRecord;
  send(options?: CallOptions): Promise<Outcome>;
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
      allocations: [],
      received: new Set(),
      sent: new Set(),
    };
    records.requests.set(id, record);
    const allocation = {
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      metadata: { namespace: "default" },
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
    };
  }

  #send(request: RequestRecord, allocation: GameServerAllocation, options: CallOptions): Promise<Outcome> {
    const { timeline, allocators } = this.#simulation;
    const { patienceMs, announcesDeadline, losesResponse, aggregated, onResponse } = options;
    const allocator = options.allocator ?? timeline.pick(allocators.filter(({ ready }) => ready));
    if (!allocator) return Promise.resolve("Disconnected");
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    const left = new AbortController();
    const leave = (): void => {
      for (const { server } of request.allocations) server.note(`the caller of ${request.id} leaves`);
      left.abort();
      resolve("Left");
    };
    const stay = patienceMs === undefined ? undefined : timeline.after(patienceMs, leave);
    const call = { id: request.id, sentAt: timeline.now, revision: allocator.link.deliveredRevision, allocator };
    const callOptions = {
      signal: left.signal,
      holdsSeat: aggregated,
      ...(announcesDeadline && { timeoutMs: patienceMs }),
    };
    this.unfinished.add(call);
    const allocate = () => allocator.process.unlessKilled(allocator.allocate(allocation, callOptions));
    void (aggregated ? this.#onSeat(allocate) : allocate())
      .then(
        (response): Outcome => {
          if (!response || left.signal.aborted) return "Disconnected";
          const outcome = this.#checkResponse(request, response, call);
          const server = response.status?.gameServerName;
          onResponse?.(response);
          if (server) request.sent.add(server);
          if (losesResponse) return "Disconnected";
          if (server) request.received.add(server);
          return outcome;
        },
        (error: unknown) => {
          if (left.signal.aborted) return "Left";
          if (error instanceof AllocationError) onResponse?.(error);
          return this.#checkError(request, error, call.sentAt);
        },
      )
      .then((outcome) => {
        stay?.();
        this.unfinished.delete(call);
        for (const { server } of request.allocations)
          server.note(`${allocator.process.name} finishes ${request.id}: ${left.signal.aborted ? "Left" : outcome}`);
        resolve(outcome);
      });
    return promise;
  }

  #onSeat<T>(call: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#simulation.network.seats.take(
        "matchmaker",
        (release) => resolve(call().finally(release)),
        () => reject(overloadError("requests for the seats of the API server")),
      ),
    );
  }

  /** `call.revision` is what the replica's watch had delivered when the request arrived. */
  #checkResponse(
    request: RequestRecord,
    { status }: GameServerAllocation,
    call: { readonly sentAt: number; readonly revision: number; readonly allocator: Allocator },
  ): Outcome {
    const { records, timeline, serverOracle } = this.#simulation;
    const state = status?.state as Outcome;
    const detail = `${call.allocator.process.name} responded ${state} to ${request.id} after ${Math.round(timeline.now - call.sentAt)} ms`;
    if (state === "Allocated") {
      const name = status?.gameServerName ?? "";
      const allocation = request.allocations.findLast((each) => each.server.name === name);
      const server = allocation?.server ?? records.server(name);
      if (status?.replayed) records.count("replays");
      if (!allocation) records.violation("a response names the server that was allocated", detail, server);
      else if ((allocation.reclaimedAt ?? Number.POSITIVE_INFINITY) < call.sentAt)
        records.violation("a key repeated after its claim timed out gets a new server", detail, server);
      return state;
    }
    this.#checkRefusal(request, call.sentAt, detail);
    if (request.multiCluster) return state;
    const available = [...records.servers.values()].filter(
      ({ stored, availableSince }) => availableSince !== undefined && fleetOf(stored) === request.fleet,
    );
    const overlooked = available.find(({ availableSince = 0 }) => availableSince <= call.revision);
    if (overlooked && !(state === "Contention" && Math.round(timeline.now - call.sentAt) >= RETRY_MS))
      records.violation("invariant 4: no refusal while a matching server stays available", detail, overlooked);
    const lastTaken = serverOracle.lastTaken.get(request.fleet) ?? 0;
    if (state === "Contention" && available.length === 0 && lastTaken <= call.allocator.link.deliveredRevision)
      records.violation("Contention is reported only while a matching server exists", detail);
    return state;
  }

  #checkRefusal(request: RequestRecord, sentAt: number, detail: string): void {
    const taken = request.allocations.find(
      ({ ended, committedAt }) => !ended && (!request.keyed || committedAt < sentAt),
    );
    if (taken && !mayLeak(request))
      this.#simulation.records.violation("a refused request has taken no server", detail, taken.server);
  }

  #checkError(request: RequestRecord, error: unknown, sentAt: number): Outcome {
    const { records } = this.#simulation;
    const detail = `${request.id}: ${(error as Error).stack}`;
    if (!(error instanceof AllocationError) || error.cause instanceof TypeError) {
      records.violation("a caller sees only AllocationError, and no internal error", detail);
      return "Failed";
    }
    // This is how another cluster says that it has no server.
    if (error.code === "ResourceExhausted") {
      this.#checkRefusal(request, sentAt, detail);
      return "UnAllocated";
    }
    const taken = request.allocations.find(({ ended }) => !ended);
    if (taken && !request.keyed && !mayLeak(request) && !error.outcomeUnknown)
      records.violation("a refused request has taken no server", detail, taken.server);
    request.retryAfterMs = 1000 * (error.status?.details?.retryAfterSeconds ?? 1);
    return error.status?.code === 429 ? "Overloaded" : "Failed";
  }
}

/** Without a key, a request moves on from a cluster in which its outcome is unknown. */
const mayLeak = ({ multiCluster, keyed }: RequestRecord): boolean => multiCluster && !keyed;

function specOf(id: string, { fleet, keyed, multiCluster: _, ...options }: RequestOptions): GameServerAllocationSpec {
  const matchLabels = { pool: fleet };
  const common = { ...options, ...(keyed && { idempotencyKey: id }) };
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

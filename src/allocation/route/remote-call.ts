/** Sends a request to one other cluster, with retries over its endpoints. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { AllocationRequest, AllocationResponse } from "#proto/gen/allocation/allocation_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { AllocationError, isOverload, refusesKeys, toAllocationError } from "../allocation-error.ts";
import { fromResponse } from "../protocol/response.ts";
import type { Attempt } from "./cluster.ts";
import { decideShare, type RemoteTimeouts, slowMsOf } from "./decide-time.ts";
import type { EndpointHealth } from "./endpoint-health.ts";
import { forwardedRequest } from "./forwarded-request.ts";
import type { Endpoint } from "./remote-endpoint.ts";
import { within } from "./time-limit.ts";

/** The pause before each round over a cluster's endpoints. */
const BACKOFF_MS = [0, 100, 200, 400, 800, 1600, 3200];
/** The time to connect to an endpoint that is down, for a request that has somewhere else to go. */
const BRIEF_CONNECT_MS = 300;
const TOTAL_TIMEOUT = new AllocationError("DeadlineExceeded", "remote allocation total timeout exceeded");
const INTERRUPTED = new AllocationError("Unavailable", "the remote allocation was interrupted");

export interface Route {
  readonly endpoint: Endpoint;
  readonly health: EndpointHealth;
}

export class RemoteCall {
  readonly #allocation: GameServerAllocation;
  readonly #attempt: Attempt;
  readonly #timeouts: RemoteTimeouts;
  readonly #clock: Clock;
  /** Monotonic times. */
  readonly #waitEnds: number;
  readonly #shareEnds: number;
  readonly #ends: number;
  #outcomeUnknown = false;

  constructor(allocation: GameServerAllocation, attempt: Attempt, timeouts: RemoteTimeouts, clock: Clock) {
    const now = clock.monotonic();
    const waitMs = (allocation.spec?.waitSeconds ?? 0) * 1000;
    const shareMs = attempt.hasFallback ? decideShare(attempt.timeoutMs, waitMs, slowMsOf(timeouts)) : Infinity;
    this.#allocation = allocation;
    this.#attempt = attempt;
    this.#timeouts = timeouts;
    this.#clock = clock;
    this.#waitEnds = now + waitMs;
    this.#ends = now + Math.min(waitMs + timeouts.totalMs, attempt.timeoutMs);
    this.#shareEnds = Math.min(this.#ends, now + shareMs);
  }

  /** The time until the request should move on. A key cannot move on after an unknown outcome. */
  get remainingMs(): number {
    return (this.#isStuck ? this.#ends : this.#shareEnds) - this.#clock.monotonic();
  }

  /** Resolves only with an Allocated result, and rejects with `AllocationError`. */
  async send(routes: readonly Route[], namespace: string): Promise<GameServerAllocation> {
    const request = forwardedRequest(this.#allocation, namespace);
    if (request.idempotencyKey) return fromResponse(this.#allocation, await this.#retry(routes, request));
    const response = await this.#retry(routes, { ...request, idempotencyKey: this.#attempt.fallbackKey }).catch(
      (error: AllocationError) =>
        refusesKeys(error) && !error.outcomeUnknown ? this.#retry(routes, request) : Promise.reject(error),
    );
    return fromResponse(this.#allocation, { ...response, replayed: undefined, ended: undefined });
  }

  get #hasKey(): boolean {
    return Boolean(this.#allocation.spec?.idempotencyKey);
  }

  get #isStuck(): boolean {
    return this.#hasKey && this.#outcomeUnknown;
  }

  async #retry(routes: readonly Route[], request: AllocationRequest): Promise<AllocationResponse> {
    const { signal } = this.#attempt;
    let failure = TOTAL_TIMEOUT;
    const failed = (error = failure): AllocationError => error.with({ outcomeUnknown: this.#outcomeUnknown });
    for (const [round, pauseMs] of BACKOFF_MS.entries()) {
      if (round > 0 && !this.#deservesRound(round, failure)) break;
      if (round > 0) await this.#clock.sleep(Math.max(0, Math.min(pauseMs, this.remainingMs)), signal).catch(() => {});
      for (const route of routes) {
        if (signal.aborted) throw failed(INTERRUPTED);
        if (this.remainingMs < 1) throw failed(TOTAL_TIMEOUT);
        try {
          return await this.#call(route, request, route !== routes.at(-1));
        } catch (cause) {
          failure = toAllocationError(cause);
          if (failure.status || refusesKeys(failure)) throw failed();
          this.#outcomeUnknown ||= failure.outcomeUnknown;
          if (failure.outcomeUnknown && !signal.aborted && !this.#mayRepeat(route, request)) throw failed();
        }
      }
    }
    throw failed(signal.aborted ? INTERRUPTED : failure);
  }

  #deservesRound(round: number, failure: AllocationError): boolean {
    // A retry would only add to the load. After an unknown outcome, though, the cluster may hold a server for the key.
    if (failure.code === "ResourceExhausted" || (isOverload(failure) && !this.#outcomeUnknown)) return false;
    // One repeat fetches a server whose response was lost, which moving on would leak.
    return !this.#attempt.isOptional || this.#isStuck || (this.#outcomeUnknown && round === 1);
  }

  /** After an unknown outcome. Where the key is ignored, only a request that would otherwise fail risks a second server. */
  #mayRepeat({ endpoint }: Route, { idempotencyKey }: AllocationRequest): boolean {
    return idempotencyKey !== "" && (endpoint.honorsKeys || !(this.#hasKey || this.#attempt.isOptional));
  }

  async #call({ endpoint, health }: Route, request: AllocationRequest, hasNext: boolean): Promise<AllocationResponse> {
    const { signal, isOptional, timeoutMs } = this.#attempt;
    const clock = this.#clock;
    const waitSeconds = Math.max(0, Math.ceil((this.#waitEnds - clock.monotonic()) / 1000));
    const waitMs = waitSeconds * 1000;
    const callMs = this.#timeouts.callMs + waitMs;
    const shareOf = (ms: number): number =>
      Math.min(callMs, hasNext ? decideShare(this.remainingMs, ms, slowMsOf(this.#timeouts)) : this.remainingMs);

    const isDown = health.standing === "down" && health.status.state !== "Recovering";
    // Giving up before anything is sent leaves no server behind, so a short deadline is divided too.
    const patienceMs = isDown ? BRIEF_CONNECT_MS : timeoutMs / 2;
    const connectMs = Math.min(shareOf(0), isOptional || hasNext ? patienceMs : Infinity);
    await endpoint.connect(connectMs, signal).catch((error: AllocationError) => {
      if (connectMs > BRIEF_CONNECT_MS) health.unreachable(error.message);
      throw error;
    });
    if (signal.aborted) throw INTERRUPTED;
    if (this.remainingMs < 1) throw TOTAL_TIMEOUT;

    // An overloaded cluster refuses in time for the share that it is told. Giving up on a key's call would only lose its outcome.
    const waitsForOutcome = this.#hasKey && !(hasNext && endpoint.honorsKeys);
    const limitMs = waitsForOutcome ? Math.min(callMs, this.#ends - clock.monotonic()) : shareOf(waitMs);
    const statedMs = endpoint.honorsKeys ? shareOf(waitMs) : limitMs;
    return health.observe(
      { waitMs, signal },
      () =>
        within(clock, limitMs, signal, (limited) => endpoint.allocate({ ...request, waitSeconds }, statedMs, limited)),
      ({ replayed }) => !replayed,
    );
  }
}

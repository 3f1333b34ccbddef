/** One URL of the client: what it supports, and whether it works. */
import { Activity } from "./activity.ts";
import type { Credentials } from "./credentials.ts";
import { type AllocatorError, NotAuthorizedError, OutcomeUnknownError, UnavailableError } from "./errors.ts";
import { type Response, toError } from "./response.ts";
import { ALLOCATION_PATH, type Exchange, Transport, TransportError } from "./transport.ts";

const FIRST_AVOID_MS = 2000;
const MAX_AVOID_MS = 30_000;
/** A longer outage may have taken the cluster's matches with it. */
export const LONG_OUTAGE_MS = 5000;
const RECENT_MS = 3000;
/** Longer than the time between two failed checks, so that a busy client does not wait for a dead endpoint. */
const SKIP_MS = 5000;
const RECHECK_INTERVAL_MS = 1000;
const RECHECK_LIMIT_MS = 2000;

export class Endpoint {
  readonly url: string;
  /** From the header `Stadion-Features`. Empty for Agones, and before the first response. */
  features: readonly string[] = [];
  /** Calls try an endpoint last while it is down. */
  isDown = false;
  /** It has failed repeatedly since its last response. */
  isSilent = false;
  /** One failed lookup only pauses the lookups, because a distant or busy cluster can still give servers. */
  lookupPause: { readonly since: number; readonly until: number } | undefined;
  readonly #transport: Transport;
  readonly #credentials: Credentials;
  /** Refusals do not count, because an allocator that cannot write still gives them. */
  readonly #allocations = new Activity();
  #avoidMs = FIRST_AVOID_MS;
  #failedAt = 0;
  #downSince = 0;
  #recheckAt = 0;
  #recheck: AbortController | undefined;

  constructor(url: string, credentials: Credentials) {
    this.url = url;
    this.#transport = new Transport(url, credentials);
    this.#credentials = credentials;
  }

  get hasKeys(): boolean {
    return this.features.includes("idempotency-key");
  }

  get canWait(): boolean {
    return this.features.includes("wait");
  }

  get canExclude(): boolean {
    return this.features.includes("exclude");
  }

  get failedRecently(): boolean {
    return this.isDown && performance.now() - this.#failedAt < RECENT_MS;
  }

  /** A call that has found its match elsewhere leaves it out. This expires, because an idle client runs no checks. */
  get isSkipped(): boolean {
    return this.isSilent && performance.now() - this.#failedAt < SKIP_MS;
  }

  get isInLongOutage(): boolean {
    return this.isDown && performance.now() - this.#downSince >= LONG_OUTAGE_MS;
  }

  async send(exchange: Exchange): Promise<Response | TransportError> {
    const outcome = await this.#transport.send(exchange);
    if (outcome instanceof TransportError) return outcome;
    const { features, status } = outcome;
    if (status < 500 || status === 501) this.isSilent = false;
    if (status === 200 && exchange.path?.startsWith(ALLOCATION_PATH) && outcome.body?.gameServerName)
      this.#allocations.record();
    // A proxy's own error says nothing about the allocator behind it.
    if (features !== undefined || status === 200 || status === 501)
      this.features = features?.split(",").map((feature) => feature.trim()) ?? [];
    return outcome;
  }

  /** Learns the features, and leaves a connection that is known to work. */
  async probe(limitMs: number, signal: AbortSignal | undefined): Promise<AllocatorError | undefined> {
    const end = performance.now() + limitMs;
    const details = { endpoint: this.url };
    const isCut = (outcome: unknown) => outcome instanceof TransportError && outcome.isCut;
    let outcome = await this.send({ limitMs, signal });
    // The connection may have been stale.
    if (isCut(outcome) && !signal?.aborted)
      outcome = await this.send({ limitMs: Math.max(1, end - performance.now()), signal });
    // In TLS 1.3, this is all that a client sees of a refused certificate. A refused token gets a response.
    if (isCut(outcome) && this.#transport.isTls && !this.#credentials.current().token)
      return new NotAuthorizedError("disconnected after the TLS handshake; check the client certificate", details);
    if (outcome instanceof TransportError)
      return outcome.kind === "tls"
        ? new NotAuthorizedError(`TLS failed: ${outcome.message}`, details)
        : new UnavailableError(outcome.message, details);
    // An allocator answers a GET with 501. A gateway that routes only POST answers 403, 404 or 405.
    const { status } = outcome;
    if (status !== 401 && status !== 429 && (status < 500 || status === 501)) return undefined;
    const error = toError(outcome, this.url);
    return error instanceof OutcomeUnknownError
      ? new UnavailableError(`unexpected response: HTTP ${status}`, details)
      : error;
  }

  markUp(): void {
    this.isDown = false;
    this.#avoidMs = FIRST_AVOID_MS;
  }

  /** Follows a failed attempt. An endpoint that still gives servers to other calls stays up. */
  markDown(attemptStarted: number): void {
    if (!this.#allocations.hasStopped(attemptStarted)) return;
    this.#failedAt = performance.now();
    if (this.isDown) return;
    this.isDown = true;
    this.#downSince = this.#failedAt;
    this.#recheckAt = this.#failedAt + this.#avoidMs;
    this.#avoidMs = Math.min(2 * this.#avoidMs, MAX_AVOID_MS);
  }

  /** Probes an endpoint that is down in the background, so that no player waits for the result. */
  recheck(): void {
    if (!this.isDown || this.#recheck || performance.now() < this.#recheckAt) return;
    this.#recheck = new AbortController();
    void this.probe(RECHECK_LIMIT_MS, this.#recheck.signal).then((error) => {
      this.#recheck = undefined;
      if (error) {
        this.isSilent = this.isDown;
        this.#failedAt = performance.now();
        this.#recheckAt = this.#failedAt + RECHECK_INTERVAL_MS;
      } else this.isDown = false;
    });
  }

  close(): void {
    this.#recheck?.abort();
    this.#transport.close();
  }
}

/** One call: which endpoint gets the next attempt, for how long, and when to give up. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Endpoint } from "./endpoint.ts";
import {
  AllocatorError,
  InvalidRequestError,
  NoServerError,
  NotAuthorizedError,
  OutcomeUnknownError,
  OverloadedError,
  ServerEndedError,
  UnavailableError,
} from "./errors.ts";
import { digest, type Plan } from "./request.ts";
import { type Body, toError } from "./response.ts";
import type { RetryBudget } from "./retry-budget.ts";
import { TransportError } from "./transport.ts";

const FIRST_ATTEMPT_MS = 2000;
/** With less time, a retry would probably end with an unknown outcome. */
const MIN_RETRY_MS = 250;
/** A call with less time may fail at a healthy endpoint, so it does not make other calls avoid one. */
const FAIR_TIMEOUT_MS = 500;
/** Left for the allocation after a wait. */
const AFTER_WAIT_MS = 500;
const MAX_WAIT_SECONDS = 50;
const MAX_TURN_SECONDS = 8;
/** Ends a key that is sent with only the selectors for Ready servers, so that a repeat with that key is the same request. */
const READY_ONLY = "-ready";
/** When endpoints fail in different ways, the caller gets the first of these. */
const PRECEDENCE = [NoServerError, OverloadedError, UnavailableError, InvalidRequestError, NotAuthorizedError];

export interface CallContext {
  readonly endpoints: readonly Endpoint[];
  /** Every endpoint leads to the same cluster. */
  readonly sameCluster: boolean;
  readonly budget: RetryBudget;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

export interface Result {
  readonly body: Body;
  readonly endpoint: Endpoint;
  readonly key: string;
}

const isOneOf = (error: Error, ...kinds: (typeof AllocatorError)[]): boolean =>
  kinds.some((kind) => error instanceof kind);

const unsupported = (endpoint: Endpoint, feature: string | undefined, effect: string): AllocatorError =>
  new InvalidRequestError(`the allocator lacks the feature "${feature}", and ${effect}`, {
    reason: "UNSUPPORTED",
    endpoint: endpoint.url,
  });

export class Call {
  readonly #plan: Plan;
  readonly #context: CallContext;
  readonly #deadline: number;
  #waitEnd: number;
  /** The endpoints that are worth another attempt. */
  readonly #open: Set<Endpoint>;
  readonly #errors = new Map<Endpoint, AllocatorError>();
  /** Where a server may have been allocated: at an endpoint, or in a cluster behind one. */
  readonly #unknown = new Map<Endpoint | string, OutcomeUnknownError>();
  /** The servers and clusters that earlier keys led to. */
  readonly #passed: string[] = [];
  #key: string;
  #round = 0;
  #hasNextCluster = false;
  #wasOverloaded = false;

  constructor(plan: Plan, context: CallContext) {
    this.#plan = plan;
    this.#context = context;
    this.#deadline = performance.now() + context.timeoutMs;
    this.#waitEnd = performance.now() + plan.waitSeconds * 1000;
    this.#open = new Set(context.endpoints);
    this.#key = plan.key;
    if (plan.replaces) this.#changeKey(plan.replaces);
  }

  async run(): Promise<Result> {
    for (; this.#open.size > 0; this.#round++) {
      if (this.#round > 0 && !(await this.#pause())) break;
      const result = await this.#tryEndpoints();
      if (!result) continue;
      this.#context.budget.earn();
      return result;
    }
    const errors = [...this.#errors.values()];
    const ranked = PRECEDENCE.flatMap((kind) => errors.filter((error) => error instanceof kind));
    throw [...this.#unknown.values(), ...ranked][0] ?? new UnavailableError("the deadline passed before any attempt");
  }

  get #remainingMs(): number {
    return this.#deadline - performance.now();
  }

  async #tryEndpoints(): Promise<Result | undefined> {
    const { endpoints, sameCluster } = this.#context;
    if (endpoints.length > 1) for (const endpoint of endpoints) endpoint.recheck();
    const queue = [...this.#open].sort((a, b) => Number(a.isDown) - Number(b.isDown));
    let hasResponse = false;
    for (const endpoint of queue) {
      if (this.#remainingMs <= 0 || (hasResponse && endpoint.failedRecently)) continue;
      const isLast = endpoint === queue.at(-1);
      const started = performance.now();
      this.#hasNextCluster = !sameCluster && queue[queue.indexOf(endpoint) + 1]?.isDown === false;
      const outcome = (await this.#prepare(endpoint, isLast)) ?? (await this.#attempt(endpoint, isLast));
      if (!(outcome instanceof AllocatorError) || outcome instanceof NoServerError) endpoint.markUp();
      else if (isOneOf(outcome, UnavailableError, OutcomeUnknownError) && !outcome.cluster)
        this.#markDown(endpoint, started);
      if (!(outcome instanceof AllocatorError)) return { body: outcome, endpoint, key: this.#key };
      // A match that has a server must not get another from the next cluster.
      if (outcome instanceof ServerEndedError || outcome.reason === "KEY_REUSED") throw outcome;
      this.#errors.set(endpoint, outcome);
      if (!this.#hasNextCluster) this.#wasOverloaded = outcome instanceof OverloadedError;
      if (isOneOf(outcome, InvalidRequestError, NotAuthorizedError)) this.#open.delete(endpoint);
      hasResponse ||= isOneOf(outcome, NoServerError, OverloadedError);
      // The allocator has asked the other clusters, and asking them again would only delay the wait.
      const waitsHere = this.#round === 0 && this.#plan.isMultiCluster && this.#canWaitAt(endpoint);
      if (waitsHere || (outcome instanceof NoServerError && sameCluster)) break;
    }
    const isRefused = [...this.#errors.values()].some((error) => error instanceof NoServerError);
    if (isRefused && performance.now() >= this.#waitEnd)
      for (const endpoint of queue) {
        const isUndecided = this.#unknown.has(endpoint) || this.#errors.get(endpoint) instanceof OverloadedError;
        if (!isUndecided || sameCluster) this.#open.delete(endpoint);
      }
    return undefined;
  }

  /** Makes sure that the endpoint responds, if that is in doubt, and that it supports the request. */
  async #prepare(endpoint: Endpoint, isLast: boolean): Promise<AllocatorError | undefined> {
    const { signal } = this.#context;
    const missing = () => this.#plan.needs.find((feature) => !endpoint.features.includes(feature));
    if (endpoint.isDown || !endpoint.hasKeys || missing()) {
      signal?.throwIfAborted();
      const error = await endpoint.probe(this.#limitMs(this.#remainingMs, isLast), signal);
      signal?.throwIfAborted();
      if (error) return error;
    }
    return missing() ? unsupported(endpoint, missing(), "would ignore that part of the request") : undefined;
  }

  async #attempt(endpoint: Endpoint, isLast: boolean): Promise<Body | AllocatorError> {
    const { isDryRun, isWorld, confirms, replaces, readySelectors } = this.#plan;
    const details = { endpoint: endpoint.url };
    for (let hasRepeated = false; ; ) {
      const { hasKeys, canExclude } = endpoint;
      const waitSeconds = this.#waitSeconds(endpoint);
      const waitMs = waitSeconds * 1000;
      const limitMs = hasKeys ? waitMs + this.#limitMs(this.#remainingMs - waitMs, isLast) : this.#remainingMs;
      const started = performance.now();
      const outcome = await this.#post(endpoint, waitSeconds, Math.max(1, limitMs));
      const elapsedMs = performance.now() - started;
      if (!(outcome instanceof AllocatorError)) {
        // After a claim has timed out, its key can get another server.
        if (confirms && confirms !== outcome.gameServerName)
          return new ServerEndedError("the server has ended", details);
        const isLost = outcome.gameServerName === replaces;
        if (!outcome.ended && !isLost) return outcome;
        this.#resolve(endpoint);
        if (!isLost) this.#changeKey(outcome.gameServerName ?? "");
        else if (readySelectors.length > 0 && !this.#key.endsWith(READY_ONLY)) this.#key += READY_ONLY;
        else return unsupported(endpoint, "exclude", "chose the server that the request replaces");
        if (this.#remainingMs <= 0) return new NoServerError("the match's server has ended", details);
      } else if (outcome instanceof NoServerError) {
        // A lost attempt leaves the key stuck in an empty cluster. Otherwise, another call for the match holds it there.
        if (this.#resolve(endpoint) && outcome.cluster && this.#remainingMs >= MIN_RETRY_MS) {
          this.#changeKey(outcome.cluster);
          continue;
        }
        // The allocator ends a wait early only if waiting cannot help.
        if (endpoint.canWait && elapsedMs < waitMs / 2) this.#endWait(endpoint);
        return outcome;
      } else if (!(outcome instanceof OutcomeUnknownError)) {
        // During an upgrade, an older replica behind the same URL refuses `excludeServers`.
        const isOlder = outcome instanceof InvalidRequestError && replaces && canExclude && !endpoint.canExclude;
        if (!isOlder || this.#remainingMs <= 0) return outcome;
      } else if (!hasKeys) {
        this.#markDown(endpoint, started);
        throw outcome;
      } else if (outcome.cluster && !isWorld) {
        // The key is stuck in a cluster that does not respond. Another key can go elsewhere, except for a world.
        this.#unknown.set(outcome.cluster, outcome);
        const isNew = !this.#passed.includes(outcome.cluster);
        this.#changeKey(outcome.cluster);
        if (!isNew || this.#remainingMs < MIN_RETRY_MS) return outcome;
      } else {
        if (!isDryRun) this.#unknown.set(endpoint, outcome);
        // Only this cluster knows the key, so it gets a second chance unless it was slow.
        if (hasRepeated || elapsedMs > waitMs + (limitMs - waitMs) / 2 || this.#remainingMs <= 0)
          return isDryRun ? new UnavailableError(outcome.message) : outcome;
        hasRepeated = true;
      }
    }
  }

  async #post(endpoint: Endpoint, waitSeconds: number, limitMs: number): Promise<Body | AllocatorError> {
    const { signal } = this.#context;
    const { body, isDryRun, confirms, replaces, readySelectors } = this.#plan;
    const additions = {
      ...(this.#key.endsWith(READY_ONLY) && readySelectors.length > 0 && { gameServerSelectors: readySelectors }),
      excludeServers: replaces && endpoint.canExclude ? [replaces] : undefined,
      idempotencyKey: endpoint.hasKeys && !isDryRun ? this.#key : undefined,
      waitSeconds: waitSeconds || undefined,
      confirm: confirms ? true : undefined,
    };
    const query = `?fieldValidation=Strict${isDryRun ? "&dryRun=All" : ""}`;
    signal?.throwIfAborted();
    const call = this.#callHeader(waitSeconds);
    const outcome = await endpoint.send({
      body: JSON.stringify({ ...body, ...additions }),
      query,
      call,
      limitMs,
      signal,
    });
    if (!(outcome instanceof TransportError))
      return outcome.status === 200 && outcome.body?.gameServerName ? outcome.body : toError(outcome, endpoint.url);
    signal?.throwIfAborted();
    return new (outcome.wasConnected ? OutcomeUnknownError : UnavailableError)(outcome.message, {
      endpoint: endpoint.url,
    });
  }

  /** Lets the allocator count the call once, and only when it has ended. */
  #callHeader(waitSeconds: number): string {
    const id = digest(this.#plan.identity);
    if (this.#hasNextCluster) return `${id};next=url`;
    const lastWait = Math.min(this.#waitEnd, this.#deadline - AFTER_WAIT_MS - 1000);
    const waitsLater = performance.now() + waitSeconds * 1000 < lastWait;
    return id + (waitsLater ? ";next=wait" : "") + (this.#wasOverloaded ? ";after=overload" : "");
  }

  /** How long an endpoint may stay silent. It leaves time for the next endpoint, or for one repeat on a new connection. */
  #limitMs(availableMs: number, isLast: boolean): number {
    const share = Math.min(availableMs / 2, FIRST_ATTEMPT_MS * 2 ** this.#round);
    if (!isLast) return share;
    // A multi-cluster request always keeps time for a new key.
    if (this.#round > 0 && !this.#plan.isMultiCluster) return availableMs;
    return Math.min(availableMs, Math.max(share, FIRST_ATTEMPT_MS / 2));
  }

  /** With a choice of places, the call first asks each of them, and then waits in them in turn. */
  #waitSeconds(endpoint: Endpoint): number {
    const hasOthers = this.#open.size > 1;
    if (!this.#isEmpty(endpoint) && (hasOthers || this.#plan.isMultiCluster)) return 0;
    const wanted = Math.ceil((this.#waitEnd - performance.now()) / 1000);
    const fits = Math.floor((this.#remainingMs - AFTER_WAIT_MS) / 1000);
    // The allocator divides a multi-cluster wait into turns of its own.
    const longest = this.#plan.isMultiCluster ? MAX_TURN_SECONDS : Math.min(2 ** this.#round, MAX_TURN_SECONDS);
    const turn = hasOthers ? Math.min(longest, Math.ceil(fits / 2)) : MAX_WAIT_SECONDS;
    return Math.max(0, Math.min(wanted, fits, turn));
  }

  #isEmpty(endpoint: Endpoint): boolean {
    return !endpoint.isDown && this.#errors.get(endpoint) instanceof NoServerError;
  }

  #markDown(endpoint: Endpoint, attemptStarted: number): void {
    if (this.#context.timeoutMs >= FAIR_TIMEOUT_MS) endpoint.markDown(attemptStarted);
  }

  #canWaitAt(endpoint: Endpoint): boolean {
    return endpoint.canWait && this.#isEmpty(endpoint) && this.#waitSeconds(endpoint) > 0;
  }

  #endWait(endpoint: Endpoint): void {
    if (this.#context.sameCluster) this.#waitEnd = 0;
    this.#open.delete(endpoint);
  }

  /** A definite response for the key shows that earlier attempts in that cluster hold no server. True if there were any. */
  #resolve(endpoint: Endpoint): boolean {
    const replicas = this.#context.sameCluster ? this.#context.endpoints : [endpoint];
    return replicas.filter((each) => this.#unknown.delete(each)).length > 0;
  }

  /** The key depends only on what it avoids, so a repeat of the call finds the same replacement. */
  #changeKey(avoided: string): void {
    const times = this.#passed.filter((each) => each === avoided).length;
    this.#passed.push(avoided);
    this.#key = digest(`${this.#plan.identity}\n${avoided}\n${times}`);
  }

  /** Waits before the next round. Returns false if there is no time for one. */
  async #pause(): Promise<boolean> {
    const { budget, signal } = this.#context;
    const open = [...this.#open];
    if (open.some((each) => this.#canWaitAt(each))) return true;
    const asked = open.flatMap((each) => this.#errors.get(each)?.retryAfterMs ?? []);
    let askedMs = asked.length > 0 ? Math.min(...asked) : 0;
    for (let pauses = this.#round; ; pauses++) {
      const pauseMs = askedMs + Math.min(1000, 100 * 2 ** pauses) * Math.random();
      const spareMs = this.#remainingMs - MIN_RETRY_MS;
      if (askedMs >= spareMs) return false;
      await sleep(Math.min(pauseMs, spareMs), undefined, { signal }).catch(() => signal?.throwIfAborted());
      if (budget.take()) return true;
      askedMs = 0;
    }
  }
}

/** A circuit breaker for one allocator. Probes and the outcomes of real calls both feed it. */

import type { ClusterState } from "#api/multicluster/health-report.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline, TIMED_OUT } from "#runtime/deadline.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { type Failure, isOverload, refusesKeys } from "../failure.ts";
import { type Outcome, outcomeOfError } from "../outcome.ts";
import type { HealthStatus } from "../report/health-reporter.ts";
import type { Standing } from "./decide-clusters.ts";

/** Failures that are further apart are unrelated. */
const RELATED_MS = 10_000;
/** A run of failures must last this long. */
const FAILING_MS = 1000;
/** It takes this many allocations to make up for each failure of a run, so a run ends only if fewer than a third of calls fail. */
const FAILURE_WEIGHT = 2;
const MAX_DEBT = 30;
/** One trial would prove nothing, because an outage can be partial. */
const TRIALS = 8;
/** A trial usually pins its key and begins its call within this time. */
const PIN_MS = 100;
/** A call that is cancelled or refused earlier says nothing about the endpoint. */
const MIN_PATIENCE_MS = 400;
/** The time without a failure that ends an outage. It doubles with each relapse. */
const FIRST_HOLD_MS = 5000;
const MAX_HOLD_MS = 30_000;
/** An outage that begins this soon after the last is a relapse. Recovering also ends after this time. */
const RELAPSE_MS = 30_000;
/** A request gets its trial after this time even if tests fail, because a proxy may refuse only those. */
const MAX_TESTING_MS = 300_000;
const MAX_MESSAGE_LENGTH = 300;
const NEVER = Number.NEGATIVE_INFINITY;

export interface HealthOptions {
  readonly clock: Clock;
  /** A call is slow if it takes this much longer than its wait and the round trip. */
  readonly slowMs: number;
  readonly onDown?: () => void;
  /** Sends an allocation that cannot succeed. While it fails like the calls did, no request is risked on a trial. */
  readonly test?: (timeoutMs: number, signal: AbortSignal) => Promise<Outcome<unknown>>;
}

/** A probe got a response: the allocator cannot allocate. Its cache can still say which matches it runs. */
export class NotServing extends Error {}

export class EndpointHealth {
  readonly #options: HealthOptions;
  #state: Exclude<ClusterState, "Misconfigured"> = "Unknown";
  #roundTripMs = 0;
  #lastError: HealthStatus["lastError"];
  #isProbing = false;
  #isTesting = false;
  #probeFails = false;
  #isNotServing = false;
  /** Probes passed while calls failed, so only a real call can show a recovery. */
  #needsTrial = false;
  /** The last call allocated, but late or while the endpoint was Down. That is still better than no server. */
  #stillAllocates = false;
  /** A caller left too early to show whether the endpoint hangs, so the next probe tests that. */
  #isInDoubt = false;
  /** The allocations that are needed to end the current run of failures. */
  #debt = 0;
  #passedTrials = 0;
  /** The running calls that do not wait for a server. */
  #promptCalls = 0;
  #holdMs = FIRST_HOLD_MS;
  /** The rest are monotonic times. */
  #chosenAt = NEVER;
  #probeFailedAt = NEVER;
  #probePassesSince = NEVER;
  #callFailedAt = NEVER;
  #testFailedAt = NEVER;
  #failingSince: number | undefined;
  #allocatedAt = NEVER;
  #outageEndedAt = NEVER;
  /** When each running trial stops counting, the oldest first. */
  #trials: number[] = [];

  constructor(options: HealthOptions) {
    this.#options = options;
  }

  get status(): HealthStatus {
    const hasRoundTrip = !this.#probeFails && this.#roundTripMs > 0;
    return {
      state: this.#advance(),
      roundTripMs: hasRoundTrip ? this.#roundTripMs : undefined,
      lastError: this.#lastError,
    };
  }

  get failsProbes(): boolean {
    return this.#probeFails;
  }

  get isNotServing(): boolean {
    return this.#probeFails && this.#isNotServing;
  }

  get standing(): Standing {
    const state = this.#advance();
    if (this.#probeFails) return state === "Down" ? "down" : "reserve";
    if (state === "Down") return this.#needsTrial && !this.#stillAllocates ? "down" : "reserve";
    // Once one has passed, a trial that waits for a server, or that follows its key elsewhere, does not block the cluster.
    const hasPassed = this.#passedTrials > 0;
    const isIdle = this.#promptCalls === 0 && this.#now - this.#chosenAt > PIN_MS;
    if (state !== "Recovering" || this.#runningTrials.length === 0 || (hasPassed && isIdle)) return "available";
    return this.#stillAllocates || hasPassed ? "reserve" : "down";
  }

  /** A request has chosen the endpoint. While it is Recovering, that request's call is a trial. */
  choose(): void {
    if (this.#advance() !== "Recovering") return;
    this.#chosenAt = this.#now;
    this.#trials = [...this.#runningTrials, this.#now + 2 * this.#options.slowMs];
  }

  /** Runs `check`, which resolves with the round-trip time, unless the last one is still running. Never rejects. */
  async probe(check: () => Promise<number>): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    try {
      this.#roundTripMs = Math.max(await check(), Number.MIN_VALUE);
      if (this.#probeFails) this.#probePassesSince = this.#now;
      this.#probeFails = false;
      if (this.#state === "Unknown") this.#state = "Healthy";
      const isDown = this.#advance() === "Down";
      if (isDown ? this.#needsTrial && this.#now - this.#callFailedAt <= MAX_TESTING_MS : this.#isInDoubt)
        await this.#test();
    } catch (error) {
      const isRepeated = this.#now - this.#probeFailedAt < RELATED_MS;
      if (this.#advance() === "Recovering" || isRepeated) this.#goDown();
      this.#note(messageOf(error));
      this.#probeFails = true;
      this.#isNotServing = error instanceof NotServing;
      this.#probeFailedAt = this.#now;
      // The probe explains the failed calls, unless tests have failed while probes passed.
      this.#needsTrial &&= this.#now - this.#testFailedAt < RELATED_MS;
    } finally {
      this.#isProbing = false;
    }
  }

  /** Runs a call that may wait for a server for `waitMs`, and learns from its duration and outcome. */
  async observe<T>(
    { waitMs, signal }: { readonly waitMs: number; readonly signal: AbortSignal },
    call: () => Promise<Outcome<T>>,
    isNewAllocation: (response: T) => boolean,
  ): Promise<Outcome<T>> {
    const { clock, slowMs } = this.#options;
    const started = this.#now;
    const expectedMs = waitMs + this.#roundTripMs;
    let isSlow = false;
    // The second timer lets a single call show an outage.
    const timers = [slowMs, 2 * slowMs].map((ms) =>
      clock.after(expectedMs + ms, () => {
        isSlow = true;
        this.#callFailed(started, waitMs, `an allocation took more than ${ms} ms`);
      }),
    );
    if (waitMs === 0) this.#promptCalls++;
    const outcome = await call().catch(outcomeOfError);
    if (waitMs === 0) this.#promptCalls--;
    for (const cancel of timers) cancel();
    if (outcome.type === "allocated") {
      if (isNewAllocation(outcome.response)) this.#allocated(isSlow);
    } else if (!outcome.failure.state) {
      const error = outcome.failure;
      const isCutShort = signal.aborted || error.code === "DeadlineExceeded";
      // A cluster with slow writes queues each request and then refuses it, which delays every caller.
      const isFault =
        isCutShort || isOverload(error) ? this.#now - started >= expectedMs + MIN_PATIENCE_MS : !isRefusal(error);
      if (isCutShort && !isFault && waitMs === 0) this.#isInDoubt = true;
      if (isFault && !isOverload(error)) this.#stillAllocates = false;
      if (isFault && !isSlow)
        this.#callFailed(started, isCutShort ? waitMs : 0, isCutShort ? "an allocation timed out" : error.message);
    }
    this.#endTrial(started);
    return outcome;
  }

  /** The same for a call whose failure or delay may be its caller's fault. */
  async observeSuccess<T>(
    call: () => Promise<Outcome<T>>,
    isNewAllocation: (response: T) => boolean,
  ): Promise<Outcome<T>> {
    const started = this.#now;
    const outcome = await call().catch(outcomeOfError);
    const isPrompt = this.#now - started < this.#roundTripMs + this.#options.slowMs;
    if (outcome.type === "allocated" && isNewAllocation(outcome.response) && isPrompt) this.#allocated(false);
    this.#endTrial(started);
    return outcome;
  }

  #endTrial(started: number): void {
    const own = this.#trials.findLastIndex((endsAt) => endsAt <= started + 2 * this.#options.slowMs);
    if (own >= 0) this.#trials.splice(own, 1);
  }

  /** A request could not connect. */
  unreachable(message: string): void {
    this.#stillAllocates = false;
    this.#callFailed(this.#now, 0, message);
  }

  /** Never rejects. */
  async #test(): Promise<void> {
    const { test, clock, slowMs } = this.#options;
    if (!test) return;
    const timeoutMs = slowMs + this.#roundTripMs;
    this.#isTesting = true;
    this.#isInDoubt = false;
    const outcome = await Deadline.after(clock, timeoutMs)
      .run(undefined, (signal) => test(timeoutMs, signal))
      .catch(outcomeOfError);
    if (outcome.type !== "allocated" && !isRefusal(outcome.failure)) {
      const { code, message } = outcome.failure;
      this.#testFailedAt = this.#now;
      this.#note(message === TIMED_OUT.message ? `a test allocation took more than ${slowMs} ms` : message);
      if (code === "DeadlineExceeded" && this.#state !== "Down") {
        this.#callFailedAt = this.#now;
        this.#needsTrial = true;
        this.#goDown();
      }
    }
    this.#isTesting = false;
  }

  #allocated(isSlow: boolean): void {
    this.#stillAllocates = isSlow || this.#advance() === "Down";
    this.#isInDoubt = false;
    if (isSlow) return;
    this.#allocatedAt = this.#now;
    const state = this.#advance();
    if (state === "Down") return;
    if (state === "Recovering" && ++this.#passedTrials < TRIALS) return;
    this.#state = "Healthy";
    this.#debt = Math.max(0, this.#debt - 1);
    if (this.#debt === 0) this.#failingSince = undefined;
  }

  #callFailed(started: number, waitMs: number, message: string): void {
    // The probes have already reported this outage.
    if (this.#probeFails || started <= this.#probeFailedAt) return;
    const state = this.#advance();
    const since = this.#now - this.#callFailedAt < RELATED_MS ? this.#failingSince : undefined;
    this.#debt = Math.min(MAX_DEBT, (since === undefined ? 0 : this.#debt) + FAILURE_WEIGHT);
    this.#failingSince = since ?? Math.max(started + waitMs, this.#allocatedAt);
    this.#callFailedAt = this.#now;
    this.#note(message);
    if (state === "Down" || state === "Recovering" || (since !== undefined && this.#now - since >= FAILING_MS)) {
      this.#needsTrial = true;
      this.#goDown();
    }
  }

  #goDown(): void {
    if (this.#state === "Down") return;
    const isRelapse = this.#now - this.#outageEndedAt < RELAPSE_MS;
    this.#holdMs = isRelapse ? Math.min(2 * this.#holdMs, MAX_HOLD_MS) : FIRST_HOLD_MS;
    this.#state = "Down";
    this.#options.onDown?.();
  }

  /** Makes the transitions that only take time, and returns the state. */
  #advance(): ClusterState {
    const holdEnds = Math.max(this.#probePassesSince, this.#callFailedAt, this.#testFailedAt) + this.#holdMs;
    if (this.#state === "Down" && !this.#probeFails && !this.#isTesting && this.#now >= holdEnds) {
      this.#state = this.#needsTrial ? "Recovering" : "Healthy";
      this.#outageEndedAt = holdEnds;
      this.#debt = 0;
      this.#passedTrials = 0;
      this.#failingSince = undefined;
    }
    if (this.#state === "Recovering" && this.#now >= this.#outageEndedAt + RELAPSE_MS) this.#state = "Healthy";
    return this.#state;
  }

  #note(message: string): void {
    this.#lastError = { message: message.slice(0, MAX_MESSAGE_LENGTH), at: this.#options.clock.now() };
  }

  get #runningTrials(): number[] {
    return this.#trials.filter((endsAt) => endsAt > this.#now);
  }

  get #now(): number {
    return this.#options.clock.monotonic();
  }
}

/** The allocator works, but has no server, no time or no use for the request. */
const isRefusal = (error: Failure): boolean =>
  error.status !== undefined ||
  ["ResourceExhausted", "Aborted"].includes(error.code) ||
  isOverload(error) ||
  refusesKeys(error);

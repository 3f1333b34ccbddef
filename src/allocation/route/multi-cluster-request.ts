/** Tries one request's clusters, one at a time, until one allocates. */
import { randomUUID } from "node:crypto";
import { type ErrorInfo, outcomeUnknown } from "#api/allocation/error-info.ts";
import type { GameServerAllocation, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import type { ClusterExplanation, Routing } from "#api/allocation/placement.ts";
import { errorInfoOf, unallocated } from "#api/allocation/response.ts";
import { quoted } from "#api/meta/quote.ts";
import { statusError } from "#api/meta/status.ts";
import type { GameServerAllocationPolicy } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { AllocationError, badPolicy, isOverload, toAllocationError } from "../allocation-error.ts";
import type { CallOptions } from "../allocator.ts";
import type { ClusterPin } from "../keys/cluster-pin.ts";
import { FORWARDED_KEY_PREFIX } from "../keys/key-record.ts";
import type { Attempt, Cluster, Send } from "./cluster.ts";
import type { ClusterMetrics } from "./cluster-metrics.ts";
import { decideCandidates, type Standing } from "./decide-clusters.ts";
import { decideWait, MAX_WAIT_ROUNDS, usableMs } from "./decide-time.ts";
import { failureReason } from "./failure-reason.ts";
import { TIMED_OUT, within } from "./time-limit.ts";

interface Context {
  readonly pin: ClusterPin | undefined;
  readonly metrics: ClusterMetrics | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Target {
  readonly policy: GameServerAllocationPolicy;
  readonly cluster: Cluster;
  /** What has happened there so far. */
  explanation: ClusterExplanation;
  info?: ErrorInfo;
}

type Alternatives = Pick<Attempt, "hasFallback" | "isOptional">;
type Outcome = GameServerAllocation | AllocationError;

const NOT_SELECTED = "the idempotency key was used in a cluster that no selected policy names";
const NOT_RECORDED = new AllocationError("DeadlineExceeded", "could not record the idempotency key: timed out");

export class MultiClusterRequest {
  readonly #context: Context;
  readonly #allocation: GameServerAllocation;
  readonly #options: CallOptions;
  /** Includes the clusters that are left out, because the key may be pinned to one. */
  readonly #all: readonly Target[];
  readonly #choices: readonly Target[];
  /** Monotonic times. */
  #ends: number;
  readonly #waitEnds: number;
  /** The same for every call, in case two of them reach the same cluster. */
  readonly #fallbackKey = FORWARDED_KEY_PREFIX + randomUUID();
  #outcome: Outcome | undefined;
  /** Some cluster may have allocated a server without returning it. */
  #isInDoubt = false;

  /** `targets` are in order of preference. */
  constructor(context: Context, allocation: GameServerAllocation, options: CallOptions, targets: readonly Target[]) {
    const now = context.clock.monotonic();
    this.#context = context;
    this.#allocation = allocation;
    this.#options = options;
    this.#all = targets;
    this.#choices = targets.filter(({ explanation }) => explanation.result === "NotTried");
    this.#ends = now + usableMs(options.timeoutMs ?? Infinity);
    this.#waitEnds = now + (options.dryRun ? 0 : (allocation.spec?.waitSeconds ?? 0) * 1000);
  }

  async run(): Promise<GameServerAllocation> {
    try {
      const { pin } = this.#context;
      await this.#tryAll();
      if (pin && !this.#hasLostPin) await this.#inTime(() => pin.flush());
    } catch (error) {
      this.#outcome = toAllocationError(error);
    }
    for (const { policy, explanation } of this.#all) this.#context.metrics?.count(policy, explanation.result);
    return this.#respond();
  }

  /** Round 0 does not wait, because a server that is free anywhere is better. Later rounds wait in the clusters that were empty. */
  async #tryAll(): Promise<void> {
    if (await this.#round(0, this.#choices)) return;
    for (let round = 1; round <= MAX_WAIT_ROUNDS && this.#waitMs > 0; round++) {
      const empty = this.#all.filter(hasResponded);
      // A cluster that was skipped may have recovered.
      const working = this.#all.filter(
        (each) => (hasResponded(each) || each.explanation.result === "Down") && each.cluster.standing() !== "down",
      );
      const targets = working.length > 0 ? working : empty;
      // A single cluster is given all the time.
      if (empty.length === 0 || (await this.#round(round, targets)) || targets.length === 1) return;
    }
  }

  /** Resolves with true if the request has its result. */
  async #round(round: number, targets: readonly Target[]): Promise<boolean> {
    const tried = new Set<Target>();
    for (;;) {
      const untried = targets.filter((each) => !tried.has(each));
      const candidates = round > 0 && targets.length === 1 ? untried : this.#candidates(untried);
      const turn = { waitMs: this.#waitMs, remainingMs: this.#remainingMs, round, clusters: targets.length };
      const waitSeconds = round === 0 ? 0 : decideWait({ ...turn, turnsLeft: candidates.length });
      // Even without a candidate, a repeated key must find its cluster.
      if (candidates.length === 0 && this.#outcome) return false;
      if (this.#outcome && (this.#remainingMs < 1 || (round > 0 && waitSeconds === 0))) return true;
      const chosen = await this.#choose(candidates[0], tried);
      if (!chosen) return false;
      const { target, send } = chosen;
      tried.add(target);
      const others = candidates.filter((each) => each !== target);
      if (await this.#try(target, send, waitSeconds, this.#alternatives(target, others, chosen.standing))) return true;
    }
  }

  /** Also notes the clusters that are skipped. */
  #candidates(untried: readonly Target[]): Target[] {
    const progress = {
      hasResponse: this.#all.some(hasResponded),
      canWait: this.#waitMs > 0,
      canRaiseLimit: this.#all.some(
        (each) => each.explanation.result === "TooFar" && each.cluster.standing() !== "down",
      ),
    };
    const candidates = decideCandidates(untried, ({ cluster }) => cluster.standing(), this.#choices.at(-1), progress);
    for (const target of untried) {
      if (target === candidates[0]) break;
      this.#explain(target, "Down", this.#explains ? target.cluster.status.lastError?.message : undefined);
    }
    return candidates;
  }

  #alternatives(target: Target, others: readonly Target[], standing: Standing): Alternatives {
    const hasNext = others.some(({ cluster }) => standing === "down" || cluster.standing() !== "down");
    // The request can go back to wait in an empty cluster, or report that there is no server.
    const hasResponse = this.#all.some((each) => each !== target && hasResponded(each));
    const hasFallback = hasNext || (hasResponse && this.#waitMs > 0);
    return { hasFallback, isOptional: hasFallback || (hasResponse && standing !== "available") };
  }

  /** The cluster that the key is pinned to, or else `preferred`. Undefined if there is none, or if it has been tried. */
  async #choose(
    preferred: Target | undefined,
    tried: ReadonlySet<Target>,
  ): Promise<{ target: Target; send: Send; standing: Standing } | undefined> {
    const { pin } = this.#context;
    const choose = (target: Target | undefined) =>
      target && { target, standing: target.cluster.standing(), send: target.cluster.choose() };
    const first = choose(preferred);
    if (!pin) return first;
    const named = (name: string | undefined): Target | undefined =>
      this.#all.find((each) => each.explanation.cluster === name && !tried.has(each));
    const name = await this.#inTime((signal) =>
      pin.acquire(preferred?.explanation.cluster, (cluster) => named(cluster) !== undefined, signal),
    );
    if (name === undefined && pin.cluster !== undefined) this.#outcome ??= badPolicy(NOT_SELECTED);
    const target = named(name);
    if (preferred && target !== preferred && preferred.explanation.result === "NotTried")
      this.#explain(preferred, "NotTried", "the idempotency key is pinned to another cluster");
    return target === preferred ? first : choose(target);
  }

  /** Resolves with true if the request must not move on. Releases the pin if the cluster certainly allocated nothing. */
  async #try(target: Target, send: Send, waitSeconds: number, alternatives: Alternatives): Promise<boolean> {
    const { pin, log } = this.#context;
    const { signal } = this.#options;
    const request = { ...this.#allocation, spec: { ...this.#allocation.spec, waitSeconds } };
    const attempt = { ...this.#options, ...alternatives, timeoutMs: this.#remainingMs, fallbackKey: this.#fallbackKey };
    const isOutOfTurn = this.#all.slice(this.#all.indexOf(target) + 1).some(hasResponded);
    const outcome = await send(request, attempt).catch(toAllocationError);
    const result = resultOf(outcome);
    const error = outcome instanceof AllocationError ? outcome : undefined;
    const mayHoldKey = pin !== undefined && (error?.outcomeUnknown || error?.code === "AlreadyExists");
    this.#isInDoubt ||= error?.outcomeUnknown === true && !this.#options.dryRun;
    if (result !== "Allocated") target.info = infoOf(outcome);
    this.#explain(target, result, result === "Failed" ? error?.message : undefined);
    // The caller gets the outcome of the last cluster in order, even if one that was down is tried after it.
    if (result !== "Failed" || mayHoldKey || !isOutOfTurn || waitSeconds > 0) this.#outcome = outcome;
    if (result === "Allocated" || mayHoldKey) return true;
    pin?.leave();
    if (result === "Failed" && !signal.aborted)
      log.warn({ error, cluster: target.explanation.cluster }, "allocation in cluster failed");
    return signal.aborted;
  }

  /** Runs a step on the pin. One that outlasts the deadline goes on in the background, so the request must not use the pin again. */
  async #inTime<T>(step: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    try {
      return await within(this.#context.clock, this.#remainingMs, this.#options.signal, step);
    } catch (error) {
      if (error !== TIMED_OUT) throw error;
      this.#ends = Number.NEGATIVE_INFINITY;
      this.#outcome ??= NOT_RECORDED;
      return undefined;
    }
  }

  #explain(target: Target, result: ClusterExplanation["result"], message?: string): void {
    const { message: earlier, ...rest } = target.explanation;
    const kept = message ?? (["NotTried", "Allocated"].includes(result) && rest.result === "NotTried" ? earlier : "");
    target.explanation = { ...rest, result, ...(kept && { message: kept }) };
  }

  #respond(): GameServerAllocation {
    const outcome = this.#outcome ?? unallocated(this.#allocation, "UnAllocated");
    const winner = this.#all.find(({ explanation }) => explanation.result === "Allocated");
    // A key that belongs to another request is not this request's to resolve.
    const isReused = outcome instanceof AllocationError && outcome.code === "AlreadyExists";
    const pinnedCluster = winner || isReused ? undefined : this.#context.pin?.cluster;
    const routing: Routing = {
      ...(this.#explains && { clusters: this.#all.map(({ explanation }) => explanation) }),
      ...(pinnedCluster !== undefined && { pinnedCluster }),
    };
    const info = winner
      ? undefined
      : failureReason(infoOf(outcome), this.#all, this.#allocation.spec?.multiClusterSetting ?? {}, this.#waitMs > 0);
    if (outcome instanceof AllocationError)
      throw this.#failure(outcome.with({ info, outcomeUnknown: this.#isInDoubt }), routing);
    const region = winner?.explanation.region;
    const errorInfo = info && (this.#isInDoubt ? outcomeUnknown() : info);
    const status = {
      ...(outcome.status as GameServerAllocationStatus),
      ...(region && { region }),
      ...(errorInfo && { errorInfo }),
      ...routing,
    };
    return { ...outcome, spec: this.#allocation.spec, status };
  }

  #failure(error: AllocationError, routing: Routing): AllocationError {
    const note =
      routing.pinnedCluster !== undefined
        ? `; the idempotency key may hold a server in cluster ${quoted(routing.pinnedCluster)}: repeat the request to get it, or use a new key to allocate elsewhere`
        : outageNote(this.#all.findLast(hasFailed), error);
    // Clients match the text for "no server".
    const message = error.message + (error.code === "ResourceExhausted" ? "" : note);
    // The aggregated API responds as if the caller's deadline had passed.
    const isLate = error.code === "DeadlineExceeded" && this.#remainingMs < 5;
    return error.with({ message, routing, ...(isLate && { status: statusError("Timeout", message).status }) });
  }

  get #hasLostPin(): boolean {
    return this.#ends === Number.NEGATIVE_INFINITY;
  }

  get #explains(): boolean {
    return Boolean(this.#allocation.spec?.explain || this.#options.dryRun);
  }

  get #remainingMs(): number {
    return this.#ends - this.#context.clock.monotonic();
  }

  get #waitMs(): number {
    return this.#waitEnds - this.#context.clock.monotonic();
  }
}

const hasResponded = ({ explanation }: Target): boolean => ["NoServer", "Overloaded"].includes(explanation.result);

const hasFailed = ({ explanation }: Target): boolean => explanation.result === "Failed";

/** A caller would otherwise blame the allocator that it called. */
function outageNote(target: Target | undefined, error: AllocationError): string {
  if (target?.cluster.status.state !== "Down") return "";
  const cause = target.cluster.status.lastError?.message;
  const note = `; cluster ${quoted(target.explanation.cluster)} is down`;
  return cause && !error.message.includes(cause) ? `${note}: ${cause}` : note;
}

const infoOf = (outcome: Outcome): ErrorInfo =>
  outcome instanceof AllocationError ? outcome.info : errorInfoOf(outcome.status);

function resultOf(outcome: Outcome): ClusterExplanation["result"] {
  if (outcome instanceof AllocationError)
    return outcome.code === "ResourceExhausted" ? "NoServer" : isOverload(outcome) ? "Overloaded" : "Failed";
  const state = outcome.status?.state;
  return state === "Allocated" ? state : state === "Contention" ? "Overloaded" : "NoServer";
}

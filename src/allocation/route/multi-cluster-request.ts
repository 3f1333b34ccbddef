import { randomUUID } from "node:crypto";
import { FORWARDED_KEY_PREFIX } from "#api/allocation/coordination.ts";
import type { ErrorInfo } from "#api/allocation/error-info.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { ClusterExplanation } from "#api/allocation/placement.ts";
import { endpointsOf, type GameServerAllocationPolicy } from "#api/multicluster/gameserverallocationpolicy.ts";
import { searchOf } from "#rules/allocation/named-match.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline, TIMED_OUT } from "#runtime/deadline.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Call } from "../call.ts";
import { badPolicy, failure, failureOf, Refusal } from "../failure.ts";
import type { ClusterPin } from "../keys/cluster-pin.ts";
import { ELSEWHERE } from "../keys/one-place.ts";
import { type Allocate, type Outcome, refused } from "../outcome.ts";
import type { ClusterMetrics } from "../report/cluster-metrics.ts";
import type { Cluster, Send, Visit } from "./cluster.ts";
import { decideCandidates, type Standing } from "./decide-clusters.ts";
import { decideWait, MAX_WAIT_ROUNDS, MIN_ROUND_MS, MIN_SHARE_MS, responseMs } from "./decide-time.ts";
import { findMatch, findMatchAfterOutage } from "./find-match.ts";
import { decideResponse, decideVisit } from "./request-outcome.ts";

interface Context {
  /** The steps that allocate in this cluster. */
  readonly local: Allocate;
  /** Absent without an idempotency key. */
  readonly key: { readonly pin: ClusterPin; readonly isUsedLocally: (pinId?: string) => Promise<boolean> } | undefined;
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

type Alternatives = Pick<Visit, "hasFallback" | "isOptional">;

const NOT_SELECTED = refused({
  ...badPolicy("the idempotency key was used in a cluster that no selected policy names").failure,
  isPinnedElsewhere: true,
});
const NOT_RECORDED = refused(failure("DeadlineExceeded", "could not record the idempotency key: timed out"));

/**
 * Tries one request's clusters, one at a time, until one allocates. It owns the request's use of its key's pin, and what
 * each cluster has said. A request with a key never leaves a cluster in which the key may hold a server.
 * One without a key does move on, but can then no longer be refused. request-outcome.ts has those rules.
 */
export class MultiClusterRequest {
  readonly #context: Context;
  readonly #allocation: GameServerAllocation;
  readonly #call: Call;
  /** Includes the clusters that are left out, because the key may be pinned to one. */
  readonly #all: readonly Target[];
  readonly #choices: readonly Target[];
  readonly #deadline: Deadline;
  /** A step on the pin outlasted the deadline. It goes on in the background, so the request must not use the pin again. */
  #hasLostPin = false;
  /** The registration in the pin after which the request last looked for a local use of the key. */
  #lookedAfter = 0;
  /** The same for every call, in case two of them reach the same cluster. */
  readonly #fallbackKey = FORWARDED_KEY_PREFIX + randomUUID();
  #outcome: Outcome | undefined;
  /** Some cluster may have allocated a server without returning it. */
  #isInDoubt = false;
  /** The clusters that may have the match which the request names. */
  #possibleHomes: readonly Target[] = [];
  /** The cluster that has said that it has that match. */
  #home: Target | undefined;

  /** `targets` are in order of preference. */
  constructor(context: Context, allocation: GameServerAllocation, call: Call, targets: readonly Target[]) {
    this.#context = context;
    this.#allocation = allocation;
    this.#call = call;
    this.#all = targets;
    // Without the setting, the request only follows its key.
    const isEnabled = allocation.spec?.multiClusterSetting?.enabled;
    this.#choices = targets.filter(({ explanation }) => isEnabled && explanation.result === "NotTried");
    this.#deadline = call.deadline.minus(responseMs(call.deadline.remainingMs));
  }

  /** Refuses with `ELSEWHERE` if the request must continue as a local one. */
  async run(): Promise<Outcome> {
    const pin = this.#context.key?.pin;
    try {
      await this.#tryAll();
      if (pin && !this.#hasLostPin) await this.#inTime(() => pin.flush());
    } catch (error) {
      // Only steps on the pin throw, and they take no server.
      this.#outcome = refused(failureOf(error));
    }
    for (const { policy, explanation } of this.#all) this.#context.metrics?.count(policy, explanation.result);
    return this.#respond();
  }

  /** Round 0 does not wait, because a server that is free anywhere is better. Later rounds wait in the clusters that were empty. */
  async #tryAll(): Promise<void> {
    if ((await this.#goToNamedMatch()) || (await this.#round(0, this.#choices)) || (await this.#retryNamedMatch()))
      return;
    let targets: readonly Target[] = [];
    for (let round = 1; round <= MAX_WAIT_ROUNDS && this.#waitMs > 0; round++) {
      const empty = this.#all.filter(hasResponded);
      // A cluster that was skipped may have recovered.
      const working = this.#all.filter(
        (each) => (hasResponded(each) || each.explanation.result === "Down") && each.cluster.standing() !== "down",
      );
      const safe = working.filter((each) => targets.length !== 1 || each === targets[0] || isHealthy(each));
      targets = safe.length > 0 ? safe : empty;
      if (empty.length === 0 || (await this.#waitIn(round, targets))) return;
    }
  }

  /** Waits in each target, and then asks the clusters that have recovered meanwhile. Resolves with true if the request has its result. */
  async #waitIn(round: number, targets: readonly Target[]): Promise<boolean> {
    const absent = this.#choices.filter((each) => !targets.includes(each) && mayServeLater(each));
    const shortest = Deadline.after(this.#context.clock, MIN_ROUND_MS);
    if (await this.#round(round, targets, absent.length > 0)) return true;
    // A single cluster has had all the time, or does not wait.
    if (absent.length === 0 || !shortest.hasPassed) return targets.length === 1;
    const recovered = absent.filter((each) =>
      this.#waitMs > 0 ? isHealthy(each) : each.cluster.standing() !== "down",
    );
    if (recovered.length === 0 || this.#remainingMs < MIN_SHARE_MS) return false;
    const outcome = this.#outcome;
    if (await this.#round(0, recovered)) return true;
    // A refusal there does not change the result of the wait.
    this.#outcome = outcome;
    return false;
  }

  /** Goes to the cluster that has the match which the request names, however far it is. Resolves with true if the request has its result. */
  async #goToNamedMatch(): Promise<boolean> {
    const { spec = {} } = this.#allocation;
    const selectors = spec.multiClusterSetting?.enabled && this.#all.length > 1 ? searchOf(spec) : [];
    if (selectors.length === 0) return false;
    const reachable = this.#all.filter(
      ({ policy, cluster }) => !cluster.isDark && !(this.#call.dryRun && endpointsOf(policy).length > 0),
    );
    const named = { ...this.#allocation, spec: { ...spec, selectors } };
    const home = await findMatch(named, reachable, { ...this.#call, deadline: this.#deadline }, this.#context.local);
    this.#home = home;
    this.#possibleHomes = home ? [home] : this.#all;
    if (!home || home === this.#choices[0]) return false;
    const { explanation } = home;
    const chosen = await this.#choose(home, new Set());
    if (chosen?.target === home) {
      if (await this.#mustStayLocal(home)) return true;
      // Without the fallbacks, so that a full match does not start a new one there.
      const send: Send = (_, visit) => chosen.send(named, visit);
      const isFinal = await this.#try(home, send, 0, { hasFallback: true, isOptional: true });
      // An earlier call may have left the key there, with a fallback.
      if (isFinal && home.info?.reason !== "KEY_REUSED") return true;
    }
    Object.assign(home, { explanation, info: undefined });
    if (!this.#hasLostPin) this.#outcome = undefined;
    return this.#hasLostPin;
  }

  /** One cluster's "no server" says nothing about a match in another that has just failed. Resolves with true if the request has its result. */
  async #retryNamedMatch(): Promise<boolean> {
    const failing = this.#choices.filter(
      (each) => hasFailed(each) && each.info?.reason === "UNAVAILABLE" && each.cluster.standing() !== "down",
    );
    if (failing.length === 0 || this.#hasLostPin || !this.#all.some(hasResponded)) return false;
    const { spec = {} } = this.#allocation;
    const selectors = searchOf(spec);
    const awaitsNewServer = this.#waitMs > 0 && spec.selectors?.some((each) => each.gameServerState !== "Allocated");
    if (selectors.length === 0 || awaitsNewServer) return false;
    const named = { ...this.#allocation, spec: { ...spec, selectors } };
    const home = await findMatchAfterOutage(named, failing, { ...this.#call, deadline: this.#deadline }, this.#context);
    return home !== undefined && this.#round(0, [home]);
  }

  /** Resolves with true if the request has its result. */
  async #round(round: number, targets: readonly Target[], awaitsRecovery = false): Promise<boolean> {
    const tried = new Set<Target>();
    for (;;) {
      const untried = targets.filter((each) => !tried.has(each));
      const candidates = round > 0 && targets.length === 1 ? untried : this.#candidates(untried);
      const turn = { waitMs: this.#waitMs, remainingMs: this.#remainingMs, round, clusters: targets.length };
      const waitSeconds = round === 0 ? 0 : decideWait({ ...turn, turnsLeft: candidates.length, awaitsRecovery });
      // Even without a candidate, a repeated key must find its cluster.
      if (candidates.length === 0 && this.#outcome) return false;
      if (this.#outcome && (this.#remainingMs < 1 || (round > 0 && waitSeconds === 0))) return true;
      const chosen = await this.#choose(candidates[0], tried);
      if (!chosen) return false;
      const { target, send } = chosen;
      if (await this.#mustStayLocal(target)) return true;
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
    const pin = this.#context.key?.pin;
    const choose = (target: Target | undefined) =>
      target && { target, standing: target.cluster.standing(), send: target.cluster.choose() };
    const first = choose(preferred);
    if (!pin) return first;
    const named = (name: string | undefined): Target | undefined =>
      this.#all.find((each) => each.explanation.cluster === name && !tried.has(each));
    const name = await this.#inTime((signal) =>
      pin.acquire(preferred?.explanation.cluster, (cluster) => named(cluster) !== undefined, signal),
    );
    if (name === undefined && pin.cluster !== undefined) this.#outcome ??= NOT_SELECTED;
    const target = named(name);
    if (preferred && target !== preferred && preferred.explanation.result === "NotTried")
      this.#explain(preferred, "NotTried", "the idempotency key is pinned to another cluster");
    return target === preferred ? first : choose(target);
  }

  /** True if a local request has used the key, or if there is no time to find out. */
  async #mustStayLocal({ policy }: Target): Promise<boolean> {
    const { key } = this.#context;
    if (!key || leadsHere(policy, this.#allocation) || this.#lookedAfter === key.pin.registrations) return false;
    this.#lookedAfter = key.pin.registrations;
    const found = await this.#deadline
      .run(this.#call.signal, () => key.isUsedLocally(key.pin.id))
      .then(
        (isUsed) => isUsed && refused(ELSEWHERE.failure),
        (error: unknown) => (error === TIMED_OUT ? NOT_RECORDED : refused(failureOf(error))),
      );
    if (!found) return false;
    this.#outcome = found;
    key.pin.leave();
    return true;
  }

  /** Resolves with true if the request must not move on. Releases the pin if the cluster certainly allocated nothing. */
  async #try(target: Target, send: Send, waitSeconds: number, alternatives: Alternatives): Promise<boolean> {
    const { key, local, clock, log } = this.#context;
    const { signal, dryRun } = this.#call;
    const isOutOfTurn = this.#all.slice(this.#all.indexOf(target) + 1).some(hasResponded);
    const outcome = await send(this.#allocation, {
      ...this.#call,
      ...alternatives,
      hasAlternative: this.#call.hasAlternative || alternatives.hasFallback,
      arrived: clock.monotonic(),
      deadline: this.#deadline,
      waitUntil: Deadline.after(clock, waitSeconds * 1000),
      fallbackKey: this.#fallbackKey,
      pinId: key?.pin.id,
      local,
    });
    if (outcome.type === "allocated") {
      this.#explain(target, "Allocated");
      this.#outcome = outcome;
      return true;
    }
    const { failure } = outcome;
    const facts = { hasKey: key !== undefined, dryRun, isOutOfTurn, hasWaited: waitSeconds > 0 };
    const visit = decideVisit(outcome, { ...facts, isAborted: signal.aborted, hasMatch: target === this.#home });
    const isFailure = visit.result === "Failed";
    target.info = failure.info;
    this.#explain(target, visit.result, isFailure ? failure.message : undefined);
    this.#isInDoubt ||= visit.isInDoubt;
    if (visit.replacesOutcome) this.#outcome = outcome;
    if (visit.releasesPin) key?.pin.leave();
    if (isFailure && !visit.stops)
      log.warn({ error: new Refusal(failure), cluster: target.explanation.cluster }, "allocation in cluster failed");
    return visit.stops;
  }

  /** Runs a step on the pin. */
  async #inTime<T>(step: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    try {
      return await this.#deadline.run(this.#call.signal, step);
    } catch (error) {
      if (error !== TIMED_OUT) throw error;
      this.#hasLostPin = true;
      this.#outcome ??= NOT_RECORDED;
      return undefined;
    }
  }

  #explain(target: Target, result: ClusterExplanation["result"], message?: string): void {
    const { message: earlier, ...rest } = target.explanation;
    const kept = message ?? (["NotTried", "Allocated"].includes(result) && rest.result === "NotTried" ? earlier : "");
    target.explanation = { ...rest, result, ...(kept && { message: kept }) };
  }

  #respond(): Outcome {
    return decideResponse(this.#outcome, {
      spec: this.#allocation.spec ?? {},
      tried: this.#all,
      explains: this.#explains,
      isInDoubt: this.#isInDoubt,
      pinnedCluster: this.#context.key?.pin.cluster,
      hasWaitLeft: this.#waitMs > 0,
      isLate: this.#remainingMs < 5,
      isClient: this.#call.caller.hint !== undefined,
      silentHome: () => this.#possibleHomes.find(isSilent)?.explanation.cluster,
      outage: () => {
        const last = this.#all.findLast(hasFailed);
        if (last?.cluster.status.state !== "Down") return undefined;
        return { cluster: last.explanation.cluster, cause: last.cluster.status.lastError?.message };
      },
    });
  }

  get #explains(): boolean {
    return Boolean(this.#allocation.spec?.explain || this.#call.dryRun);
  }

  get #remainingMs(): number {
    return this.#hasLostPin ? 0 : this.#deadline.remainingMs;
  }

  get #waitMs(): number {
    return this.#call.waitUntil.remainingMs;
  }
}

/** The policy names this cluster and the request's own namespace. */
export const leadsHere = (policy: GameServerAllocationPolicy, { metadata }: GameServerAllocation): boolean =>
  endpointsOf(policy).length === 0 && policy.spec?.connectionInfo?.namespace === metadata.namespace;

const hasResponded = ({ explanation }: Target): boolean => ["NoServer", "Overloaded"].includes(explanation.result);

const hasFailed = ({ explanation }: Target): boolean => explanation.result === "Failed";

/** Only such a cluster is worth leaving a queue for, because a key would be stuck in one that hangs again. */
const isHealthy = ({ cluster }: Target): boolean =>
  cluster.status.state === "Healthy" && cluster.standing() === "available";

const mayServeLater = (target: Target): boolean =>
  hasResponded(target) || target.explanation.result === "Down" || target.info?.reason === "UNAVAILABLE";

/** It has said nothing about its servers. */
const isSilent = ({ explanation: { result }, cluster }: Target): boolean =>
  result !== "NoServer" && (result === "Failed" || result === "Overloaded" || cluster.standing() === "down");

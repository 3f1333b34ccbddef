/** Checks where and how quickly multi-cluster requests were served, against the outages that the scenario really caused. */
import type { ClusterExplanation, LatencySetting } from "#api/allocation/placement.ts";
import type { Outcome } from "./callers.ts";
import type { Records, RequestRecord, ServerRecord } from "./records.ts";
import type { Process } from "./timeline.ts";

/** In order of priority. Each cluster has the name of its region. */
export const REGIONS = ["us", "asia", "home"] as const;
/** Every region has enough of these servers. */
export const COMMON = "common";
/** Only one region has these. */
export const RARE = { fleet: "rare", region: "asia" };
export const FAILOVER_MS = 3000;
/** More than a round trip and the writes of an allocation, and less than any timeout. */
const NORMAL_MS = 500;
const EQUAL_WITHIN_MS = 20;
export const MIN_TRIAL_INTERVAL_MS = 5000;
const MAX_TRIALS = 10;
/** A replica waits this long for a request that has chosen the region to call it. */
const TRIAL_START_MS = 100;

/** One call of a request. */
export interface Call {
  readonly request: RequestRecord;
  readonly setting: LatencySetting;
  /** No earlier call has left the key in a cluster. */
  readonly isFree: boolean;
  readonly replica: Process;
  readonly replicaAgeMs: number;
  readonly sentAt: number;
  readonly endedAt: number;
  readonly outcome: Outcome;
  /** What the response or the error said. */
  readonly region?: string | undefined;
  readonly server?: string | undefined;
  readonly pinnedCluster?: string | undefined;
  readonly clusters?: readonly ClusterExplanation[] | undefined;
}

export interface Outage {
  readonly kind: string;
  readonly region: string;
  readonly from: number;
  readonly until: number;
  /** Health checks pass, so only an allocation can show the outage or its end. */
  readonly isHidden: boolean;
}

const worstMs = ({ latencies = [] }: LatencySetting, region: string): number =>
  Math.max(...latencies.filter((each) => each.region === region).map(({ ms = 0 }) => ms));

/** In order of priority. All players of a request measure the same regions. */
function allowedRegions(setting: LatencySetting): readonly string[] {
  if (!setting.latencies?.length) return REGIONS;
  const limit = setting.maxLatencyMs ?? Number.POSITIVE_INFINITY;
  return REGIONS.filter((region) => worstMs(setting, region) >= 0 && worstMs(setting, region) <= limit);
}

function bestRegion(setting: LatencySetting): string | undefined {
  const allowed = allowedRegions(setting);
  const best = Math.min(...allowed.map((region) => worstMs(setting, region)));
  return allowed.find((region) => worstMs(setting, region) <= best + EQUAL_WITHIN_MS);
}

/** A new request for common servers that another region can serve. */
const canAvoid = ({ isFree, request, setting }: Call, region: string): boolean =>
  isFree && request.fleet === COMMON && allowedRegions(setting).some((each) => each !== region);

/** The call shows that its replica prefers the region to another one that has servers. */
export const choseFreely = (call: Call, region: string): boolean => call.region === region && canAvoid(call, region);

export class RegionOracle {
  /** Those that have ended. */
  readonly calls: Call[] = [];
  readonly #records: Records;
  readonly #regionOf: (server: ServerRecord) => string;

  constructor(records: Records, regionOf: (server: ServerRecord) => string) {
    this.#records = records;
    this.#regionOf = regionOf;
  }

  /** The calls that began and ended in this period. */
  between(from: number, until: number): Call[] {
    return this.calls.filter(({ sentAt, endedAt }) => sentAt >= from && endedAt < until);
  }

  /** While every cluster works and has been taken back. */
  checkCalm(calls: readonly Call[]): void {
    for (const call of calls.filter(({ isFree, request }) => isFree && [COMMON, RARE.fleet].includes(request.fleet))) {
      const { request, setting, region, outcome } = call;
      const best =
        request.fleet === COMMON ? bestRegion(setting) : allowedRegions(setting).find((each) => each === RARE.region);
      this.#records.count("calm requests");
      if (region !== best || outcome !== (best ? "Allocated" : "UnAllocated"))
        this.#violation("without an outage, a request gets the best region that has a server", call, `not ${best}`);
    }
  }

  /** A replica that has just started has three seconds too. */
  checkOutage(outage: Outage): void {
    const { kind, region, from, until, isHidden } = outage;
    const during = this.calls.filter(
      ({ sentAt, replica }) => sentAt >= from && sentAt < until && !replica.killed.aborted,
    );
    for (const call of during) this.#checkPin(call);
    const isAffected = (call: Call): boolean =>
      canAvoid(call, region) &&
      (call.outcome !== "Allocated" || call.region === region || call.endedAt - call.sentAt > NORMAL_MS);
    if (isHidden) {
      for (const own of Map.groupBy(during.filter(isAffected), ({ replica }) => replica).values())
        this.#checkTrials(outage, own);
      return;
    }
    const rule =
      kind === "intermittent"
        ? "after a relapse, a cluster is not taken back between its failures"
        : `within three seconds of an outage, requests succeed elsewhere at their normal latency: ${kind}`;
    for (const call of during) {
      if (call.sentAt < from + FAILOVER_MS || call.replicaAgeMs < FAILOVER_MS || !canAvoid(call, region)) continue;
      if (bestRegion(call.setting) === region) this.#records.count("failovers");
      if (isAffected(call)) this.#violation(rule, call, describeOutage(outage));
    }
  }

  /**
   * Once a replica has taken the region back, it keeps asking it, except while the region is Recovering and a trial runs.
   * Any other call may be that trial, even one that gets no server there.
   * The region may refuse until its hung writes have timed out.
   */
  checkReturn(calls: readonly Call[], region: string): void {
    for (const [replica, own] of Map.groupBy(calls, (call) => call.replica)) {
      const returnedAt = own.find((call) => choseFreely(call, region))?.endedAt ?? Number.POSITIVE_INFINITY;
      const passed = own.filter((call) => call.region === region && call.endedAt >= returnedAt);
      const recoveredAt = passed[MAX_TRIALS - 1]?.endedAt ?? Number.POSITIVE_INFINITY;
      const trials = this.calls.filter((call) => call.replica === replica && call.sentAt <= recoveredAt);
      const isDuringTrial = (call: Call): boolean =>
        trials.some(
          (trial) => trial !== call && trial.sentAt <= call.endedAt && call.sentAt <= trial.endedAt + TRIAL_START_MS,
        );
      for (const call of own)
        if (
          call.sentAt > returnedAt &&
          !isDuringTrial(call) &&
          canAvoid(call, region) &&
          bestRegion(call.setting) === region
        )
          if (call.region !== region && call.clusters?.[0]?.result !== "Overloaded")
            this.#violation("a cluster that has been taken back stays in use", call, region);
    }
  }

  /** These hold whatever has failed. */
  checkPlacement(): void {
    for (const [request, calls] of Map.groupBy(this.calls, ({ request }) => request)) {
      for (const { server, committedAt } of request.allocations) {
        const region = this.#regionOf(server);
        // A call that ended with an unknown outcome binds the key to its region, whatever later latencies say.
        const inForce = calls.filter(
          ({ sentAt, endedAt, outcome }) =>
            sentAt <= committedAt && (outcome !== "UnAllocated" || endedAt > committedAt),
        );
        if (!inForce.some(({ setting }) => allowedRegions(setting).includes(region)))
          this.#records.violation("a server is in a region that the latencies allow", request.id, server);
        const wrong = calls.find((call) => call.server === server.name && call.region !== region);
        if (wrong) this.#violation("a response names the region of its server", wrong, `not ${region}`);
      }
    }
  }

  /** One slow call may be chance, but two show the replica the outage. Three seconds later, only single trials may follow. */
  #checkTrials(outage: Outage, affected: readonly Call[]): void {
    const sorted = affected.toSorted((a, b) => a.sentAt - b.sentAt);
    for (const [index, call] of sorted.entries()) {
      if (call.sentAt < (sorted[1]?.sentAt ?? Number.POSITIVE_INFINITY) + FAILOVER_MS) continue;
      this.#records.count("trials in a hidden outage");
      if (call.sentAt < (sorted[index - 1]?.sentAt ?? 0) + MIN_TRIAL_INTERVAL_MS)
        this.#violation(
          `a cluster that only fails allocations gets at most one trial in five seconds: ${outage.kind}`,
          call,
          describeOutage(outage),
        );
    }
  }

  #checkPin(call: Call): void {
    const taken = call.request.allocations.find(({ committedAt }) => committedAt < call.endedAt);
    if (!call.request.keyed || call.outcome === "Allocated") return;
    if (call.pinnedCluster !== undefined) this.#records.count("stuck keys");
    if (taken && call.pinnedCluster !== this.#regionOf(taken.server))
      this.#violation("a failure names the cluster in which the key holds a server", call, taken.server.name);
  }

  #violation(rule: string, call: Call, detail: string): void {
    const { request, replica, sentAt, endedAt, outcome, region = "no region", setting } = call;
    const result = `${outcome} in ${region} after ${Math.round(endedAt - sentAt)} ms`;
    const sent = `${request.keyed ? "keyed " : ""}${request.id}, sent to ${replica.name} at ${Math.round(sentAt)} ms`;
    this.#records.violation(rule, `${sent}: ${result}; ${detail}; ${JSON.stringify(setting)}`);
  }
}

const describeOutage = ({ region, from, until }: Outage): string =>
  `${region} failed from ${Math.round(from)} to ${Math.round(until)} ms`;

/**
 * How the outcomes in single clusters become the outcome of a multi-cluster request. The functions are pure.
 * A request that may have taken a server is never reported as refused.
 */
import type { GameServerAllocationSpec, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import type { ClusterExplanation } from "#api/allocation/placement.ts";
import { quoted } from "#api/meta/quote.ts";
import { statusError } from "#api/meta/status.ts";
import { type Failure, isOverload, noServer } from "../failure.ts";
import { ELSEWHERE } from "../keys/one-place.ts";
import { allocated, type Failed, failed, type Outcome, refused } from "../outcome.ts";
import { failureReason, type Tried } from "./failure-reason.ts";

export interface VisitFacts {
  readonly hasKey: boolean;
  readonly dryRun: boolean;
  /** A cluster that comes later in the order of preference has already responded. */
  readonly isOutOfTurn: boolean;
  readonly hasWaited: boolean;
  readonly isAborted: boolean;
  /** The cluster has the match that the request names. */
  readonly hasMatch: boolean;
}

export interface VisitDecision {
  readonly result: ClusterExplanation["result"];
  /** The request must not move on to another cluster. */
  readonly stops: boolean;
  /** The key certainly holds no server there. */
  readonly releasesPin: boolean;
  /** The caller gets this outcome, unless a later one replaces it. */
  readonly replacesOutcome: boolean;
  /** The cluster may have allocated a server without returning it. */
  readonly isInDoubt: boolean;
}

/** What follows from a visit to a cluster that gave no server. */
export function decideVisit({ type, failure }: Failed, facts: VisitFacts): VisitDecision {
  const result = resultOf(failure);
  const mayHoldKey = facts.hasKey && (type === "unknown" || failure.code === "AlreadyExists");
  return {
    result,
    // Another cluster would say that there is no such match, or start it again.
    stops: mayHoldKey || facts.isAborted || (facts.hasMatch && result === "Overloaded"),
    releasesPin: !mayHoldKey,
    // The caller gets the outcome of the last cluster in order, even if one that was down is tried after it.
    replacesOutcome: result !== "Failed" || mayHoldKey || !facts.isOutOfTurn || facts.hasWaited,
    isInDoubt: type === "unknown" && !facts.dryRun,
  };
}

function resultOf(failure: Failure): ClusterExplanation["result"] {
  if (failure.code === "ResourceExhausted") return "NoServer";
  return isOverload(failure) || failure.state === "Contention" ? "Overloaded" : "Failed";
}

/** A request after its last visit. The two functions read the clusters' health, which only some failures need. */
export interface RequestFacts {
  readonly spec: GameServerAllocationSpec;
  readonly tried: readonly Tried[];
  readonly explains: boolean;
  /** True if any visit left a doubt. */
  readonly isInDoubt: boolean;
  /** The cluster to which the key is still pinned. */
  readonly pinnedCluster: string | undefined;
  readonly hasWaitLeft: boolean;
  readonly isLate: boolean;
  /** The caller is one of Stadion's clients. */
  readonly isClient: boolean;
  /** A cluster that may have the match which the request names, and has not responded. */
  silentHome(): string | undefined;
  /** The last cluster that failed, if it counts as down. */
  outage(): { readonly cluster: string; readonly cause: string | undefined } | undefined;
}

/** The caller's response. `outcome` is that of the visit which counts, if there was one. */
export function decideResponse(outcome: Outcome | undefined, facts: RequestFacts): Outcome {
  const { spec, tried } = facts;
  const clusters = facts.explains ? tried.map(({ explanation }) => explanation) : undefined;
  if (outcome?.type === "allocated") {
    const { response } = outcome;
    const region = tried.find(({ explanation }) => explanation.result === "Allocated")?.explanation.region;
    const status = { ...(response.status as GameServerAllocationStatus), ...(region && { region }) };
    return allocated({ ...response, status: clusters ? { ...status, clusters } : status });
  }
  const last = outcome?.failure ?? noServer("UnAllocated");
  if (last === ELSEWHERE.failure) return refused(ELSEWHERE.failure);
  // A key that belongs to another request is not this request's to resolve.
  const pinnedCluster = last.code === "AlreadyExists" ? undefined : facts.pinnedCluster;
  const isFree = !facts.isInDoubt && pinnedCluster === undefined;
  const info = failureReason(last.info, tried, spec.multiClusterSetting ?? {}, facts.hasWaitLeft);
  const unavailable = isFree && info.reason === "NO_SERVER" ? unavailableHome(facts) : undefined;
  const text = wording(last, pinnedCluster, facts);
  return failed({ ...last, ...text, info, clusters, pinnedCluster, ...unavailable }, !isFree);
}

/** Changes the reason of a "no server" for a returning player, if a cluster that may have the match has not responded. */
function unavailableHome({ spec, isClient, silentHome }: RequestFacts): Partial<Failure> | undefined {
  if (spec.selectors?.some(({ gameServerState }) => gameServerState !== "Allocated")) return undefined;
  const cluster = silentHome();
  if (cluster === undefined) return undefined;
  const message = `the match may be in cluster ${quoted(cluster)}, which is unavailable`;
  // With any other status, a client that does not know the reason would use up its retries.
  return { ...(isClient && noServer("UnAllocated")), info: { reason: "UNAVAILABLE", metadata: { cluster, message } } };
}

function wording(last: Failure, pinned: string | undefined, facts: RequestFacts): Pick<Failure, "message" | "status"> {
  // Clients match these texts.
  if (last.state || last.code === "ResourceExhausted") return last;
  const note =
    pinned !== undefined
      ? `; the idempotency key may hold a server in cluster ${quoted(pinned)}: repeat the request to get it, or use a new key to allocate elsewhere`
      : outageNote(facts.outage(), last);
  const message = last.message + note;
  // The aggregated API responds as if the caller's deadline had passed.
  const isTimeout = last.code === "DeadlineExceeded" && facts.isLate;
  return { message, status: isTimeout ? statusError("Timeout", message).status : last.status };
}

/** A caller would otherwise blame the allocator that it called. */
function outageNote(outage: ReturnType<RequestFacts["outage"]>, error: Failure): string {
  if (!outage) return "";
  const note = `; cluster ${quoted(outage.cluster)} is down`;
  return outage.cause && !error.message.includes(outage.cause) ? `${note}: ${outage.cause}` : note;
}

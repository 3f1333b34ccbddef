/** The first line of `stadion status`. It gives the present state first, and then the counts. */
import { counted, listed } from "#api/meta/wording.ts";
import type { AllocationStatus, Cause, RequestTotals } from "#rules/allocation/allocation-status.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import type { FailedMatches, MatchCounts } from "./decide-match-cause.ts";
import { NOTABLE_SHARE } from "./decide-notable.ts";

/** Refusals have stopped once there was none for this long. */
export const QUIET_MS = 30_000;
const WINDOW = `in the last ${RECENT_MS / 60_000} minutes`;

export interface Evidence extends RequestTotals {
  readonly causes: readonly Cause[];
  readonly matches: readonly FailedMatches[];
  /** A notable share of calls was refused just now, or by a fleet that has had no server since. */
  readonly isRefusing: boolean;
  /** A notable share of calls went on to other clusters just now. */
  readonly isPassingOn: boolean;
  /** Milliseconds since the last call with each result. Infinite if there was none. */
  readonly since: Readonly<Record<"served" | "refused", number>>;
  /** False if the reports cannot be read. */
  readonly isKnown: boolean;
}

type Headline = Pick<AllocationStatus, "state" | "summary">;

/** Of refused calls and failed matches, the more numerous comes first. */
export function decideHeadline(evidence: Evidence): Headline {
  const failing = evidence.matches.filter(({ notable }) => notable?.ongoing);
  const calls = aboutCalls(evidence);
  if (failing.length === 0) {
    const earlier = evidence.matches.reduce((total, { notable }) => total + (notable?.failed ?? 0), 0);
    const what = areAttempts(evidence.matches)
      ? `${counted(earlier, "attempt")} at a match`
      : counted(earlier, "match", "matches");
    const note = earlier > 0 ? ` ${what} failed earlier.` : "";
    return { ...calls, summary: calls.summary + note };
  }
  const { failed, total } = sum(failing.flatMap(({ notable }) => notable ?? []));
  const fleets = failing.flatMap(({ namespace, fleet }) => (fleet ? `${namespace}/${fleet}` : []));
  const where = fleets.length === failing.length ? ` in ${fleetNames(fleets)}` : "";
  const predicate = failing.length === 1 ? failing[0]?.notable?.predicate : `failed ${WINDOW}`;
  const summary = `${2 * failed >= sum(failing).total ? "Matches" : "Some matches"} are failing${where}: ${failed} of ${areAttempts(failing) ? counted(total, "attempt") : total} ${predicate}.`;
  if (calls.state !== "Refusing") return { state: "Failing", summary };
  return evidence.refused > failed
    ? { state: "Refusing", summary: `${calls.summary} ${summary}` }
    : { state: "Failing", summary: `${summary} ${calls.summary}` };
}

const areAttempts = (all: readonly FailedMatches[]): boolean => all.some(({ notable }) => notable?.areAttempts);

const sum = (all: readonly MatchCounts[]): MatchCounts =>
  all.reduce((a, b) => ({ failed: a.failed + b.failed, total: a.total + b.total }));

const fleetNames = (keys: readonly string[]): string =>
  `${keys.length === 1 ? "fleet" : "fleets"} ${listed(keys.map((key) => key.replace(/^default\//, "")))}`;

function aboutCalls(evidence: Evidence): Headline {
  const { served, refused, waiting, passedOn, causes, since, isRefusing, isPassingOn, isKnown } = evidence;
  const ongoing = causes.filter((cause) => cause.ongoing);
  const share = `${refused} of ${counted(served + refused, "call")} ${refused === 1 ? "was" : "were"} refused ${WINDOW}`;
  const seconds = (ms: number): string => `${Math.max(0, Math.round(ms / 1000))} s`;
  if (isRefusing) {
    const who = refused + waiting >= served || since.served > since.refused + QUIET_MS ? "Players" : "Some players";
    const waits = waiting > 0 ? `, and ${waiting} ${waiting === 1 ? "is" : "are"} waiting` : "";
    return { state: "Refusing", summary: `${who} are not getting matches: ${share}${waits}.` };
  }
  if (waiting > 0 && ongoing.some(({ requests }) => requests > 0))
    return {
      state: "Waiting",
      summary: `Players are waiting for matches: ${counted(waiting, "call")} found no server yet.`,
    };
  if (isPassingOn)
    return {
      state: "AtRisk",
      summary: `Players are being sent to other clusters: ${passedOn} of ${counted(served + refused + passedOn, "call")} went on from here without a server ${WINDOW}. Only those clusters know whether they got one.`,
    };
  const atRisk = [...new Set(ongoing.flatMap(({ fleets, matches }) => (matches ? [] : fleets)))];
  if (atRisk.length > 0)
    return { state: "AtRisk", summary: `Players would get no new match in ${fleetNames(atRisk)}.` };
  if (!isKnown)
    return {
      state: "Unknown",
      summary: "Calls are not shown, because allocationdemands.stadion.dev cannot be listed.",
    };
  const areRare = since.refused < QUIET_MS || refused < NOTABLE_SHARE * (served + refused);
  if (served > 0 && (since.served < since.refused || areRare)) {
    const refusals =
      refused > 0
        ? `. ${refused} ${refused === 1 ? "was" : "were"} refused, the last ${seconds(since.refused)} ago`
        : ", and none refused";
    return {
      state: "Serving",
      summary: `Players are getting matches: ${counted(served, "call")} served ${WINDOW}${refusals}.`,
    };
  }
  if (refused > 0)
    return {
      state: "Idle",
      summary: `No call was served or refused for ${seconds(since.refused)}. Before that, ${share}.`,
    };
  return ongoing.some(({ reason }) => reason === "UnknownCallers")
    ? {
        state: "AtRisk",
        summary: `No call was served ${WINDOW}, and callers with unknown credentials are being rejected.`,
      }
    : { state: "Idle", summary: `No call was served or refused ${WINDOW}.` };
}

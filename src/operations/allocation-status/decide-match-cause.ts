/** How many of each fleet's recent matches failed, and whether that is enough to be the headline. */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { END_REASONS, type EndReason, isFailedMatch } from "#api/endings/end-reason.ts";
import type { Ending, GameServerRecord } from "#api/endings/record.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { type Finding, type FleetFacts, inNamespace } from "./decide-fleet-cause.ts";

export interface FailedMatches {
  readonly namespace: string;
  /** Empty for servers without a fleet. */
  readonly fleet: string;
  readonly failed: number;
  /** Includes the failed and the running ones. */
  readonly total: number;
  /** Absent if the failures are too few to matter. */
  readonly notable?: {
    readonly finding: Finding;
    /** Such as "crashed in the last 5 minutes, all on revision 2". */
    readonly predicate: string;
    readonly ongoing: boolean;
  };
}

/** What else is known of a fleet. */
export interface Activity {
  readonly facts: FleetFacts | undefined;
  readonly served: number;
  /** Milliseconds since the epoch, or 0. */
  readonly lastServedAt: number;
}

const NOTABLE_SHARE = 0.05;
/** Fewer may be chance, unless they are half of the matches. */
const MIN_FAILED = 3;
/** Failures have stopped once there was none for this long, although new matches began. */
const QUIET_MS = 120_000;

const VERBS: Partial<Record<EndReason, string>> = {
  Crashed: "crashed",
  OutOfMemory: "ran out of memory",
  HealthTimeout: "hung",
  ClaimTimeout: "went unconfirmed",
};

const endOf = ({ endedAt }: Ending): number => Date.parse(endedAt);

/** `activityOf` takes `namespace/name`. */
export function decideFailedMatches(
  records: readonly GameServerRecord[],
  activityOf: (fleet: string) => Activity,
  now: number,
): FailedMatches[] {
  const recent = records
    .filter(({ spec }) => isFailedMatch(spec) && endOf(spec) > now - RECENT_MS)
    .toSorted((a, b) => endOf(b.spec) - endOf(a.spec));
  const byFleet = Map.groupBy(recent, ({ metadata, spec }) => `${metadata.namespace}/${spec.fleetName ?? ""}`);
  return [...byFleet].map(([key, group]) => {
    const [namespace = "", fleet = ""] = key.split("/");
    const endings = group.map(({ spec }) => spec) as [Ending, ...Ending[]];
    const { facts, served, lastServedAt } = activityOf(key);
    // Only some failures have a record, but each has the controller's counts. Those of earlier versions have none.
    const counts = endings[0].recentMatches;
    const failed = Math.max(endings.length, counts?.failed ?? 0);
    const total = Math.max(counts?.total ?? served, failed + (facts?.inUse ?? 0));
    const matches = { namespace, fleet, failed, total };
    // The counts stop at the last failure, so the calls since then count too.
    const isNotable = failed < MIN_FAILED ? 2 * failed >= Math.max(total, served) : failed >= total * NOTABLE_SHARE;
    if (!isNotable) return matches;
    const lastAt = endOf(endings[0]);
    const hasStopped = now - lastAt >= QUIET_MS && lastServedAt > lastAt;
    const ongoing = !hasStopped && !endings.every((ending) => isReplaced(ending, facts));
    return { ...matches, notable: { ...describe(matches, endings, facts), ongoing } };
  });
}

/** True if its build has no server left, and will get no new one. */
function isReplaced({ gameServerSetName: set }: Ending, facts: FleetFacts | undefined): boolean {
  const { gameServerSet: current = set, abort } = facts?.fleet.status?.rollout ?? {};
  const hasServers = facts?.servers.some(({ metadata }) => metadata.labels?.[GAMESERVERSET_LABEL] === set);
  return set !== undefined && !hasServers && (!facts || set !== current || abort !== undefined);
}

/** `endings` has the newest first. */
function describe(
  { namespace, fleet, failed, total }: FailedMatches,
  endings: readonly Ending[],
  facts: FleetFacts | undefined,
): { readonly finding: Finding; readonly predicate: string } {
  const byReason = [...Map.groupBy(endings, ({ reason }) => reason).values()];
  const main = byReason.reduce((most, each) => (each.length > most.length ? each : most));
  const { reason, revision, gameServerName } = main[0] as Ending;
  const { outcome, summary } = END_REASONS[reason];
  const verb = (byReason.length === 1 && VERBS[reason]) || "failed";
  const isOneBuild = outcome === "Failed" && revision && endings.every((each) => each.revision === revision);
  const where = isOneBuild ? `,${failed > 1 ? " all" : ""} on revision ${revision}` : "";
  const line = failureLine(main.find(({ output }) => output)?.output ?? "");
  const why = `why ${fleet || gameServerName}${inNamespace(namespace)}`;
  const owner = fleet ? `fleet ${fleet}` : `namespace ${namespace}`;
  const subject = `${namespace}/${fleet}`;
  const message = `In ${owner}, ${failed} of ${total} ${total === 1 ? "match" : "matches"} ${verb}. ${summary}${line ? `: ${line.replace(/\.$/, "")}` : ""}.`;
  const predicate = `${verb} in the last ${RECENT_MS / 60_000} minutes${where}`;
  const found = (reason: Finding["reason"], advice: string, command = why) => ({
    finding: { reason, subject, message, advice, command },
    predicate,
  });
  if (reason === "ClaimTimeout")
    return found(
      "MatchesUnconfirmed",
      "Check that players can reach the servers, and that the matchmaker or the game confirms each match. To see them",
    );
  if (outcome === "Disrupted") return found("MatchesDisrupted", "The game is not at fault. To see what ended them");
  const { revision: current, stableRevision = current, earlierRevisions, abort } = facts?.fleet.status?.rollout ?? {};
  const hasWorked = stableRevision !== current || earlierRevisions?.some((each) => each.outcome === "Stable");
  return isOneBuild && revision === current && hasWorked && !abort
    ? found(
        "MatchesFail",
        `If the release of revision ${revision} caused this, go back to the last one that worked`,
        `rollout undo ${fleet}${inNamespace(namespace)}`,
      )
    : found("MatchesFail", "To see how they ended");
}

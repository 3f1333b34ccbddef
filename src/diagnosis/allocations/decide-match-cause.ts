/** How many of each fleet's recent matches failed, and whether that is enough to be the headline. */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { failureLine } from "#api/core/pod-failure.ts";
import { END_REASONS, type EndReason, isFailedMatch } from "#api/endings/end-reason.ts";
import type { Ending, GameServerRecord } from "#api/endings/record.ts";
import { memberOf } from "#api/meta/json.ts";
import { counted, namespaceFlag } from "#api/meta/wording.ts";
import { BUCKET_MS, RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { canUndo, isInCanary } from "#rules/fleet/rollout.ts";
import { nodeToBlame } from "./decide-bad-nodes.ts";
import { type Action, badNodeFinding, type Finding, type FleetFacts, undoAction } from "./decide-fleet-cause.ts";

export interface MatchCounts {
  readonly failed: number;
  /** Includes the failed and the running ones. */
  readonly total: number;
}

export interface FailedMatches extends MatchCounts {
  readonly namespace: string;
  /** Empty for servers without a fleet. */
  readonly fleet: string;
  /** Absent if the failures are too few to matter. Its counts are those of one revision, if only that fails. */
  readonly notable?: MatchCounts & {
    readonly finding: Finding;
    /** Such as "crashed in the last 5 minutes, all on revision 2". */
    readonly predicate: string;
    /** The counts include loads. A call can try several servers, so they are not counts of the players' matches. */
    readonly areAttempts: boolean;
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

/** How far back a record's counts may reach. They are kept in buckets, and a failure is counted once its game has exited. */
const COUNTED_MS = RECENT_MS + 3 * BUCKET_MS;

const VERBS: Partial<Record<EndReason, string>> = {
  Crashed: "crashed",
  OutOfMemory: "ran out of memory",
  HealthTimeout: "hung",
  LoadTimeout: "did not load",
  MaxLoadSeconds: "did not load",
  ClaimTimeout: "went unconfirmed",
};

const LOAD_ADVICE = `Check that the game calls SetAnnotation("loaded", "true") in every match, or raise loadSeconds`;

/** A game that its allocation starts has loaded once it is Ready, and sets no annotation. Without `fleet`, it may be of either kind. */
export function loadAdviceFor(fleet: Fleet | undefined): string {
  const launched = "Check that the game can load what the request asks for, or raise loadSeconds";
  if (!fleet) return `${launched}. A game without launch must also call SetAnnotation("loaded", "true")`;
  const { when, readyOnPort } = fleet.spec.template.spec.launch ?? {};
  return when === "Allocated" || readyOnPort ? launched : LOAD_ADVICE;
}

const LOAD_FAILURES: readonly EndReason[] = ["LoadTimeout", "MaxLoadSeconds", "LaunchFailed"];

/** Only a game that had not loaded has `parameters`. */
const hasFailedLoad = (endings: readonly Ending[]): boolean =>
  endings.some(({ reason, parameters }) => LOAD_FAILURES.includes(reason) || parameters !== undefined);

/** Some of a fleet's matches. */
interface Sample extends MatchCounts {
  /** Those that have a record, the newest first. */
  readonly endings: readonly [Ending, ...Ending[]];
  readonly isNotable: boolean;
  readonly ongoing: boolean;
}

const endOf = ({ endedAt }: Ending): number => Date.parse(endedAt);

/** Orders the failures of one second. */
const countedIn = ({ recentMatches }: Ending): number => recentMatches?.failed ?? 0;

/** A newer controller may know more reasons. */
const groupOf = ({ reason }: Ending) => memberOf(END_REASONS, reason)?.group;

/** A failed launch with a caller's values is the build's fault only if the fleet's controller has found so. */
const suspectsCaller = (fleet: Fleet | undefined, { parameters }: Ending): boolean =>
  parameters !== undefined && !fleet?.status?.rollout?.matches?.failing;

export const parameterAdvice = (names: readonly string[]): string =>
  `The game did not load. Check that it accepts the caller's values of ${names.join(", ")}`;

export const undoMayHelp = (fleet: Fleet, ending: Ending): boolean =>
  groupOf(ending) === "Failed" &&
  !suspectsCaller(fleet, ending) &&
  canUndo(fleet, ending.gameServerSetName, ending.inMatch);

const areMany = ({ failed, total }: MatchCounts): boolean => failed >= MIN_FAILED && failed >= total * NOTABLE_SHARE;

/** `activityOf` takes `namespace/name`. */
export function decideFailedMatches(
  records: readonly GameServerRecord[],
  activityOf: (fleet: string) => Activity,
  now: number,
): FailedMatches[] {
  const failures = records
    .filter(({ spec }) => isFailedMatch(spec))
    .toSorted(({ spec: a }, { spec: b }) => endOf(b) - endOf(a) || countedIn(b) - countedIn(a));
  const byFleet = Map.groupBy(failures, ({ metadata, spec }) => `${metadata.namespace}/${spec.fleetName ?? ""}`);
  return [...byFleet].flatMap(([key, group]) => {
    const [namespace = "", fleet = ""] = key.split("/");
    const { recent, older = [] } = Object.groupBy(
      group.map(({ spec }) => spec),
      (ending) => (endOf(ending) > now - RECENT_MS ? "recent" : "older"),
    );
    if (!recent) return [];
    const activity = activityOf(key);
    const whole = fleetSample(recent as [Ending, ...Ending[]], older, activity, now);
    const [worst] = [...Map.groupBy(whole.endings, ({ gameServerSetName }) => gameServerSetName).values()]
      .flatMap((endings) => setSample(endings as [Ending, ...Ending[]], older, activity, now) ?? [])
      .filter(({ isNotable }) => isNotable)
      .sort((a, b) => Number(b.ongoing) - Number(a.ongoing) || b.failed - a.failed);
    // The other revisions must neither hide a failing one, nor keep it in the headline after it has gone.
    const isAlone = worst && !areMany({ failed: whole.failed - worst.failed, total: whole.total - worst.total });
    const sample = worst && (isAlone || !whole.isNotable) ? worst : whole;
    const matches = { namespace, fleet, failed: whole.failed, total: whole.total };
    if (!sample.isNotable) return matches;
    const { failed, total, ongoing } = sample;
    const counts = { failed, total, areAttempts: hasFailedLoad(sample.endings) };
    const node = activity.facts && nodeToBlame(activity.facts.nodeVerdict, sample.endings);
    if (node) {
      const [finding, predicate] = [badNodeFinding(node), `failed in the last ${RECENT_MS / 60_000} minutes`];
      return { ...matches, notable: { ...counts, ongoing: ongoing && node.ongoing, finding, predicate } };
    }
    return { ...matches, notable: { ...counts, ongoing, ...describe(matches, sample, activity.facts) } };
  });
}

/**
 * Only some failures have a record, but the last one has the controller's counts. Those cover the five minutes before that
 * failure, so they may include some of the `older` failures. They lack those that an earlier leader saw.
 */
function recentCounts(counts: MatchCounts, endings: Sample["endings"], older: readonly Ending[]): MatchCounts {
  const included = older.filter((each) => endOf(each) > endOf(endings[0]) - COUNTED_MS).length;
  const failed = Math.max(endings.length, counts.failed - included);
  return { failed, total: counts.total - counts.failed + failed };
}

function fleetSample(endings: Sample["endings"], older: readonly Ending[], activity: Activity, now: number): Sample {
  const { facts, served } = activity;
  // The records of earlier versions have no counts.
  const stored = endings[0].recentMatches;
  const counts = stored && recentCounts(stored, endings, older);
  const failed = counts?.failed ?? endings.length;
  const total = Math.max(counts?.total ?? served, failed + (facts?.inUse ?? 0));
  // Failures are notable if there are many, or if at least half of the matches failed. `total` was recorded at the last
  // failure and misses later matches, so the second test uses the number of served calls if that is larger.
  const isNotable = areMany({ failed, total }) || 2 * failed >= Math.max(total, served);
  const ongoing = !hasStopped(endings[0], activity, now) && !endings.every((ending) => isReplaced(ending, facts));
  return { endings, failed, total, isNotable, ongoing };
}

/** Undefined if the set has no counts, or if its build is not to blame. */
function setSample(
  endings: Sample["endings"],
  older: readonly Ending[],
  activity: Activity,
  now: number,
): Sample | undefined {
  const [last] = endings;
  const stored = last.recentMatches?.set;
  if (!stored || groupOf(commonest(endings)[0]) === "Disrupted") return undefined;
  const olderOfSet = older.filter(({ gameServerSetName }) => gameServerSetName === last.gameServerSetName);
  const counts = recentCounts(stored, endings, olderOfSet);
  const rollout = activity.facts?.fleet.status?.rollout ?? {};
  // A canary may get too few matches to judge it by the last minutes alone.
  const isFailingCanary =
    isInCanary(rollout) &&
    !!rollout.matches?.failing &&
    last.gameServerSetName === rollout.gameServerSet &&
    2 * counts.failed >= counts.total;
  const ongoing = (isFailingCanary || !hasStopped(last, activity, now)) && !isReplaced(last, activity.facts);
  return { endings, ...counts, isNotable: isFailingCanary || areMany(counts), ongoing };
}

const hasStopped = (last: Ending, { lastServedAt }: Activity, now: number): boolean =>
  now - endOf(last) >= QUIET_MS && lastServedAt > endOf(last);

/** True if its build has no server left, and will get no new one. */
function isReplaced({ gameServerSetName: set }: Ending, facts: FleetFacts | undefined): boolean {
  const { gameServerSet: current = set, abort } = facts?.fleet.status?.rollout ?? {};
  const hasServers = facts?.servers.some(({ metadata }) => metadata.labels?.[GAMESERVERSET_LABEL] === set);
  return set !== undefined && !hasServers && (!facts || set !== current || abort !== undefined);
}

/** Those with the most frequent reason. */
const commonest = (endings: Sample["endings"]): Sample["endings"] =>
  Map.groupBy(endings, ({ reason }) => reason)
    .values()
    .reduce((most, each) => (each.length > most.length ? each : most)) as [Ending, ...Ending[]];

function describe(
  all: FailedMatches,
  { endings, failed, total }: Sample,
  facts: FleetFacts | undefined,
): { readonly finding: Finding; readonly predicate: string } {
  const { namespace, fleet } = all;
  const main = commonest(endings);
  const [{ reason, revision, gameServerName }] = main;
  const { group, summary } = END_REASONS[reason];
  // A failure without a record may have had any reason.
  const isOneReason = main.length === failed;
  const verb = (isOneReason && VERBS[reason]) || "failed";
  const build = revision ? `revision ${revision}` : "one revision";
  const part = total < all.total ? `on ${build} ` : "";
  const isOneBuild = group === "Failed" && revision && endings.every((each) => each.revision === revision);
  const where = isOneBuild && !part ? `,${failed > 1 ? " all" : ""} on ${build}` : "";
  const line = failureLine(main.find(({ output }) => output)?.output ?? "");
  const why = `why ${fleet || gameServerName}${namespaceFlag(namespace)}`;
  const owner = fleet ? `fleet ${fleet}` : `namespace ${namespace}`;
  const subject = `${namespace}/${fleet}`;
  const share = hasFailedLoad(endings)
    ? `${failed} of ${counted(total, "attempt")} at a match ${part}${verb}, counting each server that a call tried`
    : `${failed} of ${total} ${total === 1 ? "match" : "matches"} ${part}${verb}`;
  const message = `In ${owner}, ${share}. ${isOneReason ? "" : "For example: "}${summary}${line ? `: ${line.replace(/\.$/, "")}` : ""}.`;
  const predicate = `${part}${verb} in the last ${RECENT_MS / 60_000} minutes${where}`;
  const found = (reason: Finding["reason"], advice: string, action: Action = { command: why }) => ({
    finding: { reason, subject, message, advice, ...action },
    predicate,
  });
  if (reason === "ClaimTimeout")
    return found(
      "MatchesUnconfirmed",
      "Check that players can reach the servers, and that the matchmaker or the game confirms each match. To see them",
    );
  if (group === "Disrupted") return found("MatchesDisrupted", "The game is not at fault. To see what ended them");
  const [cause, check] =
    reason === "LoadTimeout" ? [reason, `${loadAdviceFor(facts?.fleet)}. `] : ["MatchesFail" as const, ""];
  const suspects = main.filter((each) => suspectsCaller(facts?.fleet, each));
  if (2 * suspects.length > main.length) {
    const names = new Set(suspects.flatMap(({ parameters = [] }) => parameters));
    return found(cause, `${parameterAdvice([...names])}. To see its output`);
  }
  return facts &&
    !facts.isUndoRefused &&
    2 * main.filter((each) => undoMayHelp(facts.fleet, each)).length >= main.length
    ? found(
        cause,
        `${check}If the release of revision ${facts.fleet.status?.rollout?.revision} caused this, undo it`,
        undoAction(`${fleet}${namespaceFlag(namespace)}`),
      )
    : found(cause, `${check}To see how they ended`);
}

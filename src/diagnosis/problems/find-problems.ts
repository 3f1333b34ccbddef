/** Finds what needs attention. It uses Stadion's conditions where they exist, and otherwise the fields that Agones also sets. */

import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { Pod } from "#api/core/pod.ts";
import { WRONG_FAMILY_ANNOTATION, wrongFamilyWarning } from "#api/core/supervision.ts";
import type { Ending } from "#api/endings/record.ts";
import { type Condition, conditionOf } from "#api/meta/conditions.ts";
import { controllerOf, type KubeObject, objectKey } from "#api/meta/object.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { CauseReason } from "#rules/allocation/allocation-status.ts";
import { RECENT_MS } from "#rules/allocation/recent-requests.ts";
import { outcomeOf } from "#rules/endings/match-outcome.ts";
import { fleetKey, fleetOf } from "#rules/fleet/children.ts";
import { diagnoseFleet, diagnoseServer } from "#rules/fleet/diagnose.ts";
import { describeServing, servingRevision } from "#rules/fleet/serving.ts";
import { describeRetry } from "#rules/fleet/start-messages.ts";
import { ABANDONED_LABEL } from "#rules/match/keys.ts";
import { readMatch } from "#rules/match/read.ts";
import { nearestWord } from "#runtime/nearest-word.ts";
import { describeFailure } from "../ends/describe-end.ts";
import { hasServerFailed } from "../ends/observed-servers.ts";
import { describeEmptyFleet } from "./empty-fleet.ts";
import { fleetKeyOf, type Problem, type ProblemReason, type Subject } from "./problem.ts";

export interface Evidence {
  readonly fleets: readonly Fleet[];
  readonly sets: readonly GameServerSet[];
  readonly autoscalers: readonly FleetAutoscaler[];
  readonly servers: readonly GameServer[];
  readonly podOf: (server: GameServer) => Pod | undefined;
  /** The newest first. */
  readonly endings: readonly { readonly namespace: string; readonly ending: Ending }[];
  readonly hostProblems: readonly Problem[];
  /** The `namespace/name` of the local fleets that run in place. */
  readonly inPlace?: ReadonlySet<string> | undefined;
  /** Each fleet's cause, by `namespace/name`. */
  readonly causes: ReadonlyMap<string, CauseReason | undefined>;
  /** False if the allocators' reports cannot be read, as on Agones. */
  readonly hasCalls: boolean;
  /** How a suggested command starts. */
  readonly commandPrefix: string;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

type Found = Pick<Problem, "reason" | "severity" | "message" | "isOwnText" | "isAfterReady">;

const error = (reason: ProblemReason, message: string): Found => ({ reason, severity: "error", message });
const warning = (reason: ProblemReason, message: string): Found => ({ reason, severity: "warning", message });

const NO_PLACE: readonly CauseReason[] = ["Drain", "NoNode", "CreationRefused", "BrokenBuild"];
const FULL: readonly CauseReason[] = ["ReplacedServer", "AutoscalerAtMaximum", "AutoscalerFailing", "EmptyBuffer"];

/** The causes that a problem only repeats. */
const SYMPTOM_OF: Partial<Record<ProblemReason, readonly CauseReason[]>> = {
  RolloutAborted: ["BrokenBuild"],
  RolloutBlocked: ["BrokenBuild"],
  ServersDoNotStart: [...NO_PLACE, "BadNode"],
  ReplacementBlocked: NO_PLACE,
  NoReadyServers: [...NO_PLACE, ...FULL, "BadNode", "RegionDown"],
  AutoscalerFailing: ["AutoscalerFailing"],
  AutoscalerAtMaximum: [...NO_PLACE, ...FULL],
  ServerFailed: ["BrokenBuild", "BadNode"],
};

export const conditionWith = (
  { status }: { readonly status?: { readonly conditions?: readonly Condition[] | null } },
  ...reasons: readonly string[]
): Condition | undefined => status?.conditions?.find(({ reason }) => reasons.includes(reason));

export const subjectOf = (kind: string, { metadata }: KubeObject, fleet: string | undefined): Subject => ({
  kind,
  namespace: metadata.namespace ?? "",
  name: metadata.name ?? "",
  uid: metadata.uid,
  fleet: fleet || undefined,
});

/** Errors come first. Failed matches are not among them, because the allocation status counts those. */
export function findProblems(evidence: Evidence): Problem[] {
  const { fleets, sets, autoscalers, servers, causes } = evidence;
  const [setsOf, serversOf] = [Map.groupBy(sets, fleetKey), Map.groupBy(servers, fleetKey)];
  const about = (subject: Subject, found: readonly Found[]) => found.map((each): Problem => ({ ...subject, ...each }));
  const endingOf = new Map<string | undefined, Ending>(
    evidence.endings.map(({ ending }) => [ending.gameServerUID, ending]),
  );
  const all = [
    ...fleets.flatMap((fleet) => {
      const own = { sets: setsOf.get(objectKey(fleet)) ?? [], servers: serversOf.get(objectKey(fleet)) ?? [] };
      const runsInPlace = !!evidence.inPlace?.has(objectKey(fleet));
      const empty = describeEmptyFleet(fleet, { ...evidence, ...own, runsInPlace });
      const found = [
        ...(empty ? [{ ...error("FleetEmpty", empty), isOwnText: true }] : []),
        ...fleetProblems(fleet, { ...evidence, ...own }),
      ];
      return about(subjectOf("Fleet", fleet, fleet.metadata.name), found);
    }),
    ...evidence.hostProblems,
    ...autoscalers.flatMap((each) =>
      about(subjectOf("FleetAutoscaler", each, each.spec.fleetName), autoscalerProblems(each, fleets)),
    ),
    ...orphanedSets(evidence),
    ...grouped([
      // A fleet reports the starts of its own servers.
      ...servers.flatMap((server) =>
        serverProblems(server, endingOf.get(server.metadata.uid), fleetOf(server) ? undefined : evidence),
      ),
      ...recentFailures(evidence),
    ]),
  ];
  return all
    .map((problem) => {
      const cause = causes.get(fleetKeyOf(problem));
      return cause && SYMPTOM_OF[problem.reason]?.includes(cause) ? { ...problem, isSymptom: true } : problem;
    })
    .sort((a, b) => Number(b.severity === "error") - Number(a.severity === "error"));
}

/** The servers of a fleet that have the same problem are listed once. */
const grouped = (problems: readonly Problem[]): Problem[] =>
  [...Map.groupBy(problems, (each) => `${each.fleet ? fleetKeyOf(each) : each.uid} ${each.reason}`).values()].map(
    (group) => ({ ...(group[0] as Problem), similar: new Set(group.map(({ uid }) => uid)).size - 1 }),
  );

function fleetProblems(fleet: Fleet, evidence: Evidence): Found[] {
  if (fleet.metadata.deletionTimestamp) return [];
  const { sets, servers, hasCalls } = evidence;
  const { problem } = diagnoseFleet(fleet, sets, evidence) ?? {};
  const { phase, revision, message = "" } = fleet.status?.rollout ?? {};
  if (phase === "Aborted" || phase === "Blocked") {
    const found = servingRevision(fleet, sets) === undefined ? error : warning;
    const text = [describeServing(fleet, sets), `Revision ${revision} is ${phase.toLowerCase()}: ${message}`];
    return [
      found(`Rollout${phase}`, text.filter(Boolean).join(" ")),
      ...(problem && !message.includes(problem.detail) ? [found("ServersDoNotStart", describeRetry(problem))] : []),
    ];
  }
  const afterReady = problem?.reason === "FailsAfterReady" && { isAfterReady: true };
  if (problem) return [{ ...error("ServersDoNotStart", describeRetry(problem)), ...afterReady }];
  const blocked = conditionWith(fleet, "NewServersNotReady");
  if (blocked) return [warning("RolloutBlocked", blocked.message)];
  const kept = conditionWith(fleet, "ReplacementNotReady");
  if (kept) return [warning("ReplacementBlocked", kept.message)];
  // A fleet may be meant to be full. That is a problem only if calls are refused, so it counts only if those are not known.
  const hasReady = servers.some((server) => server.status?.state === "Ready" && !isBeingDeleted(server));
  if (hasCalls || hasReady || !fleet.spec.replicas) return [];
  return [warning("NoReadyServers", `None of its ${fleet.spec.replicas} desired servers is Ready.`)];
}

function autoscalerProblems(autoscaler: FleetAutoscaler, fleets: readonly Fleet[]): Found[] {
  const { metadata, spec, status } = autoscaler;
  const able = conditionOf(status?.conditions, "AbleToScale");
  // The condition covers users who may not list the fleets.
  if (able?.status !== "True" && !status?.ableToScale) {
    const names = fleets.flatMap(
      (each) => (each.metadata.namespace === metadata.namespace && each.metadata.name) || [],
    );
    if (!names.includes(spec.fleetName)) {
      const near = nearestWord(spec.fleetName, names);
      const problem = `spec.fleetName: fleet ${JSON.stringify(spec.fleetName)} does not exist`;
      return [error("AutoscalerFailing", near ? `${problem}: did you mean ${near}?` : problem)];
    }
  }
  if (able?.status === "False") return [error("AutoscalerFailing", `cannot scale (${able.reason}): ${able.message}`)];
  if (status?.ableToScale === false && !status.conditions?.length)
    return [error("AutoscalerFailing", "cannot scale: see its events")];
  const limited = conditionWith(autoscaler, "AtMaximum");
  if (!limited && !(status?.scalingLimited && status.desiredReplicas === spec.policy.buffer?.maxReplicas)) return [];
  return [
    warning("AutoscalerAtMaximum", limited?.message ?? `The fleet is limited to ${status?.desiredReplicas} servers.`),
  ];
}

/** The sets that `kubectl delete fleet --cascade=orphan` has left beside a new fleet of the same name. */
export function orphanedSets({
  sets,
  fleets,
  commandPrefix,
}: Pick<Evidence, "sets" | "fleets" | "commandPrefix">): Problem[] {
  const live = new Set<string | undefined>(fleets.filter(({ metadata }) => !metadata.deletionTimestamp).map(objectKey));
  return sets.flatMap((set) => {
    const { name, namespace = "", deletionTimestamp } = set.metadata;
    if (controllerOf(set) || deletionTimestamp || !set.spec.replicas || !live.has(fleetKey(set))) return [];
    const message = `It takes the players of fleet ${fleetKey(set)}, but that fleet does not own it, so releases do not replace its build. To retire it without ending a match, run: ${commandPrefix} scale gameserverset ${name} --replicas 0${namespaceFlag(namespace)}`;
    return { ...subjectOf("GameServerSet", set, fleetOf(set)), ...warning("OrphanedSet", message) };
  });
}

/** The problems of a server that still exists. Without `start`, its start is not judged. */
export function serverProblems(
  server: GameServer,
  ending: Ending | undefined,
  start: Pick<Evidence, "podOf" | "now"> | undefined,
): Problem[] {
  const about = (found: Found): Problem[] => [{ ...subjectOf("GameServer", server, fleetOf(server)), ...found }];
  if (readMatch(server).isAbandoned)
    return about(
      warning(
        "Abandoned",
        `It was allocated to a caller that had left, and has the label ${ABANDONED_LABEL}. It keeps running, because a match may have started anyway.`,
      ),
    );
  if (isTerminal(server) && !isBeingDeleted(server))
    return about(error("ServerFailed", ending ? describeFailure(ending) : `Its state is ${server.status?.state}`));
  const family = server.metadata.annotations?.[WRONG_FAMILY_ANNOTATION];
  if (family && !isBeingDeleted(server)) return about(warning("PortNotReachable", wrongFamilyWarning(family)));
  const problem = start && diagnoseServer(server, start.podOf(server), start.now);
  if (!problem) return [];
  return about((problem.reason === "ServersStuck" ? warning : error)("ServerDoesNotStart", problem.detail));
}

/** The servers that have just failed outside a match, or while stopping. */
export function recentFailures({ endings, now }: Pick<Evidence, "endings" | "now">): Problem[] {
  return endings.flatMap(({ namespace, ending }) => {
    const { gameServerName: name, gameServerUID: uid, fleetName: fleet, reason, inMatch, stopFailure } = ending;
    if (now - Date.parse(ending.endedAt) >= RECENT_MS) return [];
    // An idle server that was lost with its node has cost nobody a match.
    const hasFailed = !inMatch && hasServerFailed(ending) && outcomeOf(reason) !== "Disrupted";
    if (!hasFailed && !stopFailure) return [];
    const found = warning(stopFailure ? "StopFailed" : "ServerFailed", describeFailure(ending));
    return { kind: "GameServer", namespace, name, uid, fleet, ...found };
  });
}

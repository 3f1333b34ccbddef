/** Picks out what the cluster's diagnosis says of one fleet. The result is the JSON output of `stadion why FLEET`. */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, StartProblem } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { END_REASONS } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import type { Condition } from "#api/meta/conditions.ts";
import { byAge } from "#api/meta/object-order.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Cause } from "#rules/allocation/allocation-status.ts";
import { diagnoseFleet } from "#rules/fleet/diagnose.ts";
import { isBeingDrained } from "#rules/fleet/draining.ts";
import { canUndo, SERVER_IN_USE } from "#rules/fleet/rollout.ts";
import { startingServers } from "#rules/fleet/start-problems.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { systemClock } from "#runtime/clock.ts";
import { factsOf } from "../allocations/decide-allocation-status.ts";
import { type ListedObjects, listObjects } from "../allocations/snapshot.ts";
import { runChecks } from "../checks.ts";
import { diagnoseCheckingUndos } from "../diagnose.ts";
import { portAdvice } from "../host/game-ports.ts";
import { fleetKeyOf, type Problem, type Unchecked } from "../problems/problem.ts";
import { optional, type Source } from "../source.ts";
import { type Explanation, explainServer } from "./explain.ts";
import { keptFilesOf } from "./kept-files.ts";
import { explainedBy, explainLimit, queryProblem } from "./players.ts";
import { fleetRemedy } from "./remedy.ts";
import { warningsOfFleet } from "./warnings.ts";

export interface FleetExplanation extends Explanation {
  readonly kind: "Fleet";
  /** The current one. */
  readonly revision?: number | undefined;
  /** The reason and message of each of the fleet's conditions, except those that report normal operation. */
  readonly conditions: readonly string[];
  /** Set while its rollout is blocked or aborted, or while it is being deleted with `--drain`. */
  readonly state?: string | undefined;
  /** Why its servers do not start, if they do not. */
  readonly startProblem?: StartProblem | undefined;
  /** All of these as text, with each cause once. */
  readonly findings: readonly string[];
  /** The causes of the fleet's problems, as in `status`. */
  readonly causes: readonly Cause[];
  readonly problems: readonly Problem[];
  readonly unchecked: readonly Unchecked[];
  /** The one that `output` and `advice` are about comes first. Failures during a match follow, and then the rest, the newest first. */
  readonly failures: readonly Ending[];
  /** The oldest starting server of the current revision, while that has neither a working server nor a recorded failure. */
  readonly startingServer?: { readonly name: string; readonly output: string | undefined } | undefined;
  /** What to change, if the current revision's game listens on a port that the local cluster does not forward to. */
  readonly fixedPort?: string | undefined;
}

/** Undefined if the fleet neither exists nor has records. */
export async function explainFleet(
  source: Source,
  namespace: string,
  name: string,
): Promise<FleetExplanation | undefined> {
  const { client } = source;
  const [fleet, listed] = await Promise.all([
    unlessNotFound(client.get(FLEETS, namespace, name)),
    listObjects(client, { namespaces: [namespace], fleet: name, required: [] }),
  ]);
  const failures = byImportance(listed.records?.map(({ spec }) => spec) ?? []);
  if (!fleet && failures.length === 0) return undefined;
  // Requests are assigned among all fleets, but a user may be allowed to read only this one.
  const others = listed.fleets.filter(({ metadata }) => metadata.name !== name);
  const objects = { ...listed, fleets: fleet ? [fleet, ...others] : others };
  const [key, now] = [`${namespace}/${name}`, systemClock.now()];
  const checks = await runChecks(source, objects);
  const diagnosis = await diagnoseCheckingUndos(source, objects, checks, { now });
  const { snapshot, allocations, problems: all, unchecked } = diagnosis;
  const problems = all.filter((problem) => fleetKeyOf(problem) === key);
  const [first] = failures;
  // A game that hangs leaves no output in its record.
  const output =
    first &&
    (first.output ?? (await explainServer(source, namespace, first.gameServerName, first.gameServerUID))?.output);
  const limit = first && explainLimit(first, first.wrapperVerdict);
  const { readyReplicas = 0, allocatedReplicas = 0, rollout } = fleet?.status ?? {};
  const [facts] = factsOf({ ...snapshot, fleets: fleet ? [fleet] : [] });
  const hasFailed = failures.some(({ revision }) => revision === rollout?.revision);
  const starting = fleet && !hasFailed ? firstStart(fleet, objects) : undefined;
  const isBlocked = starting && fleet && rollout?.phase === "Blocked" && canUndo(fleet, rollout.gameServerSet);
  return {
    kind: "Fleet",
    name,
    namespace,
    summary: fleet
      ? `${readyReplicas} Ready and ${allocatedReplicas} Allocated of ${fleet.spec.replicas ?? 0} desired`
      : "The fleet has been deleted",
    ...(fleet ? await explainState(source, fleet, objects, problems) : { conditions: [], findings: [] }),
    causes: allocations.causes.filter(({ ongoing, fleets }) => ongoing && fleets.includes(key)),
    problems,
    unchecked,
    revision: rollout?.revision,
    failures,
    ...(fleet && (await warningsOfFleet(client, fleet))),
    ...explainedBy(fleetRemedy(facts, failures), limit && { advice: `${limit.summary}. ${limit.advice}` }),
    ...(isBlocked && { undoFleet: name }),
    startingServer: starting && {
      name: starting.metadata.name ?? "",
      output: await source.tail(namespace, starting.metadata.name ?? "", starting.spec.container),
    },
    fixedPort: checks.fixedPorts?.get(key),
    output,
    files: await keptFilesOf(source, first?.gameServerUID),
  };
}

/** A failed start leads if no match has failed since. */
function byImportance(endings: readonly Ending[]): Ending[] {
  const endOf = ({ endedAt }: Ending): number => Date.parse(endedAt);
  const newest = endings.toSorted((a, b) => endOf(b) - endOf(a) || Number(b.inMatch) - Number(a.inMatch));
  const lead = newest.find(({ inMatch, reason }) => inMatch || END_REASONS[reason]?.group === "Failed");
  return newest.sort((a, b) => Number(b === lead) - Number(a === lead) || Number(b.inMatch) - Number(a.inMatch));
}

const NORMAL_REASONS: ReadonlySet<string> = new Set(["ServersReady", "NoServersWanted", "UpToDate", "NotBlocked"]);
/** For each finding, the reasons of the conditions that only repeat it in other words. */
const REPEATS = {
  state: ["Stalled", "NewServersNotReady", "Aborted"],
  anyStartProblem: ["NoServersReady"],
  currentStartProblem: ["Stalled", "NewServersNotReady", "RollingOut", "Scaling", "ReplacementNotReady"],
  stall: ["NewServersNotReady", "NoServersReady"],
};

const lineOf = ({ reason, message }: Pick<Condition, "reason" | "message">): string => `${reason}: ${message}`;

async function explainState(
  source: Source,
  fleet: Fleet,
  objects: ListedObjects,
  problems: readonly Problem[],
): Promise<Pick<FleetExplanation, "conditions" | "state" | "startProblem" | "findings">> {
  const notable = (fleet.status?.conditions ?? []).filter(({ reason }) => !NORMAL_REASONS.has(reason));
  const isStopped = ["Blocked", "Aborted"].includes(fleet.status?.rollout?.phase ?? "");
  const rollout = isStopped ? problems.find(({ reason }) => reason.startsWith("Rollout"))?.message : undefined;
  const state = isBeingDrained(fleet) ? "Deleting: a delete --drain has not finished" : rollout;
  const { set, problem: startProblem } =
    diagnoseFleet(fleet, objects.sets, { ...objects, now: systemClock.now() }) ?? {};
  const repeated = new Set([
    ...(state ? REPEATS.state : []),
    ...(startProblem ? REPEATS.anyStartProblem : []),
    ...(set && set.metadata.name === fleet.status?.rollout?.gameServerSet ? REPEATS.currentStartProblem : []),
    ...(!state && notable.some(({ reason }) => reason === "Stalled") ? REPEATS.stall : []),
  ]);
  const distinct = notable.filter(({ reason }) => !repeated.has(reason));
  const failing = problems.flatMap(({ reason, message }) =>
    startProblem && reason === "ServersDoNotStart" ? { reason: startProblem.reason, message } : [],
  );
  const starting =
    !startProblem || startProblem.reason === "ServersStuck" ? await describeStart(source, fleet, objects) : [];
  const wait =
    fleet.status?.rollout?.reason === SERVER_IN_USE
      ? [lineOf({ reason: SERVER_IN_USE, message: fleet.status.rollout.message ?? "" })]
      : [];
  const findings = [...(state ? [state] : []), ...wait, ...[...failing, ...distinct].map(lineOf), ...starting];
  return { conditions: notable.map(lineOf), state, startProblem, findings };
}

/** The oldest starting server of the current revision, if that has no working one. */
function firstStart(fleet: Fleet, { sets, servers }: ListedObjects): GameServer | undefined {
  const { gameServerSet } = fleet.status?.rollout ?? {};
  const { status } = sets.find(({ metadata }) => metadata.name === gameServerSet) ?? {};
  if (!status?.replicas || status.readyReplicas || status.allocatedReplicas || status.reservedReplicas)
    return undefined;
  const own = servers.filter(({ metadata }) => metadata.labels?.[GAMESERVERSET_LABEL] === gameServerSet);
  return startingServers(own).toSorted(byAge)[0];
}

/** Says what the current revision is waiting for. Its set reports that only after two minutes. */
async function describeStart(source: Source, fleet: Fleet, objects: ListedObjects): Promise<string[]> {
  const server = firstStart(fleet, objects);
  if (!server) return [];
  const { revision } = fleet.status?.rollout ?? {};
  const { name, namespace = "" } = server.metadata;
  const [pod] = await optional(
    source,
    "Pods",
    source.client.list(PODS, { namespace, fieldSelector: `metadata.name=${name}` }),
  );
  const [{ hostPort, protocol = "UDP" } = {}] = server.spec.ports ?? [];
  const advice = hostPort && portAdvice(await source.openPorts(server), hostPort, { protocol });
  const cause = advice
    ? `nothing listens on ${protocol} port ${hostPort}, so the game is still loading or uses the wrong port. ${advice}`
    : ((await queryProblem(source, server)) ?? whyNotReady(server, pod));
  return [`Revision ${revision} is not Ready yet: ${name}: ${cause}`];
}

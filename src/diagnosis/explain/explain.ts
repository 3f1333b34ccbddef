/** Gathers what the cluster knows about a game server or a fleet. The results are the JSON output of `stadion why`. */

import { ERROR_MESSAGE_ANNOTATION, FLEET_LABEL, GAMESERVER_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { EVENTS, PODS } from "#api/core/resources.ts";
import { describeFailedStop, END_REASONS, type EndReason, storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import type { Labels } from "#api/meta/label-selector.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { AgentEndedPod } from "#local/agent.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { readMatch } from "#rules/match/read.ts";
import { describeReplaced } from "../allocations/decide-replaced.ts";
import { isLogOf } from "../ends/ended-servers.ts";
import { endingOfEvents, failedStopIn, knownReason } from "../ends/event-ending.ts";
import { findFixedPort } from "../host/fixed-port.ts";
import { optional, recordedEndings, type Source } from "../source.ts";
import { adviceFor, mayHideCrash } from "./advice.ts";
import { explainFleetState, type FleetState } from "./fleet-state.ts";
import { describeLaunch } from "./launch.ts";
import { explainedBy, explainLimit, queryProblem } from "./players.ts";
import { fleetRemedy, type Remedy, serverRemedy } from "./remedy.ts";
import { allSeatsExpired, UNPLAYED } from "./unplayed.ts";
import { type Warnings, warningsIn, warningsOfFleet } from "./warnings.ts";

export interface TimelineEntry {
  readonly time: string;
  readonly message: string;
}

export interface Explanation extends Remedy, Warnings {
  readonly name: string;
  readonly namespace: string;
  readonly summary: string;
  /** The last lines of an ended server, or of a fleet's first failure. */
  readonly output?: string | undefined;
}

export interface ServerExplanation extends Explanation {
  readonly kind: "GameServer";
  /** Absent once the server has been deleted. */
  readonly state?: string | undefined;
  /** Absent if only its record is left, which has the labels that were not in its template. */
  readonly labels?: Labels | undefined;
  readonly timeline: readonly TimelineEntry[];
  readonly ending?: Ending | undefined;
  /** These stand in for `ending` if there is no record. */
  readonly reason?: EndReason | undefined;
  readonly endedAt?: string | undefined;
  /** Whether it has ended and `stadion logs` can print its log. */
  readonly hasLog: boolean;
}

export interface FleetExplanation extends Explanation, FleetState {
  readonly kind: "Fleet";
  /** The current one. */
  readonly revision?: number | undefined;
  /** Failures during a match first, then the newest first. */
  readonly failures: readonly Ending[];
  /** What to change, if the current revision's game listens on a port that the local cluster does not forward to. */
  readonly fixedPort?: string | undefined;
}

/** Undefined if there is no trace of the server. A name can be used again: without `wantedUid`, this explains its latest server. */
export async function explainServer(
  source: Source,
  namespace: string,
  name: string,
  wantedUid?: string,
): Promise<ServerExplanation | undefined> {
  const { client } = source;
  const [current, records, allEvents, allLogs] = await Promise.all([
    unlessNotFound(client.get(GAMESERVERS, namespace, name)),
    recordedEndings(source, namespace, `${GAMESERVER_LABEL}=${name}`),
    optional(source, "events", client.list(EVENTS, { namespace, fieldSelector: `involvedObject.name=${name}` })),
    source.keptLogs(),
  ]);
  const ofName = allEvents.filter(({ involvedObject }) => involvedObject.kind === "GameServer");
  const logs = allLogs.filter((log) => log.namespace === namespace && log.name === name);
  const traces = [
    ...records.map(({ ending }) => ({ uid: ending.gameServerUID, time: Date.parse(ending.endedAt) })),
    ...ofName.map((event) => ({ uid: event.involvedObject.uid, time: Date.parse(event.lastTimestamp ?? "") || 0 })),
    ...logs.map(({ serverUid, endedAt = 0 }) => ({ uid: serverUid, time: endedAt })),
  ].sort((a, b) => b.time - a.time);
  if (!current && traces.length === 0) return explainRecord(source, namespace, name);
  const uid = wantedUid ?? current?.metadata.uid ?? traces.find(({ uid }) => uid)?.uid;
  const server = current?.metadata.uid === uid ? current : undefined;
  const ending = records.find(({ ending }) => ending.gameServerUID === uid)?.ending;
  const events = ofName.filter(({ involvedObject }) => involvedObject.uid === uid);
  const log = server ? undefined : logs.find((each) => isLogOf(each, name, uid));

  const mayHaveLog = server ? hasEnded(server) : !current && log !== undefined && log === logs[0];
  const tail = mayHaveLog ? await source.tail(namespace, name, server?.spec.container) : undefined;
  const known = {
    kind: "GameServer",
    name,
    namespace,
    state: server?.status?.state,
    labels: server?.metadata.labels ?? log?.labels,
    timeline: timelineOf(server, ending, events),
    output: ending?.output ?? (tail || undefined),
    ...warningsIn(events),
    hasLog: tail !== undefined,
  } as const;
  if (ending)
    return {
      ...known,
      summary: describeCause(ending),
      ...explainedBy(await serverRemedy(client, namespace, ending), explainLimit(ending, known.output)),
      ending,
    };
  if (!server) {
    const unrecorded = describeUnrecorded(events, log);
    return { ...known, ...unrecorded, ...explainLimit({ ...unrecorded, ...failedStopIn(events) }, known.output) };
  }
  const problem = await queryProblem(source, server);
  if (problem) return { ...known, summary: `It is ${known.state}: ${problem}` };
  const fieldSelector = `metadata.name=${name}`;
  const [pod] = isBeforeReadyCall(server)
    ? await optional(source, "Pods", client.list(PODS, { namespace, fieldSelector }))
    : [];
  return { ...known, ...describeServer(server, pod), replaced: describeReplaced([server]) };
}

function timelineOf(
  server: GameServer | undefined,
  ending: Ending | undefined,
  events: readonly Event[],
): TimelineEntry[] {
  const fromEvents = events.flatMap(({ lastTimestamp, reason, message }) =>
    entry(lastTimestamp, `${reason}: ${message}`),
  );
  const started = server?.status?.state === "Allocated" && readMatch(server).startedAt;
  return [
    ...entry(server?.metadata.creationTimestamp ?? ending?.createdAt, "Created"),
    // Events have whole seconds, so the order of the lifecycle decides within one.
    ...fromEvents.filter(({ message }) => !ENDING_EVENT.test(message)),
    ...entry(started ? new Date(started).toISOString() : ending?.matchStartedAt, "Match started"),
    ...fromEvents.filter(({ message }) => ENDING_EVENT.test(message)),
    ...entry(ending?.endedAt, `Ended: ${ending?.reason}`),
  ].sort((a, b) => Math.floor(Date.parse(a.time) / 1000) - Math.floor(Date.parse(b.time) / 1000));
}

/** Events expire long before a kept log does, and some are dropped under load. */
function describeUnrecorded(
  events: readonly Event[],
  log: AgentEndedPod | undefined,
): Pick<ServerExplanation, "summary" | "advice" | "reason" | "endedAt"> {
  const fromEvents = endingOfEvents(events);
  const reason = knownReason(log?.reason) ?? fromEvents.reason;
  const endedAt = log?.endedAt === undefined ? undefined : new Date(log.endedAt).toISOString();
  if (!reason) {
    if (fromEvents.problem) return { endedAt, summary: `It became Unhealthy: ${fromEvents.problem}` };
    const hasFailed = log?.kind === "failed" || log?.kind === "failedMatch";
    return { endedAt, summary: hasFailed ? "It failed, and has no record" : "It has ended, and nothing shows why" };
  }
  const inMatch = log ? log.kind === "match" || log.kind === "failedMatch" : wasInMatch(events);
  const stop = failedStopIn(events);
  const allocatedAt = lastTimeOf(events, "Allocated");
  if (reason === "Completed" && inMatch && !stop && allocatedAt > 0 && allSeatsExpired(events, allocatedAt))
    return { endedAt, reason, ...UNPLAYED };
  const cause = { reason, inMatch, ...stop };
  return { endedAt, reason, summary: describeCause(cause), advice: adviceFor(stop ? cause : { reason }) };
}

/** 0 if no event has that reason. */
const lastTimeOf = (events: readonly Event[], wanted: string): number =>
  Math.max(
    0,
    ...events.map(({ reason, lastTimestamp }) => (reason === wanted && Date.parse(lastTimestamp ?? "")) || 0),
  );

function wasInMatch(events: readonly Event[]): boolean {
  const allocatedAt = lastTimeOf(events, "Allocated");
  return allocatedAt > 0 && allocatedAt >= lastTimeOf(events, "Ready");
}

const ENDING_EVENT = /^(Unhealthy|Error|Shutdown):/;

/** `kubectl get gameserverrecords` shows the name of the record, which is the server's with a suffix. */
async function explainRecord(source: Source, namespace: string, name: string): Promise<ServerExplanation | undefined> {
  const [, server, suffix] = /^(.+)-([0-9a-f]{8})$/.exec(name) ?? [];
  if (!server) return undefined;
  const record = (await recordedEndings(source, namespace, `${GAMESERVER_LABEL}=${server}`)).find(
    ({ name }) => name === `${server}-${suffix}`,
  );
  return record && explainServer(source, namespace, server, record.ending.gameServerUID);
}

/** Undefined if the fleet neither exists nor has records. */
export async function explainFleet(
  source: Source,
  namespace: string,
  name: string,
): Promise<FleetExplanation | undefined> {
  const { client } = source;
  const [fleet, endings] = await Promise.all([
    unlessNotFound(client.get(FLEETS, namespace, name)),
    recordedEndings(source, namespace, `${FLEET_LABEL}=${name}`),
  ]);
  if (!fleet && endings.length === 0) return undefined;
  const { readyReplicas = 0, allocatedReplicas = 0 } = fleet?.status ?? {};
  const failures = endings.map(({ ending }) => ending).sort((a, b) => Number(b.inMatch) - Number(a.inMatch));
  const summary = fleet
    ? `${readyReplicas} Ready and ${allocatedReplicas} Allocated of ${fleet.spec.replicas ?? 0} desired`
    : "The fleet has been deleted";
  const [first] = failures;
  // A game that hangs leaves no output in its record.
  const output =
    first &&
    (first.output ?? (await explainServer(source, namespace, first.gameServerName, first.gameServerUID))?.output);
  const limit = first && explainLimit(first, output);
  return {
    kind: "Fleet",
    name,
    namespace,
    summary,
    ...(fleet ? await explainFleetState(source, fleet) : { conditions: [], findings: [] }),
    revision: fleet?.status?.rollout?.revision,
    failures,
    ...(fleet && (await warningsOfFleet(client, fleet))),
    ...explainedBy(
      await fleetRemedy(client, fleet, failures),
      limit && { advice: `${limit.summary}. ${limit.advice}` },
    ),
    fixedPort: fleet && (await findFixedPort(source, fleet)),
    output,
  };
}

type Cause = Pick<Ending, "reason" | "inMatch" | "exitCode" | "signal" | "stopFailure">;

export function describeCause({ reason, inMatch, exitCode, signal, stopFailure }: Cause): string {
  const exit = exitCode === undefined ? "" : ` (exit code ${exitCode}${signal ? `, ${signal}` : ""})`;
  if (mayHideCrash({ reason, inMatch, stopFailure }))
    return `The game called Shutdown() and then exited with an error${exit}, so it may have crashed during the match`;
  // A newer controller may know more reasons.
  const summary = knownReason(reason) ? END_REASONS[reason].summary : reason;
  const when = inMatch && !WITHOUT_MATCH_CLAUSE.has(reason) ? " during a match" : "";
  const cause = inMatch && reason === "Completed" ? "The match finished" : summary + when;
  return `${cause}${describeFailedStop(stopFailure)}${exit}`;
}

/** Reasons whose summaries already speak of the match, or after which the clause would mislead. */
const WITHOUT_MATCH_CLAUSE: ReadonlySet<EndReason> = new Set([
  "MaxAllocatedSeconds",
  "ClaimTimeout",
  "Abandoned",
  "Restored",
]);

function describeServer(server: GameServer, pod: Pod | undefined): Pick<Explanation, "summary" | "advice"> {
  const { state = "new", nodeName } = server.status ?? {};
  if (hasEnded(server)) {
    const reason = storedEndReason(server);
    if (reason === "Restored" && state === "Unhealthy")
      return { summary: END_REASONS[reason].summary, advice: "Nothing replaces it. Delete it, and create it again." };
    if (reason) return { summary: END_REASONS[reason].summary, advice: adviceFor({ reason }) };
    const ending = state === "Unhealthy" ? "It has failed and has no record yet" : "It is shutting down";
    return { summary: server.metadata.annotations?.[ERROR_MESSAGE_ANNOTATION] ?? ending };
  }
  const launch = describeLaunch(server)?.replace(/^/, "; ") ?? "";
  if (isBeforeReadyCall(server)) return { summary: `It is ${state}: ${whyNotReady(server, pod)}${launch}` };
  return { summary: `It is ${state}${nodeName ? ` on ${nodeName}` : ""}${describeDrain(server)}${launch}` };
}

/** A clause to append to a summary. Empty without a drain warning. */
export function describeDrain(server: GameServer): string {
  const warning = drainWarning(server);
  const deadline = warning?.deadline ? ` by ${new Date(warning.deadline).toISOString()}` : "";
  return warning ? `, and has been asked to finish${deadline} (${warning.reason})` : "";
}

const entry = (time: string | null | undefined, message: string): TimelineEntry[] => (time ? [{ time, message }] : []);

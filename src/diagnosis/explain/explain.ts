/** Gathers what the cluster knows about a game server. The result is the JSON output of `stadion why`. */

import { ERROR_MESSAGE_ANNOTATION, GAMESERVER_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { EVENTS, PODS } from "#api/core/resources.ts";
import { verdictOfServer } from "#api/endings/empty-match.ts";
import { END_REASONS, type EndReason, storedEndReason } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import type { Labels } from "#api/meta/label-selector.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { AgentEndedPod } from "#local/agent.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { drainWarning } from "#rules/gameserver/drain.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import { readMatch } from "#rules/match/read.ts";
import { describeReplaced } from "../allocations/decide-replaced.ts";
import type { MatchEnd } from "../ends/decide-match-end.ts";
import { describeCause, knownReason } from "../ends/describe-end.ts";
import { isLogOf } from "../ends/ended-servers.ts";
import { endingOfEvents, failedStopIn } from "../ends/event-ending.ts";
import { lastMatchEnd, type NamedEnd, storedMatchEnd } from "../ends/find-match.ts";
import { optional, recordedEndings, type Source } from "../source.ts";
import { adviceFor } from "./advice.ts";
import { type KeptFiles, keptFilesOf } from "./kept-files.ts";
import { describeLaunch } from "./launch.ts";
import { findLogLink } from "./log-link.ts";
import { explainedBy, explainLimit, queryProblem } from "./players.ts";
import { type Remedy, serverRemedy } from "./remedy.ts";
import { matchOn, type TimelineEntry, timelineOfServer } from "./timeline.ts";
import { allSeatsExpired, UNPLAYED } from "./unplayed.ts";
import { type Warnings, warningsIn } from "./warnings.ts";

export interface Explanation extends Remedy, Warnings {
  readonly name: string;
  readonly namespace: string;
  readonly summary: string;
  /** The last lines of an ended server, or of a fleet's first failure. */
  readonly output?: string | undefined;
  /** What that server wrote in its copied build. */
  readonly files?: KeptFiles | undefined;
  /** The link to the game's log in the operator's log store. */
  readonly logLink?: string | undefined;
}

export interface ServerExplanation extends Explanation {
  readonly kind: "GameServer";
  /** Absent once the server has been deleted. */
  readonly state?: string | undefined;
  /** Absent if only its record is left, which has the labels that were not in its template. */
  readonly labels?: Labels | undefined;
  readonly timeline: readonly TimelineEntry[];
  /** The trace ID of the call that started its running or last match. */
  readonly traceId?: string | undefined;
  readonly ending?: Ending | undefined;
  /** The reason and the next fields stand in for `ending` if there is no record. */
  readonly reason?: EndReason | undefined;
  readonly endedAt?: string | undefined;
  /** The end of the match in which it ended. */
  readonly match?: NamedEnd | undefined;
  /** Whether it has ended and `stadion logs` can print its log. */
  readonly hasLog: boolean;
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
  const inMatch = ending ? ending.inMatch : log?.kind === "match" || log?.kind === "failedMatch";
  const match =
    (inMatch ? await lastMatchEnd(source, { namespace, name, uid }, ending) : undefined) ??
    (ending || server ? undefined : await unloggedEnd(source, { namespace, uid }, events));
  const timeline = timelineOfServer(server, ending, events, match);
  const matchId = match?.matchId || (server && readMatch(server).id);
  const known = {
    kind: "GameServer",
    name,
    namespace,
    state: server?.status?.state,
    labels: server?.metadata.labels ?? log?.labels,
    timeline,
    logLink: await findLogLink(source, { namespace, server: name, matchId, timeline, hasEnded: !server }),
    traceId: (match?.times ?? matchOn(server)?.times)?.traceId,
    output: ending?.output ?? (tail || undefined),
    files: await keptFilesOf(source, uid),
    ...warningsIn(events),
    hasLog: tail !== undefined,
  } as const;
  if (ending)
    return {
      ...known,
      summary: describeCause(ending),
      ...explainedBy(await serverRemedy(client, namespace, ending), explainLimit(ending, ending.wrapperVerdict)),
      ending,
      match,
    };
  if (!server) {
    const unrecorded = describeUnrecorded(events, log, match);
    return {
      ...known,
      ...unrecorded,
      match,
      ...explainLimit({ ...unrecorded, ...failedStopIn(events) }, log?.wrapperVerdict ?? verdictOfServer(events)),
    };
  }
  const problem = await queryProblem(source, server);
  if (problem) return { ...known, summary: `It is ${known.state}: ${problem}` };
  const fieldSelector = `metadata.name=${name}`;
  const [pod] = isBeforeReadyCall(server)
    ? await optional(source, "Pods", client.list(PODS, { namespace, fieldSelector }))
    : [];
  return { ...known, ...describeServer(server, pod), replaced: describeReplaced([server]) };
}

/** The time of its last allocation keeps an earlier match from standing in for one that the history lacks. */
const unloggedEnd = async (
  source: Source,
  server: Parameters<typeof storedMatchEnd>[1],
  events: readonly Event[],
): Promise<NamedEnd | undefined> =>
  wasInMatch(events) ? storedMatchEnd(source, server, lastTimeOf(events, "Allocated")) : undefined;

/** Events expire long before a kept log does, and some are dropped under load. */
function describeUnrecorded(
  events: readonly Event[],
  log: AgentEndedPod | undefined,
  match: MatchEnd | undefined,
): Pick<ServerExplanation, "summary" | "advice" | "reason" | "endedAt"> {
  const fromEvents = endingOfEvents(events);
  const reason = knownReason(match?.endReason) ?? knownReason(log?.reason) ?? fromEvents.reason;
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
  const cause = { reason, inMatch, stopFailure: match?.stopFailure, stopExitCode: match?.stopExitCode, ...stop };
  return {
    endedAt,
    reason,
    summary: describeCause(cause),
    advice: adviceFor(stop || cause.stopExitCode ? cause : { reason }),
  };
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

/** `kubectl get gameserverrecords` shows the name of the record, which is the server's with a suffix. */
async function explainRecord(source: Source, namespace: string, name: string): Promise<ServerExplanation | undefined> {
  const [, server, suffix] = /^(.+)-([0-9a-f]{8})$/.exec(name) ?? [];
  if (!server) return undefined;
  const record = (await recordedEndings(source, namespace, `${GAMESERVER_LABEL}=${server}`)).find(
    ({ name }) => name === `${server}-${suffix}`,
  );
  return record && explainServer(source, namespace, server, record.ending.gameServerUID);
}

function describeServer(server: GameServer, pod: Pod | undefined): Pick<Explanation, "summary" | "advice"> {
  const { state = "new", nodeName } = server.status ?? {};
  if (hasEnded(server)) {
    const reason = storedEndReason(server);
    if (reason === "Restored" && state === "Unhealthy")
      return { summary: END_REASONS[reason].summary, advice: "Nothing replaces it. Delete it, and create it again." };
    const details = server.metadata.annotations?.[ERROR_MESSAGE_ANNOTATION];
    if (reason)
      return { summary: END_REASONS[reason].summary + (details ? `. ${details}` : ""), advice: adviceFor({ reason }) };
    const ending = state === "Unhealthy" ? "It has failed and has no record yet" : "It is shutting down";
    return { summary: details ?? ending };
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

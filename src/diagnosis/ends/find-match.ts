/** Finds the match that an ID names: the running one, or else the latest. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { LoggedMatch } from "#api/core/logged-match.ts";
import type { Ending } from "#api/endings/record.ts";
import { order } from "#api/meta/object-order.ts";
import { oneLine } from "#api/meta/printable.ts";
import { isUnavailable, unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { errorInfoIn } from "#operations/allocation-failure.ts";
import { StadionError } from "#operations/errors.ts";
import { callMatches } from "#operations/match-calls.ts";
import { serverUidOf } from "#rules/match/describe.ts";
import { MATCH_LABEL, matchLabelOf } from "#rules/match/names.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { recordedEndings, type Source } from "../source.ts";

export interface MatchName {
  readonly namespace: string;
  readonly matchId: string;
  readonly fleet?: string | undefined;
}

/** The fields have the names and formats of the match service. */
interface Trace {
  readonly state: string;
  readonly gameServerName: string;
  /** Only the server's UID, if nothing but a record is left. */
  readonly matchUid: string;
  readonly fleet?: string | undefined;
  readonly region?: string | undefined;
  readonly startedAt?: string | undefined;
  readonly endedAt?: string | undefined;
  readonly endReason?: string | undefined;
  readonly endedBy?: string | undefined;
}

export interface FoundMatch extends Trace {
  readonly namespace: string;
  readonly matchId: string;
  readonly run?: number | undefined;
  /** From its record. The output is left out unless it is of this match alone. */
  readonly ending?: Ending | undefined;
  /** The recorded failures of the ID's other servers, newest first. */
  readonly otherFailures: readonly Ending[];
}

/** Throws `StadionError` if there is no trace of the match. */
export async function findMatch(source: Source, { namespace, matchId, fleet }: MatchName): Promise<FoundMatch> {
  const label = matchLabelOf(matchId);
  const request = { namespace, matchId, fleet };
  const [current, records, allLogged] = await Promise.all([
    callMatches(source.transport, "getMatch", request, source.signal).then(
      (match) => match as unknown as Trace,
      (error: unknown) => withoutService(source, error),
    ),
    recordedEndings(source, namespace),
    loggedMatches(source),
  ]);
  const logged = allLogged.filter((each) => each.namespace === namespace && each.matchLabels.includes(label));
  const endings = records.map(({ ending }) => ending);
  // An idle server keeps the label of its last match.
  const failures = endings.filter(({ labels, inMatch }) => inMatch && labels?.[MATCH_LABEL] === label);
  const traces = [...logged.map(traceOfLog), ...failures.map(traceOfRecord)]
    .filter((each) => !fleet || each.fleet === fleet)
    .sort((a, b) => order(b.startedAt ?? "", a.startedAt ?? ""));
  const trace = current ?? traces[0];
  if (!trace) throw notFound(source, namespace, matchId);
  const other = traces.find((each) => each.fleet && trace.fleet && each.fleet !== trace.fleet);
  if (other)
    source.warn(`this is the match of fleet ${trace.fleet}. For another with this ID, add --fleet ${other.fleet}`);
  const { state, gameServerName, matchUid, startedAt } = trace;
  const ending = state === "Ended" ? endings.find((each) => isEndOf(trace, label, each)) : undefined;
  return {
    namespace,
    matchId,
    matchUid,
    state,
    gameServerName,
    fleet: trace.fleet || undefined,
    region: trace.region || undefined,
    run: logged.find((each) => each.matchUid === matchUid)?.run ?? ending?.run,
    startedAt: startedAt || undefined,
    endedAt: ending?.inMatch ? ending.endedAt : trace.endedAt || undefined,
    endReason: ending?.inMatch ? ending.reason : trace.endReason || undefined,
    endedBy: trace.endedBy || undefined,
    ending: ending && { ...ending, output: ending.onlyMatch ? ending.output : undefined },
    otherFailures: failures
      .filter((each) => each !== ending && (each.fleetName ?? "") === (trace.fleet ?? ""))
      .map(({ output: _, ...facts }) => facts),
  };
}

/** Both start times are copies of one annotation. A reused server's failed stop is recorded after its match. */
const isEndOf = ({ matchUid, startedAt }: Trace, label: string, ending: Ending): boolean =>
  ending.gameServerUID === serverUidOf(matchUid) &&
  (ending.inMatch
    ? ending.matchStartedAt === startedAt
    : ending.stopFailure !== undefined && ending.lastState === "Scheduled" && ending.labels?.[MATCH_LABEL] === label);

function withoutService({ warn }: Source, error: unknown): undefined {
  if (isUnavailable(error)) warn(`the ID may have a later match: ${oneLine(messageOf(error))}`);
  else if (errorInfoIn(error)?.reason !== "MATCH_NOT_FOUND") throw error;
}

async function loggedMatches({ agent, warn }: Source): Promise<readonly LoggedMatch[]> {
  if (!agent) return [];
  return agent.matches().catch((error: unknown) => {
    warn(`cannot read the kept logs: ${messageOf(error)}`);
    return [];
  });
}

const timeOf = (ms: number | undefined): string | undefined => (ms ? new Date(ms).toISOString() : undefined);

const traceOfLog = ({ end, ...match }: LoggedMatch): Trace => ({
  ...match,
  state: end ? "Ended" : "Running",
  startedAt: timeOf(match.startedAt),
  endedAt: timeOf(end?.time),
  endReason: end?.reason,
  endedBy: end?.endedBy,
});

const traceOfRecord = ({ gameServerName, gameServerUID, fleetName, matchStartedAt }: Ending): Trace => ({
  state: "Ended",
  gameServerName,
  matchUid: gameServerUID,
  fleet: fleetName,
  startedAt: matchStartedAt,
});

function notFound({ isLocal }: Source, namespace: string, matchId: string): StadionError {
  const kept = isLocal
    ? "The last 500 matches are kept for up to 7 days."
    : `An ended match is known for up to an hour, and a failed one for up to 7 days. For older ones, search the controller's log for ${matchLabelOf(matchId)}.`;
  return new StadionError("Refused", `found no match ${oneLine(matchId)} in namespace ${namespace}. ${kept}`);
}

/** The match's server, whatever it hosts by now. Undefined if it has gone, or is in another cluster. */
export async function serverOf(
  client: Reader,
  { namespace, gameServerName, matchUid }: FoundMatch,
): Promise<GameServer | undefined> {
  const server = await unlessNotFound(client.get(GAMESERVERS, namespace, gameServerName));
  return server?.metadata.uid === serverUidOf(matchUid) ? server : undefined;
}

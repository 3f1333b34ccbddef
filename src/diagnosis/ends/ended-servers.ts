/** Finds ended game servers by their labels, in records and in the local cluster's kept logs. */
import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Ending, GameServerRecord } from "#api/endings/record.ts";
import { type Labels, labelSelectorMatcher, parseLabelSelector } from "#api/meta/label-selector.ts";
import type { AgentEndedPod } from "#local/agent.ts";
import { recordedEndings, type Source } from "../source.ts";

export interface EndedServer {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string | undefined;
  readonly fleet: string | undefined;
  /** Milliseconds since the epoch. */
  readonly endedAt: number;
  readonly ending?: Ending;
  readonly log?: AgentEndedPod;
}

/** False for a selector that only names fleets or sets, or only excludes. It would match ended servers by the hundred. */
export const isAboutMatch = (selector: string): boolean =>
  parseLabelSelector(selector).some(
    ({ key, operator }) =>
      operator !== "NotIn" && operator !== "DoesNotExist" && key !== FLEET_LABEL && key !== GAMESERVERSET_LABEL,
  );

/** A record does not have the labels of its server's template. */
const labelsOf = ({ fleetName, gameServerSetName, labels }: Ending): Labels => ({
  ...(fleetName && { [FLEET_LABEL]: fleetName }),
  ...(gameServerSetName && { [GAMESERVERSET_LABEL]: gameServerSetName }),
  ...labels,
});

/** Matches a record by its own labels and by its server's, which the API server cannot do for every record. */
export function recordMatcher(selector: string): (record: GameServerRecord) => boolean {
  const matches = labelSelectorMatcher(parseLabelSelector(selector));
  return ({ metadata, spec }) => matches({ ...labelsOf(spec), ...metadata.labels });
}

/** A kept log can lack its server's UID. */
export const isLogOf = (log: AgentEndedPod, name: string, uid: string | undefined): boolean =>
  log.name === name && (!log.serverUid || !uid || log.serverUid === uid);

/** Newest first, without the servers whose UIDs are in `listed`. Without a namespace, those of all. */
export async function findEnded(
  source: Source,
  namespace: string | undefined,
  selector: string,
  listed: readonly (string | undefined)[],
): Promise<EndedServer[]> {
  const [records, allLogs] = await Promise.all([recordedEndings(source, namespace), source.keptLogs()]);
  const logs = new Set(allLogs.filter((log) => namespace === undefined || log.namespace === namespace));
  const ended = records.map(({ namespace, ending }): EndedServer => {
    const { gameServerName: name, gameServerUID: uid, fleetName: fleet } = ending;
    const log = logs.values().find((each) => each.namespace === namespace && isLogOf(each, name, uid));
    if (log) logs.delete(log);
    return { namespace, name, uid, fleet, endedAt: Date.parse(ending.endedAt), ending, log };
  });
  for (const log of logs) {
    const { namespace, name, serverUid: uid, fleet, endedAt = 0 } = log;
    if (log.labels) ended.push({ namespace, name, uid, fleet, endedAt, log });
  }
  const matches = labelSelectorMatcher(parseLabelSelector(selector));
  const shown = new Set(listed);
  return ended
    .filter(({ uid, ending, log }) => !shown.has(uid) && matches({ ...log?.labels, ...(ending && labelsOf(ending)) }))
    .sort((a, b) => b.endedAt - a.endedAt);
}

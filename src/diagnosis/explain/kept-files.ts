/** Finds the files that a local cluster has kept of an ended server. */
import type { AgentEndedPod } from "#local/agent.ts";
import type { FoundMatch } from "../ends/find-match.ts";
import type { Source } from "../source.ts";

export type KeptFiles = Pick<NonNullable<AgentEndedPod["files"]>, "folder" | "omitted">;

/** Undefined if the server changed no files of a copied build, or its Pod is not gone yet. */
export async function keptFilesOf(source: Source, uid: string | undefined): Promise<KeptFiles | undefined> {
  return uid ? filesOf((await source.keptLogs()).find(({ serverUid }) => serverUid === uid)) : undefined;
}

/** The files of a match's server. A match without a record gets none if its server has failed in a later match. */
export async function keptFilesOfMatch(source: Source, match: FoundMatch): Promise<KeptFiles | undefined> {
  if (match.ending || match.state !== "Ended") return keptFilesOf(source, match.ending?.gameServerUID);
  const since = Date.parse(match.startedAt ?? "");
  // Several servers can have had the name. The list has the newest first.
  const pod = (await source.keptLogs()).findLast(
    ({ namespace, name, endedAt = 0 }) =>
      namespace === match.namespace && name === match.gameServerName && endedAt >= since,
  );
  return pod?.kind === "match" || pod?.kind === "other" ? filesOf(pod) : undefined;
}

const filesOf = (pod: AgentEndedPod | undefined): KeptFiles | undefined =>
  pod?.files && { folder: pod.files.folder, omitted: pod.files.omitted };

/** Finds the files that a local cluster has kept of a failed server. */
import type { AgentEndedPod } from "#local/agent.ts";
import type { Source } from "../source.ts";

export type KeptFiles = Pick<NonNullable<AgentEndedPod["files"]>, "folder" | "omitted">;

/** Undefined if the server changed no files of a copied build, or its Pod is not gone yet. */
export async function keptFilesOf(source: Source, uid: string | undefined): Promise<KeptFiles | undefined> {
  const files = uid ? (await source.keptLogs()).find(({ serverUid }) => serverUid === uid)?.files : undefined;
  return files && { folder: files.folder, omitted: files.omitted };
}

/** Persists pending changes across sidecar restarts. */
import { readFile } from "node:fs/promises";
import { isJsonObject, type JsonObject, parseJson, stringifyJson } from "#api/meta/json.ts";
import type { Logger } from "#runtime/logger.ts";
import { writePrivateFile } from "#runtime/private-file.ts";
import { initialState, restoreChanges, type StoredChanges, storedAsJson } from "../writes/stored-changes.ts";

export interface SidecarState {
  /** True if the sidecar restarted. */
  readonly resumed: boolean;
  readonly kept: StoredChanges;
  /** A no-op without a state file. A call whose write is slow is then acknowledged anyway. */
  readonly keep: (content: StoredChanges) => Promise<void>;
}

/**
 * Restores `file`, and saves this process's initial state before any API write. An empty path disables persistence.
 * Unreadable state is discarded and disk errors are logged; neither stops the server.
 */
export async function openSidecarState(file: string, log: Logger): Promise<SidecarState> {
  if (!file) return { resumed: false, kept: initialState(), keep: async () => {} };
  const saved = await readSaved(file, log);
  const kept = restoreChanges(saved, log);
  const keep = (content: StoredChanges): Promise<void> => writePrivateFile(file, stringifyJson(storedAsJson(content)));
  await keep(kept).catch((error: unknown) => log.error({ error, file }, "the SDK server cannot persist changes"));
  return { resumed: saved !== undefined, kept, keep };
}

async function readSaved(file: string, log: Logger): Promise<JsonObject | undefined> {
  try {
    const saved = parseJson(await readFile(file, "utf8"));
    return isJsonObject(saved) ? saved : {};
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    log.error({ error, file }, "discarding unreadable changes saved by the previous SDK server");
    return {};
  }
}

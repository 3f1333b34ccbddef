import { writeFileSync } from "node:fs";
import { attempt } from "#api/meta/attempt.ts";
import { procFile } from "#supervision/process-tree.ts";

const FIRST_TO_BE_KILLED = "1000";

/**
 * Changes how readily the kernel kills these processes. Any user may raise the score of their processes, and lower it
 * again to the one that they inherited.
 */
export function preferToKill(pids: readonly number[], isPreferred: boolean): void {
  const score = isPreferred ? FIRST_TO_BE_KILLED : procFile(process.pid, "oom_score_adj");
  // The process may have exited.
  for (const pid of pids) attempt(() => writeFileSync(`/proc/${pid}/oom_score_adj`, score));
}

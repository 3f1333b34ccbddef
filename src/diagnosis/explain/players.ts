/** Finds what `--players-command` has found out or decided, in the game's log. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { describeFailedStop } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { emptySeconds, lastQueryProblem, noAnswerLine, SEARCHED_LINES, silentSeconds } from "#wrapper/player-log.ts";
import type { Source } from "../source.ts";
import { adviceFor } from "./advice.ts";
import type { Remedy } from "./remedy.ts";

const SILENT_ADVICE =
  "Look for a hang in the game's output. If it was only busy, as with a map change or a save, raise --max-silent-seconds.";

interface Limit {
  readonly summary: string;
  readonly advice: string | undefined;
}

type Cause = Partial<Pick<Ending, "reason" | "stopFailure">>;

/** Undefined unless one of the wrapper's limits explains the end. */
export function explainLimit({ reason, stopFailure }: Cause, output: string | undefined): Limit | undefined {
  const silent = reason === "HealthTimeout" && silentSeconds(output);
  if (silent)
    return { summary: `The game stopped answering --players-command for ${silent} seconds`, advice: SILENT_ADVICE };
  const empty = reason === "Completed" && emptySeconds(output);
  if (!empty) return undefined;
  return {
    summary: `The wrapper ended the match: it had no players for ${empty} seconds${describeFailedStop(stopFailure)}`,
    advice: adviceFor({ reason, stopFailure }),
  };
}

/** Adds a limit's explanation. A bad node keeps its advice, because the limit is then only a symptom. */
export const explainedBy = <T extends Remedy>(found: T, limit: Partial<Limit> | undefined): T => ({
  ...found,
  ...limit,
  ...(found.badNodes && { advice: found.advice }),
});

/** Why a running game is not Ready, if its wrapper is waiting for an answer. */
export async function queryProblem(
  source: Source,
  { metadata, spec, status }: GameServer,
): Promise<string | undefined> {
  if (status?.state !== "Scheduled") return undefined;
  const log = await source.log(metadata.namespace ?? "", metadata.name ?? "", spec.container, SEARCHED_LINES);
  const problem = lastQueryProblem(log);
  return problem && `the game is running, but ${noAnswerLine(problem)}`;
}

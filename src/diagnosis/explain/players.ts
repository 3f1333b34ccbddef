/** Explains what `--players-command` has found out or decided. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";
import { describeFailedStop } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { lastQueryProblem, noAnswerLine, SEARCHED_LINES } from "#wrapper/player-log.ts";
import type { Source } from "../source.ts";
import { adviceFor } from "./advice.ts";
import type { Remedy } from "./remedy.ts";

const SILENT_ADVICE =
  "Look for a hang in the game's output. If it was only busy, as with a map change or a save, raise --max-silent-seconds.";

export interface Limit {
  readonly summary: string;
  readonly advice: string | undefined;
}

type Cause = Partial<Pick<Ending, "reason" | "stopFailure" | "gracePeriodEnded">>;

/** Undefined unless one of the wrapper's limits explains the end. */
export function explainLimit(
  { reason, stopFailure, gracePeriodEnded }: Cause,
  verdict: WrapperVerdict | undefined,
): Limit | undefined {
  const { limit, seconds } = verdict ?? {};
  if (reason === "HealthTimeout" && limit === "Silent")
    return { summary: `The game stopped answering --players-command for ${seconds} seconds`, advice: SILENT_ADVICE };
  if (reason !== "Completed" || limit !== "Empty") return undefined;
  return {
    summary: `The wrapper ended the match: it had no players for ${seconds} seconds${describeFailedStop(stopFailure, gracePeriodEnded)}`,
    advice: adviceFor({ reason, stopFailure, gracePeriodEnded }),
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

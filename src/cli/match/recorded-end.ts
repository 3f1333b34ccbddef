/** Adds what the records say to the error for a match that the match service has forgotten. */
import { oneLine } from "#api/meta/printable.ts";
import { StatusError } from "#api/meta/status.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { describeCause } from "#diagnosis/ends/describe-end.ts";
import { lastRecordOf } from "#diagnosis/ends/find-match.ts";
import type { MatchName } from "#diagnosis/ends/find-refusal.ts";
import type { Source } from "#diagnosis/source.ts";
import { errorInfoIn } from "#operations/allocation-failure.ts";
import { shellWord } from "#operations/hints.ts";

/** Adds the recorded end to the error. It stays an error, because a later match with the ID may have completed. */
export async function withRecordedEnd(source: Source, name: MatchName, error: unknown): Promise<unknown> {
  if (!(error instanceof StatusError) || errorInfoIn(error)?.reason !== "MATCH_NOT_FOUND") return error;
  const ending = await lastRecordOf({ ...source, warn: () => {} }, name).catch(() => undefined);
  if (!ending) return error;
  const { gameServerName, fleetName, matchEndedAt, endedAt } = ending;
  const time = (matchEndedAt ? ` at ${matchEndedAt}` : `, noticed at ${endedAt}`).replace(/\.\d+/, "");
  const flags = `${fleetName ? ` --fleet ${fleetName}` : ""}${namespaceFlag(name.namespace)}`;
  const lines = [
    error.message,
    `A match with this ID ended on server ${gameServerName}${time}: ${describeCause(ending)}. A later one may have had the ID too.`,
    `"stadion why" explains it: ${source.commandPrefix} why --match-id ${shellWord(name.matchId)}${flags}`,
  ];
  return new StatusError({ ...error.status, message: lines.map(oneLine).join("\n") });
}

/** Reads or follows the log of one match. */
import { existsSync } from "node:fs";
import { badRequest, statusError } from "#api/meta/status.ts";
import { OMISSION } from "./ended-logs.ts";
import { endOfLog, offsetOf } from "./log-positions.ts";
import { FOLLOW_MS, type Follow, type LogChunk, type LogSelection, readLog } from "./log-reader.ts";
import type { MatchLogs, Section } from "./match-logs.ts";

type Following = Omit<Follow, "ended"> | undefined;

/** Rejects with NotFound if the log is not kept, and with BadRequest if it is mixed with that of other matches. */
export async function readMatchLog(
  logs: MatchLogs,
  matchUid: string,
  selection: LogSelection,
  follow: Following,
): Promise<AsyncIterable<LogChunk>> {
  const section = logs.openSection(matchUid);
  const kept = section ? undefined : (await logs.kept.list()).find(({ match }) => match?.matchUid === matchUid);
  if ((section ?? kept)?.match?.sharesOutput) throw badRequest("its output is mixed with that of other matches");
  if (section) return readSection(logs.fileOf(section), section, selection, follow);
  const [copy] = kept?.runs ?? [];
  if (!kept || !copy) throw statusError("NotFound", "its log was not kept");
  const file = logs.kept.fileOf(kept.uid, copy.container, copy.run);
  const { from, limitBytes } = selection;
  // Positions remain those of the game's own log, in which a reader may have begun.
  const { older = "", offset = 0 } = kept.logEnd ?? {};
  const shift = offset - copy.bytes;
  const chunks = readLog(
    file,
    from ? { limitBytes, startAt: from.older === older ? from.offset - shift : 0 } : selection,
  );
  return (async function* () {
    for await (const chunk of chunks) yield { ...chunk, next: { older, offset: chunk.next.offset + shift } };
  })();
}

async function* readSection(
  file: string,
  section: Section,
  selection: LogSelection,
  follow: Following,
): AsyncGenerator<LogChunk> {
  const ended = (): boolean => section.end !== undefined || section.match.sharesOutput;
  // A game that the allocation starts has no log yet.
  while (!existsSync(file)) {
    if (!follow || ended()) return;
    await follow.clock.sleep(FOLLOW_MS, follow.signal);
  }
  const startAt = offsetOf(file, section.start);
  if (section.lacksStart && !selection.from && selection.tailLines === undefined)
    yield { offset: startAt, bytes: OMISSION, next: section.start };
  for await (const chunk of readLog(file, { ...selection, startAt }, follow && { ...follow, ended })) {
    const { end, match } = section;
    if (match.sharesOutput || (end && existsSync(file) && end.rotation !== endOfLog(file).rotation)) return;
    const left = (end?.offset ?? Number.POSITIVE_INFINITY) - chunk.offset;
    yield { ...chunk, bytes: chunk.bytes.subarray(0, Math.max(0, left)) };
    if (left <= chunk.bytes.length) return;
  }
}

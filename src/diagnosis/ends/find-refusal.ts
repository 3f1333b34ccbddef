/** Finds the refused call of a match ID, and says how far back a search for the ID could look. */
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import { oneLine } from "#api/meta/printable.ts";
import { timeText } from "#api/meta/time.ts";
import { StadionError } from "#operations/errors.ts";
import { storedIdOf } from "#rules/match/history.ts";
import { systemClock } from "#runtime/clock.ts";
import { decideRefusals, describeRefusal, type Refusal } from "../allocations/decide-refusals.ts";
import { optional, type Source } from "../source.ts";
import type { HistoryReport } from "./match-history.ts";

export interface MatchName {
  readonly namespace: string;
  readonly matchId: string;
  readonly fleet?: string | undefined;
}

/** The ID has no match, because its call was refused. */
export class RefusedMatchError extends StadionError {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    const { matchId, time } = refusal;
    const what = `its request was refused at ${timeText(Date.parse(time))}, ${describeRefusal(refusal)}`;
    super("Refused", oneLine(`found no match ${matchId}: ${what}`));
    this.refusal = refusal;
  }
}

interface Search {
  /** The latest with that ID. */
  readonly refusal: Refusal | undefined;
  /** A sentence that says which refusals were searched. */
  readonly reach: string;
}

export async function findRefusal(source: Source, { namespace, matchId, fleet }: MatchName): Promise<Search> {
  let isReadable = true;
  const warn = (message: string): void => {
    isReadable = false;
    source.warn(message);
  };
  const demands = await optional(
    { ...source, warn },
    "AllocationDemands",
    source.client.list(ALLOCATIONDEMANDS, { namespace }),
  );
  const { refusals, since, isPartial } = decideRefusals(demands, systemClock.now());
  const id = storedIdOf(matchId);
  // A request that is invalid, or selects several fleets, has none.
  const found = refusals.find((each) => each.matchId === id && (!fleet || (each.fleet ?? fleet) === fleet));
  const partial = isPartial ? ", except those of allocators that are not upgraded yet" : "";
  const reach = isReadable
    ? `Refused requests were searched back to ${timeText(since)}${partial}.`
    : "Refused requests were not searched.";
  return { refusal: found && { ...found, matchId }, reach };
}

/** The error for an ID that has no match. `history` is undefined if it was not read. */
export async function noMatchError(
  source: Source,
  name: MatchName,
  history: HistoryReport | undefined,
): Promise<StadionError> {
  const { refusal, reach } = await findRefusal(source, name);
  if (refusal) return new RefusedMatchError(refusal);
  const [start, ...gaps] = history?.gaps ?? [];
  const withGaps = gaps.length > 0 ? `, with gaps that "match list --ended" shows` : "";
  const lines = [
    `found no match ${oneLine(name.matchId)} in namespace ${name.namespace}, and no refused request for it.`,
    start
      ? `Ended matches are known since ${timeText(Date.parse(start.to))}${withGaps}.`
      : "No history of ended matches was found.",
    reach,
  ];
  return new StadionError("Refused", lines.join("\n"));
}

/** What the pages show of a diagnosis. */
import type { Problem } from "#diagnosis/problems/problem.ts";
import { type AllocationStatus, causeTitleOf, explainsState } from "#rules/allocation/allocation-status.ts";
import type { Answer, Page } from "./protocol.ts";
import { paginate, shorten } from "./summaries.ts";

export const MAX_PROBLEMS = 20;
const MAX_CAUSES = 4;
const MAX_FLEETS = 8;

export const problemPage = (problems: readonly Problem[]): Page<Problem> =>
  paginate(
    problems.flatMap((each) => (each.isSymptom ? [] : { ...each, message: shorten(each.message) })),
    1,
    MAX_PROBLEMS,
  );

/** With `key`, only what concerns that fleet is listed. */
export function answerOf({ state, summary, causes, fleets }: AllocationStatus, key?: string): Answer {
  const rows = fleets
    .map((row) => ({ ...row, uid: `${row.namespace}/${row.name}`, title: causeTitleOf({ causes }, row) }))
    .filter((row) => row.cause || row.served + row.refused + row.waiting + row.noRoom > 0)
    .filter(({ uid }) => !key || uid === key);
  const shown = causes
    .filter((cause) => !key || cause.fleets.includes(key))
    .map(({ fleets, message, ...cause }) => ({
      ...cause,
      key: `${cause.reason} ${fleets[0]}`,
      message: shorten(message),
      affectsFleets: explainsState(fleets, state),
    }));
  return { state, summary, causes: paginate(shown, 1, MAX_CAUSES), fleets: paginate(rows, 1, MAX_FLEETS) };
}

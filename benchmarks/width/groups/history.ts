/** A history of matches. At ten times its usual size, it is full. */
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { DEFAULT_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import { order } from "#api/meta/object-order.ts";
import { fillHistory } from "../../fleets/stored-ends.ts";
import { command, dashboardStart, type Group, page, typing } from "../row.ts";

export const history: Group = {
  name: "history",
  size: DEFAULT_HISTORY_LIMIT / 10,
  counts: "stored ends",
  setUp: async (stage) => {
    await fillHistory(stage.api, stage.size);
    const { items } = await stage.api.list(MATCHHISTORIES, { namespace: "default" });
    // The controller deletes the oldest entries of a full history.
    const ends = items.flatMap(({ spec }) => spec.ends).sort((a, b) => order(a.endedAt ?? "", b.endedAt ?? ""));
    const { match = "", server = "", matchUid = "" } = ends[Math.floor(ends.length / 2)] ?? {};
    Object.assign(stage.names, { match, server, uid: matchUid });
  },
  rows: [
    dashboardStart,
    ...page("matches"),
    ...page("matches", "q={match}"),
    ...page("matches", "hours=12&outcome=Failed"),
    ...page("match", "name={server}&uid={uid}"),
    ...typing("{match}"),
    command("match list --ended"),
    command("match list --ended --outcome Failed -o json"),
    command("match get --server {server} --uid {uid}"),
    command("why --match-id {match}"),
  ],
};

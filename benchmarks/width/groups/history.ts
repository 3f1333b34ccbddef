/** A history of matches. At ten times its usual size, it is full. */
import { MATCHHISTORIES } from "#api/endings/history.ts";
import { DEFAULT_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import { fillHistory } from "../../fleets/stored-ends.ts";
import { command, dashboardStart, type Group, page, typing } from "../row.ts";

export const history: Group = {
  name: "history",
  size: DEFAULT_HISTORY_LIMIT / 10,
  counts: "stored ends",
  setUp: async (stage) => {
    await fillHistory(stage.api, stage.size);
    const { items } = await stage.api.list(MATCHHISTORIES, { namespace: "default", limit: 1 });
    const { match = "", server = "", matchUid = "" } = items[0]?.spec.ends[0] ?? {};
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

/** A fleet of a fixed size that has played many matches. Every fifth has failed. */
import { askForState } from "#tests/controller-harness/changes.ts";
import { addFleet, byId, fleetOf, inParallel, nameMatch, startMatch, untilFull } from "../fleets.ts";
import { client, command, dashboardStart, type Group, grpc, metrics, page } from "../row.ts";
import type { Stage } from "../stage.ts";

const fleet = "duel";
const SERVERS = 40;

export const endedMatches: Group = {
  name: "ended-matches",
  size: 120,
  counts: "ended matches",
  setUp: async (stage) => {
    stage.simulateNodes(10 * SERVERS);
    await addFleet(stage, fleetOf(fleet, SERVERS));
    // It shows only the ends that it has seen.
    await stage.dashboard.start();
    await inParallel(stage.size, async (index) => {
      const match = await startMatch(stage, { fleet });
      await askForState(stage.api, match.name, index % 5 === 0 ? "Unhealthy" : "Shutdown");
      if (index === 1) stage.names.completed = match.matchId ?? "";
    });
    stage.ended.push(...stage.matches.splice(0));
    await untilFull(stage, fleet);
    nameMatch(stage, stage.endedMatch(0));
  },
  rows: [
    ...page("overview"),
    ...page("ended"),
    ...page("matches", "state=Ended"),
    ...page("match", "name={server}&uid={uid}"),
    dashboardStart,
    command("status"),
    command("why duel"),
    command("why --match-id {match}"),
    command("why {server}"),
    command("get gameserverrecords"),
    command("describe fleet duel"),
    command("match get {match}"),
    command("match wait {completed}"),
    client("getMatch by ID", (stage, index) => stage.allocator.getMatch(byId(stage.endedMatch(index)))),
    client("waitForStop", (stage, index) => stage.allocator.waitForStop(stage.endedMatch(index))),
    client("endedMatches", hearAllEnds, 1),
    client("allocate", (stage) => startMatch(stage, { fleet })),
    grpc("resolveMatch", (stage, index) => byId(stage.endedMatch(index))),
    metrics,
  ],
};

async function hearAllEnds({ allocator, ended }: Stage): Promise<void> {
  const open = new Map(ended.map((match) => [match.matchUid, match]));
  for await (const { matchUid } of allocator.endedMatches(() => open.values(), { signal: AbortSignal.timeout(60_000) }))
    if (open.delete(matchUid) && open.size === 0) return;
}

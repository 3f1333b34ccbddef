/** Lookups that miss the cache share their requests to the API server. */
import { expect, test } from "vitest";
import { blind } from "#tests/controller-harness/allocation.ts";
import { openMatches } from "#tests/controller-harness/matches.ts";

const IDS = ["a", "b", "c"];
const subsets = Array.from({ length: 2 ** IDS.length }, (_, bits) => IDS.filter((_, at) => bits & (1 << at)));

test.each(["matchId", "world"])("a caller finds its match by %s, whichever other callers leave", async (field) => {
  const { allocate, replica, world } = await openMatches(...IDS);
  const { start } = await replica(blind);
  const servers = new Map<string, string | undefined>();
  for (const id of IDS)
    servers.set(id, (await allocate(field === "world" ? { exclusiveKey: id } : { matchId: id })).gameServerName);
  const find = (id: string, signal?: AbortSignal) =>
    start.call("getMatch", { [field]: id }, { signal }).then(({ gameServerName }) => gameServerName, String);

  for (const leaving of subsets) {
    // The others wait behind this lookup, and are then sent together.
    const first = find("a");
    const gone = new AbortController();
    const staying = IDS.filter((id) => !leaving.includes(id));
    const left = leaving.map((id) => find(id, gone.signal));
    const found = Promise.all(staying.map((id) => find(id)));
    await world.settle();
    gone.abort(new Error("the caller left"));
    expect(await world.until(found), `without ${leaving}`).toEqual(staying.map((id) => servers.get(id)));
    await world.until(Promise.all([first, ...left]));
    await world.clock.advance(1000);
  }
});

/** Single pages of matches, and the filter for free seats. */
import { expect } from "vitest";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Cluster, POLL } from "../clusters.ts";
import type { Client } from "../driver.ts";
import type { Scenarios } from "../scenarios.ts";

/** The names of the servers on each page. */
async function pagesOf(client: Client, pageSize: number): Promise<string[][]> {
  const pages: string[][] = [];
  let pageToken = "";
  do {
    const page = await client.listMatchesPage({ pageSize, pageToken });
    pages.push(page.matches.map(({ name }) => name));
    pageToken = page.nextPageToken;
  } while (pageToken);
  return pages;
}

export const PAGES: Scenarios = {
  async "a list can be limited to matches with free seats, which can then be joined"(open) {
    const endpoint = await (await Cluster.open("a", "b")).endpoint();
    const client = await open({ url: endpoint.url });
    await client.allocate({ matchId: "crowded", seats: { players: ["p", "q", "r"] } });
    await client.allocate({ matchId: "quiet" });
    await expect.poll(async () => (await client.listMatchesPage({ freeSeats: 1 })).matches, POLL).toHaveLength(2);
    const page = await client.listMatchesPage({ freeSeats: 2 });
    const matches = [{ matchId: "quiet", matchIdLabels: ["quiet"], endpoint: endpoint.url }];
    expect(page).toMatchObject({ matches, nextPageToken: "", unreachable: [] });
    expect(await client.listMatches({ freeSeats: 2 })).toMatchObject({ matches });
    expect(await client.listMatches({ freeSeats: 1, list: "guests" })).toEqual({ matches: [] });
    const { name, matchUid } = page.matches[0] ?? {};
    expect(await client.joinMatch({ name, matchUid }, { players: ["s", "t"] })).toMatchObject({ matchId: "quiet" });
    await client.listMatchesPage({ freeSeats: 0, list: "players" });
    expect(Object.keys(endpoint.posts.at(-1)?.body ?? {}).filter((key) => /^(freeSeats|list)$/.test(key))).toEqual([]);
    await expect(client.listMatchesPage({ pageToken: "?" })).rejects.toMatchObject({ kind: "InvalidRequest" });
  },

  async "pages have each match of several clusters once, and name what is missing"(open) {
    const [eu, us] = [await Cluster.open("a", "b", "b-2", "e"), await Cluster.open("c", "d", "f")];
    const [hub, down] = [await Cluster.open(), `127.0.0.1:${await freePort()}`];
    await hub.forwardTo({ us, asia: down });
    const url = [await eu.serve(), await us.serve()];
    const client = await open({ url });
    for (let count = 0; count < 7; count++) await client.allocate();
    await expect.poll(() => pagesOf(client, 3), POLL).toEqual([["a", "b-2", "b"], ["c", "d", "e"], ["f"]]);
    const wider = await open({ url: [`http://${down}`, ...url, await hub.serve()] });
    expect((await pagesOf(wider, 2)).flat()).toEqual(["a", "b-2", "b", "c", "d", "e", "f"]);
    expect([...(await wider.listMatchesPage()).unreachable].sort()).toEqual(["asia", `http://${down}`]);
    const cut = await open({ url: [`http://${down}`, `http://${down}/`] });
    await expect(cut.listMatchesPage()).rejects.toMatchObject({ kind: "Unavailable" });
  },
};

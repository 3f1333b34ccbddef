/**
 * The dashboard's list of matches, with and without a history.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import { MATCHHISTORIES, type StoredEnd } from "#api/endings/history.ts";
import { LOG_URL_ANNOTATION } from "#api/endings/log-link.ts";
import { statusError } from "#api/meta/status.ts";
import { HOUR_MS, type MatchesView } from "#dashboard/match-protocol.ts";
import { reportOf } from "#diagnosis/ends/match-history.ts";
import type { Client } from "#kube/client.ts";
import { describeMatch } from "#rules/match/describe.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { setUp } from "./fixture.ts";

const NOW = Date.now();
const ago = (hours: number): string => new Date(NOW - hours * HOUR_MS).toISOString();

const end = (match: string, hours: number, facts: Partial<StoredEnd> = {}): StoredEnd => ({
  ...{ matchUid: `uid-${match}/1`, server: `server-${match}`, fleet: "arena", match },
  ...{ startedAt: ago(hours + 0.1), endedAt: ago(hours), cause: "Completed", stop: "Clean", ...facts },
});

const addPage = (client: Client, name: string, since: number, until: number, ends: StoredEnd[], follows?: string) =>
  client.create(MATCHHISTORIES, {
    apiVersion: "stadion.dev/v1",
    kind: MATCHHISTORIES.kind,
    metadata: { namespace: "default", name },
    spec: { follows, since: ago(since), until: ago(until), ends },
  });

const listing = (...ids: string[]) => ({ matches: { items: ids.map((matchId) => ({ matchId })) } });

async function allocate(client: Client, matchId: string) {
  const idle = await client.create(GAMESERVERS, storedServer({ name: `server-${matchId}` }));
  const request = { metadata: matchMetadata({ mode: "ranked" }, {}, matchId) };
  return client.update(GAMESERVERS, transition(idle, { type: "Allocate", request, now: NOW }));
}

test("filters the history by time, fleet and outcome, with the totals and gaps of the CLI", {
  tags: "main",
}, async () => {
  const { client, call, expectFrame } = await setUp();
  const crashed = end("m-10", 8, { cause: "Crashed", stop: "None" });
  const killed = end("m-2", 2, { fleet: "duel", stop: "Failed", stopFailure: "Killed", stopExitCode: 137 });
  const pages = [
    await addPage(client, "1", 40, 7, [end("m-1", 30), crashed]),
    await addPage(client, "2", 5, 2, [crashed, killed]),
  ];
  const shows = async (query: string, view: object) =>
    (await expectFrame(`view=matches&${query}`, { view })).view as MatchesView;
  const gap = { from: Date.parse(ago(7)), to: Date.parse(ago(5)) };
  const { hours } = await shows("", {
    ...listing("m-2", "m-10", "m-1"),
    fleets: ["arena", "duel"],
    history: { gaps: { items: [gap, { to: Date.parse(ago(40)) }] } },
  });
  for (const since of [3, 12, 168])
    await shows(`hours=${since}`, { totals: reportOf(pages, { since: NOW - since * HOUR_MS }).totals });
  await shows("hours=3", { totals: { atLeast: false, failedStops: 1 }, history: { gaps: { total: 0 } } });
  await shows("fleet=arena", listing("m-10", "m-1"));
  await shows("outcome=Completed", listing("m-2", "m-1"));
  await shows("state=Failed", listing("m-10"));
  await shows("q=m-1", listing("m-1", "m-10"));
  await shows("q=match=m-1 fleet=arena", listing("m-1"));
  const [first, second, ...others] = hours.filter(({ outcomes }) => Object.values(outcomes).some(Boolean));
  expect([first?.outcomes.Failed, second?.outcomes.Completed, others]).toEqual([1, 1, []]);
  expect(hours.filter(({ hasGap }) => hasGap).map(({ start }) => start)).toEqual(
    [7, 6, 5].map((each) => (Math.floor(NOW / HOUR_MS) - each) * HOUR_MS),
  );
  await shows(`hour=${first?.start}`, listing("m-10"));
  expect((await call("/api/view?view=matches&hours=-1")).text).toContain("hours must be");

  const match = { matchId: "m-2", stop: "Failed (Killed)", detail: expect.stringMatching(/killed.*137/) };
  await expectFrame("view=match&namespace=default&name=server-m-2&uid=uid-m-2/1", { view: { match } });
  for (const uid of ["uid-m-2", ""])
    await expectFrame(`view=server&namespace=default&name=server-m-2&uid=${uid}`, {
      view: { type: "removed-server", matches: { items: [match] } },
    });
  await client.delete(MATCHHISTORIES, "default", "1");
  await shows("", listing("m-2", "m-10"));
});

test("a match that the watch and the history both know is listed once, with its labels and its stored stop", async () => {
  const { client, expectFrame } = await setUp();
  const server = await allocate(client, "seen");
  await expectFrame("view=matches&q=mode=ranked", { view: listing("seen") });
  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Shutdown" } });
  await expectFrame("view=matches", { view: { matches: { items: [{ stop: "Unknown" }] } } });
  await addPage(client, "1", 1, 0, [end("seen", 0, { matchUid: describeMatch(server).matchUid })]);
  for (const query of ["", "mode=ranked"])
    await expectFrame(`view=matches&q=${query}`, {
      view: { matches: { items: [{ matchId: "seen", stop: "Clean" }] } },
    });
});

test("the page of an earlier match waits for a slow history, and then shows the match", async () => {
  const listed = Promise.withResolvers<void>();
  const { client, expectFrame } = await setUp({
    before: ({ path }) => path.endsWith("/matchhistories") && listed.promise,
  });
  await addPage(client, "1", 2, 0, [end("old", 1)]);
  await expectFrame("view=matches", { view: { history: { missing: expect.stringContaining("loading") } } });
  const query = "view=match&namespace=default&name=server-old&uid=uid-old/1";
  await expectFrame(query, { view: { type: "loading" } });
  listed.resolve();
  await expectFrame(query, { view: { match: { matchId: "old" } } });
});

test.each(["NotFound", "Forbidden"] as const)(
  "works without the history and the metrics API, when listing them fails with %s",
  async (reason) => {
    const { client, expectFrame } = await setUp({
      before: ({ path }) => {
        if (/matchhistories|metrics\.k8s\.io/.test(path)) throw statusError(reason, "refused");
      },
    });
    await allocate(client, "running");
    const history = { missing: expect.stringMatching(/may not list|keeps no/) };
    await expectFrame("view=matches", { forbidden: [], view: { ...listing("running"), history } });
    await expectFrame("view=servers&sort=memory", { forbidden: [], view: { hasResources: false, serverCount: 1 } });
    await expectFrame("view=overview", { view: { unchecked: expect.not.stringMatching(/histor|metrics/) } });
  },
);

test("sorts matches by their wait and load, and its search finds refused requests and traces", async () => {
  const { client, expectFrame } = await setUp();
  const shows = (query: string, view: object) => expectFrame(`view=matches&${query}`, { view });
  await addPage(client, "1", 5, 1, [
    end("slow-load", 4, { times: { waitMs: 10, loadMs: 9000, traceId: "4bf92f35" } }),
    end("long-wait", 3, { times: { waitMs: 20_000, loadMs: 0 } }),
    end("untimed", 2),
  ]);
  const refusal = { matchId: "refused", fleet: "arena", cause: "NO_SERVER", time: ago(1), waitMs: 5000 };
  await client.create(ALLOCATIONDEMANDS, {
    apiVersion: "stadion.dev/v1",
    kind: ALLOCATIONDEMANDS.kind,
    metadata: { namespace: "default", name: "replica-recent" },
    spec: { requests: [], refusals: [refusal] },
  });
  await shows("sort=wait", listing("long-wait", "slow-load", "untimed"));
  await shows("sort=load", listing("slow-load", "long-wait", "untimed"));
  await shows("q=4bf92f35", { ...listing("slow-load"), refused: { refusals: { items: [] } } });
  await shows("q=refused", {
    ...listing(),
    refused: { refusals: { items: [{ ...refusal, time: Date.parse(ago(1)) }] } },
  });
  await expectFrame("view=servers&q=refused", { view: { matchCount: 0, refusalCount: 1 } });
  await shows("q=refused&fleet=duel", { refused: { refusals: { items: [] } } });
});

test("a match's page links to the log store", async () => {
  const { client, expectFrame } = await setUp();
  const page = await addPage(client, "1", 5, 1, [end("a&b", 2, { server: "a", matchUid: "uid/1" })]);
  const annotations = { [LOG_URL_ANNOTATION]: "https://logs.example/{server}?id={matchId}&to={toMs}" };
  await client.update(MATCHHISTORIES, { ...page, metadata: { ...page.metadata, annotations } });
  const logLink = `https://logs.example/a?id=a%26b&to=${Date.parse(ago(2)) + 60_000}`;
  await expectFrame("view=match&namespace=default&name=a&uid=uid/1", { view: { logLink } });
});

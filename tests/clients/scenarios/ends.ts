/** The loop that tells a backend of its matches' ends, and never early. */
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect } from "vitest";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { names } from "#tests/controller-harness/allocation.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Cluster, POLL } from "../clusters.ts";
import type { Loop } from "../driver.ts";
import { type FaultProxy, refusal, success } from "../fault-proxy.ts";
import type { Scenarios } from "../scenarios.ts";

const match = { fleet: "arena", matchId: "m" };
/** No cluster remembers this match. */
const FORGOTTEN = { name: "gone", matchUid: "00000000-0000-4000-8000-000000000000/7", matchId: "forgotten" };
/** One stored result in each client's first JSON form. */
const STORED: Record<string, object> = JSON.parse(
  readFileSync(new URL("stored-results.json", import.meta.url), "utf8"),
);

/** Each match's outcomes so far, by its ID. */
const outcomes = ({ ends }: Loop): string[] => [...new Set(ends.map((end) => `${end.matchId} ${end.outcome}`))].sort();
const hears = (loop: Loop, ...expected: string[]) => expect.poll(() => outcomes(loop), POLL).toEqual(expected);
const reports = (loop: Loop, error: object, about: object = {}) =>
  expect
    .poll(() => loop.problems, POLL)
    .toContainEqual({ error: expect.objectContaining(error), about: expect.objectContaining(about) });

const postsTo = ({ posts }: FaultProxy, method: string) => posts.filter(({ url }) => url === `/matches/${method}`);

async function afterRounds(loop: Loop, count: number): Promise<string[]> {
  await expect.poll(() => loop.rounds, POLL).toBeGreaterThanOrEqual(loop.rounds + count);
  return outcomes(loop);
}

export const ENDS: Scenarios = {
  async "a backend hears of each end with its outcome, until it stops naming the match"(open) {
    const cluster = await Cluster.open("a", "b");
    const url = await cluster.serve();
    const client = await open({ url });
    const [crashed, running] = [await client.allocate(match), await client.allocate({ matchId: "running" })];
    await cluster.crash(crashed.name);
    const loop = client.endedMatches([crashed, running, FORGOTTEN]);
    await hears(loop, "forgotten Unknown", "m Failed");
    const end = { state: "Ended", outcome: "Failed", endReason: "Unhealthy", endCause: "Crashed", hostPort: "" };
    const { name, matchUid } = crashed;
    const repeats = () => loop.ends.filter((each) => each.matchId === "m");
    await expect.poll(() => repeats().length, POLL).toBeGreaterThan(1);
    expect(repeats()[1]).toMatchObject({ ...end, ...match, name, matchUid, namespace: "default", endpoint: url });
    expect(repeats().length).toBeLessThanOrEqual(loop.rounds);
    expect(await client.getMatch(crashed)).toMatchObject(end);
    loop.setOpen([running]);
    await afterRounds(loop, 2);
    loop.ends.length = 0;
    await client.endMatch(running);
    await hears(loop, "running Completed");
    expect(loop.problems).toEqual([]);
  },

  async "cancelling a loop or closing its client ends it, even while it waits"(open) {
    const endpoint = await (await Cluster.open()).endpoint({ isSilent: true });
    const client = await open({ url: endpoint.url, timeoutMs: 600_000 });
    const start = () => [client.endedMatches([FORGOTTEN]), client.endedMatches("hangs")];
    const [cancelled, closed] = [start(), start()];
    await expect.poll(() => [...cancelled, ...closed].every(({ rounds }) => rounds > 0), POLL).toBe(true);
    for (const { done } of cancelled)
      await Promise.all([expect(done).rejects.toMatchObject({ kind: "Cancelled" }), done.cancel()]);
    await client.closeOnly();
    await Promise.all(closed.map(({ done }) => done));
  },
};

export const SLOW_ENDS: Scenarios = {
  async "an end is that of one result: not of the server's next match, and not because of a replacement"(open) {
    const [near, far] = [await Cluster.open("near"), await Cluster.open("far")];
    const url = [await near.serve(), await far.serve()];
    const [client, atNear] = [await open({ url }), await open({ url: url.slice(0, 1) })];
    const first = await atNear.allocate({ matchId: "first" });
    await near.finish("near");
    const lost = await atNear.allocate({ ...match, waitSeconds: 20 });
    const replacement = await client.allocate({ ...match, replaces: lost.name });
    await client.confirm(match);
    const loop = (await open({ url })).endedMatches([first, lost, replacement]);
    await hears(loop, "first Completed");
    expect(await afterRounds(loop, 3)).toEqual(["first Completed"]);
    await near.crash("near");
    await hears(loop, "first Completed", "m Failed");
    await afterRounds(loop, 2);
    expect(loop.ends.filter(({ matchUid }) => matchUid === replacement.matchUid)).toEqual([]);
  },

  async "each room on a shared server gets the end with its own ID, once a round"(open) {
    const cluster = await Cluster.open("a");
    const client = await open({ url: await cluster.serve() });
    const host = await client.allocate(match);
    const guest = await client.allocate({ matchId: "guest", selectors: [{ gameServerState: "Allocated" }] });
    expect(guest.matchUid).toBe(host.matchUid);
    await cluster.crash("a");
    const loop = client.endedMatches([host, guest, host]);
    await expect.poll(() => loop.ends.length, POLL).toBeGreaterThan(3);
    expect(loop.ends.slice(0, 4).map(({ matchId }) => matchId)).toEqual(["m", "guest", "m", "guest"]);
  },

  async "a silent URL keeps its matches open, and hides no other ends"(open) {
    const [near, far] = [await Cluster.open("near"), await Cluster.open("far")];
    const silent = await near.endpoint();
    const client = await open({ url: [silent.url, await far.serve()] });
    const unseen = await (await open({ url: silent.url })).allocate({ matchId: "unseen" });
    const seen = await client.allocate(match);
    const bare = { name: unseen.name, matchUid: unseen.matchUid, matchId: "bare" };
    silent.isSilent = true;
    const loop = client.endedMatches([unseen, bare, seen, FORGOTTEN]);
    await far.crash("far");
    await hears(loop, "m Failed");
    await reports(loop, { kind: "Unavailable" }, { endpoint: silent.url });
    expect(await afterRounds(loop, 8)).toEqual(["m Failed"]);
    silent.isSilent = false;
    await hears(loop, "forgotten Unknown", "m Failed");
    await near.crash("near");
    await hears(loop, "bare Failed", "forgotten Unknown", "m Failed", "unseen Failed");
  },

  async "while a result's URL is down, another that leads to its region reports its end, but not its absence"(open) {
    const [first, second, us] = [await Cluster.open(), await Cluster.open(), await Cluster.open("us-1")];
    for (const hub of [first, second]) await hub.forwardTo({ us });
    const endpoint = await first.endpoint();
    const client = await open({ url: [endpoint.url, await second.serve()] });
    const result = await (await open({ url: endpoint.url })).allocate({ ...match, region: "us", timeoutMs: 60_000 });
    endpoint.always = "dropped";
    await us.crash("us-1");
    const loop = client.endedMatches([result, { ...FORGOTTEN, endpoint: result.endpoint, region: "us" }]);
    await hears(loop, "m Failed");
    expect([await afterRounds(loop, 3), loop.ends[0]?.region]).toEqual([["m Failed"], "us"]);
  },

  async "a result stays open, and is reported, if the client cannot ask its endpoint, region or cluster"(open) {
    const [hub, other] = [await Cluster.open("a"), await Cluster.open("elsewhere")];
    const [url, otherUrl] = [await hub.serve(), await other.serve()];
    const foreign = await (await open({ url: otherUrl })).allocate({ matchId: "foreign" });
    const client = await open({ url: `${url}/` });
    const own = await (await open({ url })).allocate(match);
    await hub.forwardTo({ asia: `127.0.0.1:${await freePort()}` });
    await expect.poll(async () => (await client.listMatchesPage()).unreachable, POLL).toEqual(["asia"]);
    const lost = ["asia", "moon", undefined].map((region) => ({ ...FORGOTTEN, endpoint: url, region }));
    const loop = client.endedMatches([foreign, ...lost, own]);
    await reports(loop, { kind: "InvalidRequest", reason: "UNKNOWN_ENDPOINT" }, { endpoint: otherUrl });
    await reports(loop, { kind: "InvalidRequest", reason: "UNKNOWN_REGION" }, { region: "moon" });
    await reports(loop, { kind: "Unavailable", message: expect.stringContaining("asia") }, { region: "asia" });
    await hub.crash("a");
    await hears(loop, "m Failed");
    expect(await afterRounds(loop, 3)).toEqual(["m Failed"]);
    expect(loop.problems.filter(({ error }) => error.reason === "UNKNOWN_ENDPOINT")).toHaveLength(1);
  },

  async "a running match stays open after its cluster's policy was deleted"(open) {
    const [hub, other] = [await Cluster.open(), await Cluster.open("a")];
    const client = await open({ url: await hub.serve() });
    await hub.forwardTo({ us: other });
    const running = { ...(await client.allocate({ ...match, multiCluster: true })), region: "" };
    await hub.api.client.delete(GAMESERVERALLOCATIONPOLICIES, "default", "us");
    const loop = client.endedMatches([running, FORGOTTEN]);
    await reports(loop, { reason: "UNKNOWN_REGION" });
    await hears(loop, "forgotten Unknown");
    expect(await afterRounds(loop, 3)).toEqual(["forgotten Unknown"]);
  },

  async "a match that no cache has stays open until a lookup settles it"(open) {
    const endpoint = await (await Cluster.open()).endpoint();
    const client = await open({ url: endpoint.url });
    const lookups = () => endpoint.posts.filter(({ url }) => url === "/matches/get");
    const headers = { "stadion-features": "matches,match-check" };
    const responding = (body: object) => ({ status: 200, body: JSON.stringify(body), headers });
    endpoint.byPath.set("/matches/get", "lost");
    const loop = client.endedMatches([{ ...FORGOTTEN, fleet: "arena", world: "w" }]);
    for (const fault of [
      refusal(503, "UNAVAILABLE"),
      { status: 404, body: "no such route" },
      responding({ state: "Running" }),
      responding({ state: "Ended", endReason: "Completed" }),
    ]) {
      await expect.poll(() => lookups().length, POLL).toBeGreaterThan(lookups().length + 1);
      endpoint.byPath.set("/matches/get", fault);
    }
    await expect.poll(() => lookups().length, POLL).toBeGreaterThan(lookups().length + 1);
    expect(loop.ends).toEqual([]);
    endpoint.byPath.clear();
    await hears(loop, "forgotten Unknown");
    expect(lookups().filter(({ body }) => body.matchId || body.fleet || body.world)).toEqual([]);
  },

  async "forgotten matches are looked up ten at a time, until each has its end"(open) {
    const endpoint = await (await Cluster.open()).endpoint();
    const results = names(25).map((matchId, at) => ({ ...FORGOTTEN, matchId, matchUid: `${FORGOTTEN.matchUid}${at}` }));
    const loop = (await open({ url: endpoint.url })).endedMatches(results);
    await hears(loop, ...results.map(({ matchId }) => `${matchId} Unknown`).sort());
    expect(postsTo(endpoint, "get").length).toBeLessThanOrEqual(10 * postsTo(endpoint, "check").length);
  },

  async "an end keeps its outcome when an earlier lookup responds between two rounds"(open) {
    const endpoint = await (await Cluster.open()).endpoint();
    const lookup = Promise.withResolvers<void>();
    endpoint.pathGates.set("/matches/get", lookup.promise);
    // The consumer is still busy with the first end when its round is over.
    const loop = (await open({ url: endpoint.url })).endedMatches([FORGOTTEN], 700);
    await expect.poll(() => postsTo(endpoint, "get"), POLL).not.toEqual([]);
    const end = { state: "Ended", outcome: "Failed", matchUid: FORGOTTEN.matchUid };
    endpoint.byPath.set("/matches/check", success({ ended: [end] }));
    await hears(loop, "forgotten Failed");
    lookup.resolve();
    await expect.poll(() => loop.ends.length, POLL).toBeGreaterThan(2);
    expect(outcomes(loop)).toEqual(["forgotten Failed"]);
  },

  async "a check fits the body size that a proxy must accept"(open) {
    const endpoint = await (await Cluster.open()).endpoint();
    endpoint.byPath.set("/matches/check", success({ ended: [] }));
    // A server's longest name, and a match UID with the largest resource version.
    const results = Array.from({ length: 501 }, (_, at) => ({
      name: String(at).padStart(63, "n"),
      matchUid: `${randomUUID()}/${2n ** 63n - 1n}`,
    }));
    (await open({ url: endpoint.url })).endedMatches(results);
    await expect.poll(() => endpoint.posts.length, POLL).toBeGreaterThan(3);
    expect(Math.max(...endpoint.posts.map(({ bytes }) => bytes))).toBeLessThanOrEqual(64 * 1024);
  },

  async "each bad entry is reported by name, and hides no other end"(open) {
    const cluster = await Cluster.open("a", "b");
    const { token, tokens } = await cluster.acceptToken("read");
    const client = await open({ url: await cluster.serve({ tokens }), token });
    const [good, running] = [await client.allocate(match), await client.allocate({ matchId: "running" })];
    const { endpoint, source } = good;
    const bad = [
      { matchId: "only an ID" },
      { ...FORGOTTEN, endpoint, matchId: "malformed", matchUid: "?" },
      { ...FORGOTTEN, endpoint, matchId: "huge", name: "n".repeat(2 ** 21) },
      { endpoint, source, matchId: "misnamed", name: "other", matchUid: running.matchUid },
    ];
    const forbidden = { ...FORGOTTEN, namespace: "other" };
    const loop = client.endedMatches([running, ...bad, forbidden, { ...FORGOTTEN, namespace: "Bad Name" }, good]);
    for (const { matchId } of bad) await reports(loop, { kind: "InvalidRequest" }, { matchId });
    await reports(loop, { kind: "NotAuthorized" }, { namespace: "other" });
    await reports(loop, {}, { namespace: "Bad Name" });
    // Alone, it must not pass for refused credentials.
    loop.setOpen([forbidden]);
    await afterRounds(loop, 8);
    loop.setOpen([running, ...bad, good]);
    await cluster.crash(good.name);
    await hears(loop, "m Failed");
  },

  async "a result in an earlier form or another language's is followed or reported, and never ends early"(open) {
    const cluster = await Cluster.open("a");
    const client = await open({ url: await cluster.serve() });
    const { endpoint, matchUid = "" } = await client.allocate(match);
    const stored = Object.values(STORED).map((each) => ({
      json: JSON.stringify(each).replaceAll("$ENDPOINT", endpoint).replaceAll("$MATCH_UID", matchUid),
    }));
    const loops = stored.map((each) => client.endedMatches([each]));
    for (const loop of loops) expect(await afterRounds(loop, 2)).toEqual([]);
    const followed = loops.filter(({ problems }) => problems.length === 0);
    expect(followed.length).toBeGreaterThan(0);
    await cluster.crash("a");
    for (const loop of followed) await hears(loop, "m Failed");
    for (const loop of loops.filter((each) => !followed.includes(each)))
      await reports(loop, { kind: "InvalidRequest", message: expect.stringContaining("another language") });
  },

  async "a loop outlasts an allocator without checks, and goes on once it has them"(open) {
    const cluster = await Cluster.open("a");
    const endpoint = await cluster.endpoint({ lacks: ["match-check"] });
    const client = await open({ url: endpoint.url });
    const result = await client.allocate(match);
    await cluster.crash("a");
    const loop = client.endedMatches([result, FORGOTTEN]);
    await reports(loop, { kind: "InvalidRequest", reason: "UNSUPPORTED" }, { endpoint: endpoint.url });
    expect(await afterRounds(loop, 5)).toEqual([]);
    endpoint.lacks = [];
    await hears(loop, "forgotten Unknown", "m Failed");
  },

  async "a loop ends for refused credentials only if every URL refuses them"(open) {
    const [near, far] = [await Cluster.open("near"), await Cluster.open("far")];
    const [first, second] = [await near.endpoint(), await far.endpoint()];
    const client = await open({ url: [first.url, second.url] });
    const refused = await (await open({ url: first.url })).allocate({ matchId: "refused" });
    const accepted = await client.allocate(match);
    first.always = refusal(401, "UNAUTHENTICATED");
    const loop = client.endedMatches([refused]);
    await reports(loop, { kind: "NotAuthorized" }, { endpoint: first.url });
    await afterRounds(loop, 5);
    loop.setOpen([refused, accepted]);
    await far.crash("far");
    await hears(loop, "m Failed");
    second.always = refusal(403, "PERMISSION_DENIED");
    await expect(loop.done).rejects.toMatchObject({ kind: "NotAuthorized" });
  },

  async "a loop fails if its token may not read, also for results of another namespace"(open) {
    const cluster = await Cluster.open("a");
    const { token, tokens } = await cluster.acceptToken();
    const url = await cluster.serve({ tokens });
    const result = await (await open({ url, token })).allocate(match);
    const { done } = (await open({ url, token, namespace: "other" })).endedMatches([result]);
    await expect(done).rejects.toMatchObject({ kind: "NotAuthorized", reason: "PERMISSION_DENIED" });
  },

  async "a loop outlasts lost responses, and a function for the open matches that throws or hangs"(open) {
    const cluster = await Cluster.open("a");
    const [first, second] = [await cluster.endpoint(), await cluster.endpoint()];
    const client = await open({ url: [first.url, second.url], sameCluster: true, timeoutMs: 2000 });
    const result = await client.allocate({ ...match, timeoutMs: 60_000 });
    await cluster.crash("a");
    first.always = "lost";
    second.faults.push("lost", { status: 429, body: "rate limit" }, refusal(503, "UNAVAILABLE"));
    const [throwing, hanging] = [client.endedMatches("throws"), client.endedMatches("hangs")];
    await reports(throwing, { message: expect.stringContaining("the database is down") });
    await reports(hanging, {});
    for (const loop of [throwing, hanging]) loop.setOpen([result]);
    for (const loop of [throwing, hanging]) await hears(loop, "m Failed");
  },

  async "a slow consumer gets every end, among more matches than one request may name"(open) {
    const cluster = await Cluster.open(...names(4));
    const endpoint = await cluster.endpoint();
    const client = await open({ url: endpoint.url });
    const results = await Promise.all(names(4).map((matchId) => client.allocate({ matchId })));
    const [running, ...ended] = results;
    for (const { name } of ended) await cluster.crash(name);
    // The cache has yet to see the allocations of these matches.
    const future = Array.from({ length: 1100 }, (_, at) => ({
      endpoint: endpoint.url,
      name: running?.name,
      matchUid: running?.matchUid?.replace(/\d+$/, String(10 ** 9 + at)),
    }));
    const loop = client.endedMatches([...future, ...results], 700);
    await hears(loop, ...ended.map(({ matchId }) => `${matchId} Failed`));
    await expect.poll(() => loop.ends.length, POLL).toBeGreaterThan(4);
    expect(loop.problems.filter(({ error }) => error.kind === "InvalidRequest")).toEqual([]);
    expect(endpoint.posts.filter(({ url }) => url === "/matches/get")).toEqual([]);
  },
};

/** Lookups that miss the cache share their requests to the API server. */
import { describe, expect, test } from "vitest";
import type { Reader } from "#kube/client.ts";
import { MATCH_LABEL } from "#rules/match/names.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { blind, names, serverOf } from "#tests/controller-harness/allocation.ts";
import { openMatches } from "#tests/controller-harness/matches.ts";
import { FreshReads } from "./fresh-reads.ts";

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

describe("a burst of lookups", () => {
  /** Each request takes 10 ms. Every server exists, and has its name as its match ID. */
  function open(limits = { slots: 2, perSecond: 1000 }) {
    const clock = new FakeClock();
    const sent: { readonly at: number; readonly text: string }[] = [];
    const respond = <T>(text: string, result: T): Promise<T> => {
      sent.push({ at: clock.monotonic(), text });
      return clock.sleep(10).then(() => result);
    };
    const named = (name: string) => serverOf(name, {}, { [MATCH_LABEL]: name });
    const client = {
      get: (_type: unknown, _namespace: string, name: string) => respond(name, named(name)),
      list: (_type: unknown, { labelSelector }: { labelSelector: string }) =>
        respond(labelSelector, { items: labelSelector.split(/[(,)]/).slice(1, -1).map(named) }),
    };
    const reads = new FreshReads(client as unknown as Reader, limits, clock);
    const blank = { namespace: "default", fleet: "", gameServerName: "", matchUid: "", matchId: "", world: "" };
    /** Resolves with the names of the servers, or with the error. */
    const find = (fields: object, signal = new AbortController().signal): Promise<string> =>
      reads
        .servers({ ...blank, ...fields }, signal)
        .then((all) => all.map((each) => each.metadata.name).join(), String);
    const finish = async (lookups: Promise<string>[]): Promise<string[]> => {
      await clock.advance(60_000);
      return Promise.all(lookups);
    };
    return { sent, find, finish };
  }

  test.each([
    ["slots", { slots: 2, perSecond: 1000 }, 10, 2],
    ["rate", { slots: 100, perSecond: 4 }, 1000, 8],
  ])("stays within its %s", async (_, limits, windowMs, most) => {
    const { sent, find, finish } = open(limits);
    const wanted = names(20);
    expect(await finish(wanted.map((gameServerName) => find({ gameServerName })))).toEqual(wanted);
    for (const first of sent)
      expect(sent.filter(({ at }) => at >= first.at && at < first.at + windowMs).length).toBeLessThanOrEqual(most);
  });

  test("by ID shares a few lists with short URLs, and gives each caller only its own server", async () => {
    const { sent, find, finish } = open();
    const ids = names(300).map((name) => name.padStart(63, "x"));
    expect(await finish(ids.map((matchId) => find({ matchId })))).toEqual(ids);
    expect(sent.length).toBeLessThan(10);
    for (const { text } of sent) expect(encodeURIComponent(text).length).toBeLessThan(8000);
  });

  test("sends no request for callers that have left", async () => {
    const { sent, find, finish } = open({ slots: 1, perSecond: 1000 });
    const gone = new AbortController();
    const lookups = ["a", "b", "c"].map((name) =>
      find({ gameServerName: name }, name === "b" ? gone.signal : undefined),
    );
    gone.abort(new Error("left"));
    expect([await finish(lookups), sent.map(({ text }) => text)]).toEqual([
      ["a", "Error: left", "c"],
      ["a", "c"],
    ]);
  });

  test.each([
    ["servers", 200, (gameServerName: string) => ({ gameServerName })],
    ["namespaces", 1100, (name: string) => ({ namespace: name, gameServerName: name })],
  ])("for too many %s is refused in part, and leaves room once it is over", async (_, count, queryOf) => {
    const { find, finish } = open();
    const all = names(count);
    const lookups = all.map((name) => find(queryOf(name)));
    const repeat = find(queryOf(all[10] ?? ""));
    const results = await finish(lookups);
    expect([results[50], await repeat, results.at(-1)]).toEqual([
      all[50],
      all[10],
      expect.stringContaining("too many"),
    ]);
    expect(await finish([find(queryOf("later"))])).toEqual(["later"]);
  });
});

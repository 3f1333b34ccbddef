import { getEventListeners } from "node:events";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { isNamedBy, namesOf } from "#rules/match/decide-match.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import { Deadline } from "#runtime/deadline.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { MAX_PLAIN_ENDS, MatchIndex } from "./match-index.ts";

test("ends without a stored UID have a bound of their own, and displace no other end", { tags: "slow" }, () => {
  const index = new MatchIndex(new FakeClock(), () => false);
  let version = 0;
  /** Plays a match, and returns a function that says whether its end is remembered. */
  const play = (name: string, request: GameServerAllocationSpec = {}): (() => boolean) => {
    const metadata = { namespace: "default", name, uid: name, resourceVersion: `${++version}` };
    const ready = { metadata, spec: {}, status: { state: "Ready" } } as GameServer;
    const running = transition(ready, { type: "Allocate", request, now: version });
    index.add(running);
    index.update({ ...ready, metadata: { ...metadata, resourceVersion: `${++version}` } }, running);
    const names = namesOf(running);
    return () => index.ended({ ...names, matchUid: names.matchUids[0] ?? "" }).length > 0;
  };
  const keyed = play("busy", { idempotencyKey: "key" });
  for (let count = 0; count < 20; count++) play("busy");
  const first = play("first");
  for (let count = 1; count < MAX_PLAIN_ENDS; count++) play(`other-${count}`);
  expect([keyed(), first()]).toEqual([true, true]);
  const last = play("last");
  expect([keyed(), first(), last()]).toEqual([true, false, true]);
});

const ANY = { namespace: "default", fleet: "", gameServerName: "", matchUid: "", matchId: "", world: "" };
const FLEETS = ["arena", "duel"];
const SERVERS = ["a", "b"];
const QUERIES = [
  ...SERVERS.map((gameServerName) => ({ gameServerName })),
  ...["m-1", "m-2"].map((matchId) => ({ matchId })),
  { world: "castle" },
].map((fields) => ({ ...ANY, ...fields }));

function idle(name: string): GameServer {
  const server = serverOf(name);
  return { ...server, metadata: { ...server.metadata, uid: name } };
}

const withId = (id: string): GameServerAllocationSpec => ({ idempotencyKey: id, metadata: matchMetadata({}, {}, id) });
const allocating = (request: GameServerAllocationSpec) => (server: GameServer, now: number) =>
  transition(server, { type: "Allocate", request, now });
const CHANGES = {
  "plain allocation": allocating({}),
  "first ID": allocating(withId("m-1")),
  "second ID": allocating(withId("m-2")),
  world: allocating({ exclusiveKey: "castle" }),
  "other fleet": (server: GameServer): GameServer => ({
    ...server,
    metadata: { ...server.metadata, labels: { ...server.metadata.labels, [FLEET_LABEL]: "duel" } },
  }),
  end: ({ metadata }: GameServer) => idle(metadata.name ?? ""),
};

test("lookups and lists show the running matches under their present names, whichever versions the watch skips", async () => {
  const changes = fc.array(fc.constantFrom(...(Object.keys(CHANGES) as (keyof typeof CHANGES)[])), { maxLength: 2 });
  const steps = fc.array(fc.tuple(fc.constantFrom(...SERVERS), changes), { minLength: 4 });
  await fc.assert(
    fc.property(steps, (all) => {
      const index = new MatchIndex(new FakeClock(), () => false);
      const servers = new Map(SERVERS.map((name) => [name, idle(name)]));
      let version = 0;
      for (const [name, skipped] of all) {
        const old = servers.get(name) as GameServer;
        let server = old;
        for (const change of skipped) {
          const next = CHANGES[change](server, ++version);
          server = { ...next, metadata: { ...next.metadata, resourceVersion: `${version}` } };
        }
        servers.set(name, server);
        index.update(server, old);
        const running = [...servers.values()].filter(({ status }) => status?.state === "Allocated");
        for (const query of QUERIES)
          expect(new Set(index.running(query).map((match) => match.server))).toEqual(
            new Set(running.filter((each) => isNamedBy(namesOf(each), query))),
          );
        for (const fleet of ["", ...FLEETS])
          expect([...index.after("default", fleet, "")].map((match) => match.server)).toEqual(
            running.filter((each) => isNamedBy(namesOf(each), { ...ANY, fleet })),
          );
      }
    }),
    { numRuns: 40 },
  );
});

test.each([
  ["3", "Completed"],
  ["1", "Unknown"],
])(
  "a match at version 2 whose server is Ready at version %s has the cause %s, as after a restore",
  (version, cause) => {
    const index = new MatchIndex(new FakeClock(), () => false);
    const at = (resourceVersion: string, server: GameServer) => ({
      ...server,
      metadata: { ...server.metadata, resourceVersion },
    });
    const running = at("2", CHANGES["first ID"](at("1", idle("a")), 1));
    index.add(running);
    index.update(at(version, idle("a")), running);
    expect(index.ended({ ...ANY, matchId: "m-1" })).toMatchObject([{ cause }]);
  },
);

test("a match that had ended before the first list is remembered once its server is gone", () => {
  const index = new MatchIndex(new FakeClock(), () => false);
  const running = CHANGES["first ID"](idle("a"), 1);
  const ended: GameServer = { ...running, status: { ...running.status, state: "Shutdown" } };
  index.add(ended);
  index.delete(ended);
  expect(index.ended({ ...ANY, matchId: "m-1" })).toMatchObject([{ cause: "Completed" }]);
});

test.each(["a change", "its deadline", "an abort", "an earlier abort"])(
  "a wait ends with %s, and leaves nothing behind",
  async (cause) => {
    const clock = new FakeClock();
    const index = new MatchIndex(clock, () => false);
    const caller = new AbortController();
    const seen = { isDone: false, checks: 0, hasEnded: false };
    const isDone = (): boolean => ++seen.checks > 0 && seen.isDone;
    if (cause === "an earlier abort") caller.abort();
    void index
      .until({ ...ANY, gameServerName: "a" }, isDone, Deadline.after(clock, 1000), caller.signal)
      .then(() => Object.assign(seen, { hasEnded: true }));
    index.add(idle("a"));
    await clock.advance(0);
    expect(seen.hasEnded).toBe(cause === "an earlier abort");
    if (cause === "an abort") caller.abort();
    seen.isDone = cause === "a change";
    index.update(idle("a"), idle("a"));
    await clock.advance(cause === "its deadline" ? 1000 : 0);
    seen.checks = 0;
    index.delete(idle("a"));
    expect(seen).toMatchObject({ hasEnded: true, checks: 0 });
    expect([clock.pending, getEventListeners(caller.signal, "abort")]).toEqual([0, []]);
  },
);

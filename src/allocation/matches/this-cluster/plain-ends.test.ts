/**
 * The ends of matches without a stored UID, which a game or a request with only Agones' fields has started. Time is virtual.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { type MatchName, openMatchEnds } from "#tests/controller-harness/match-ends.ts";
import { editServer } from "#tests/controller-harness/matches.ts";

const READY = { type: "End", state: "RequestReady" } as const;
const RESERVED = { type: "End", state: "Reserved" } as const;
const OPEN = { ended: [], missing: [] };
const REUSE = { reuse: { maxMatches: 9 } };

async function open(spec: Partial<GameServer["spec"]> = {}) {
  const rig = await openMatchEnds(spec);
  const { clock, client, world } = rig;
  const watching = await rig.replica();
  const listed = async (): Promise<MatchName> => {
    const { gameServerName, matchUid } = (await watching.call("listMatches", {})).matches[0] ?? expect.unreachable();
    return { gameServerName, matchUid };
  };
  const edit = async ({ gameServerName }: MatchName, status: object, annotations = {}): Promise<void> => {
    await editServer(client, gameServerName, status, annotations);
    await clock.advance(10);
  };
  return {
    ...rig,
    watching,
    listed,
    edit,
    start: () => rig.allocate({}).then(listed),
    /** As Agones' allocator does when it selects an Allocated server. */
    moveStart: (match: MatchName) =>
      edit(match, {}, { [LAST_ALLOCATED_ANNOTATION]: new Date(clock.now()).toISOString() }),
    /** Lets the ended server go. */
    finish: () => world.pass(3000),
  };
}

type Replica = Awaited<ReturnType<typeof open>>["watching"];

/** What a client's `endedMatches` would report. Empty while the match is open. */
async function outcomeAt({ check, get }: Replica, match: MatchName): Promise<string> {
  const { ended, missing } = await check(match);
  if (missing.length === 0) return ended[0]?.outcome ?? "";
  return get(match).then(
    ({ outcome }) => outcome,
    (error: Error) => (error.message.startsWith("MATCH_NOT_FOUND") ? "Unknown" : Promise.reject(error)),
  );
}

describe("a match without a stored UID", () => {
  test.each([
    ["ClusterStopped", "ClusterStopped", {}],
    ["Drained", "EvictionByEvictionAPI", { eviction: { safe: "Always" } }],
    ["Preempted", "PreemptionByScheduler", {}],
    ["PodDeleted", undefined, {}],
    ["PodDeleted", undefined, REUSE],
  ] as const)("whose game stops in good order is %s at every replica (%s, %j)", async (endCause, reason, spec) => {
    const { start, watching, replica, deletePod, setState, apply, finish, world, client, clock } = await open(spec);
    const match = await start();
    const relisting = await replica();
    const expected = { ...match, endCause, outcome: "Disrupted" };
    await relisting.missing(async () => {
      const conditions = reason ? [{ type: "DisruptionTarget", status: "True", reason } as const] : [];
      await world.nodes.setStatus(await client.get(PODS, "default", match.gameServerName), { conditions });
      await deletePod(match);
      await ("reuse" in spec ? apply(match, { type: "Reset", now: clock.now() }) : setState(match, "Shutdown"));
    });
    for (const _ of ["while the server is deleted", "when it is gone"]) {
      for (const { get } of [watching, relisting, await replica()]) expect(await get(match)).toMatchObject(expected);
      await finish();
    }
  });

  test.each([
    ["Shutdown()", "Completed"],
    ["a deletion", "Cancelled"],
    ["a crash", "Failed"],
  ])("is remembered after %s, without a request", { tags: "main" }, async (how, outcome) => {
    const { start, watching, setState, exit, finish, client } = await open();
    const match = await start();
    if (how === "a deletion") await client.delete(GAMESERVERS, "default", match.gameServerName);
    else await (how === "a crash" ? exit(match, 1) : setState(match, "Shutdown"));
    await finish();
    expect((await watching.check(match)).ended).toMatchObject([{ ...match, outcome }]);
    await expect(watching.call("joinMatch", { ...match, players: ["ana"] })).rejects.toThrow("SERVER_ENDED");
    expect(watching.requests).toEqual([]);
  });

  test("has its own outcome beside the matches that follow it within a second", { tags: "main" }, async () => {
    const { start, listed, allocate, watching, apply, exit, finish, clock } = await open();
    const began = clock.now();
    const first = await start();
    await apply(first, READY);
    const keyed = await allocate();
    await apply(first, READY);
    await apply(first, { type: "AllocateByGame", now: clock.now() });
    const last = await listed();
    expect(clock.now() - began).toBeLessThan(1000);
    expect(await watching.check(last)).toMatchObject(OPEN);
    await exit(last, 1);
    await finish();
    const { ended } = await watching.check(first, keyed, last);
    expect(ended.map(({ outcome }) => outcome)).toEqual(["Completed", "Completed", "Failed"]);
  });
});

describe("a match without a stored UID, in rarer cases", { tags: "slow" }, () => {
  test.each([{}, REUSE])("has completed once its server is Ready again, also at a new replica (%j)", async (spec) => {
    const { start, replica, apply, exit, world, clock } = await open(spec);
    const first = await start();
    const relisting = await replica();
    await relisting.missing(async () => {
      await apply(first, "reuse" in spec ? { type: "Reset", now: clock.now() } : READY);
      await world.pass(1000);
      expect(await outcomeAt(await replica(), first)).toBe("Completed");
      const second = await start();
      expect(await outcomeAt(await replica(), first)).toBe("Completed");
      await exit(second, 1);
    });
    expect(await outcomeAt(relisting, first)).toBe("Completed");
  });

  test("is not ended by a cache that has not seen it begin", async () => {
    const { start, replica, apply } = await open();
    await apply(await start(), READY);
    const behind = await replica((client) => ({
      ...client,
      watch: async (type, options) => {
        const batches = await client.watch(type, options);
        return (async function* () {
          for await (const _ of batches) yield* [];
        })();
      },
    }));
    expect(await outcomeAt(behind, await start())).toBe("");
  });

  test.each([
    ["Reserve()", RESERVED, "Completed"],
    ["a Ready() that is never accepted", READY, "Unknown"],
  ] as const)("is not blamed for a failure after %s", async (_, event, outcome) => {
    const { start, watching, replica, apply, setState, finish, world, clock } = await open();
    const match = await start();
    const relisting = await replica();
    await relisting.missing(async () => {
      await world.stopControllers();
      await apply(match, event);
      await setState(match, "Unhealthy");
      world.startControllers();
      await clock.advance(1000);
    });
    for (const _ of ["while the server is deleted", "when it is gone"]) {
      expect(await outcomeAt(watching, match)).toBe(outcome);
      for (const each of [relisting, await replica()]) expect(await outcomeAt(each, match)).toBe("Unknown");
      await finish();
    }
  });

  test.each(["crashes", "is deleted"])("stays Completed if an older SDK server's Reserved server %s", async (how) => {
    const { start, watching, replica, edit, exit, client, clock } = await open();
    const match = await start();
    await edit(match, { state: "Reserved" });
    await (how === "crashes" ? exit(match, 1) : client.delete(GAMESERVERS, "default", match.gameServerName));
    await clock.advance(1000);
    expect(await outcomeAt(watching, match)).toBe("Completed");
    if (how !== "crashes") expect(await outcomeAt(await replica(), match)).toBe("Unknown");
  });

  test.each(["goes on", "crashes", "shuts down"])("is Unknown if its start changes, and it %s", async (how) => {
    const { start, watching, replica, moveStart, exit, setState } = await open();
    const match = await start();
    const relisting = await replica();
    await relisting.missing(async () => {
      await moveStart(match);
      if (how !== "goes on") await (how === "crashes" ? exit(match, 1) : setState(match, "Shutdown"));
    });
    for (const each of [watching, relisting, await replica()]) expect(await outcomeAt(each, match)).toBe("Unknown");
  });

  test("keeps its first UID after a request has stored another", async () => {
    const { start, watching, replica, apply, exit, finish, clock } = await open();
    const match = await start();
    const relisting = await replica();
    await relisting.missing(async () => {
      await apply(match, { type: "Allocate", request: { idempotencyKey: "key" }, now: clock.now() });
      expect(await outcomeAt(watching, match)).toBe("");
      await exit(match, 1);
    });
    await finish();
    for (const each of [watching, relisting, await replica()]) expect(await outcomeAt(each, match)).toBe("Failed");
  });
});

describe("a match without a start time", { tags: "slow" }, () => {
  async function openDirect() {
    const rig = await open();
    const server = { gameServerName: (await rig.world.servers())[0]?.metadata.name ?? "", matchUid: "" };
    return { ...rig, start: () => rig.edit(server, { state: "Allocated" }).then(rig.listed) };
  }

  test("is not remembered, because the next one has the same UID", async () => {
    const { start, watching, apply, exit } = await openDirect();
    const first = await start();
    await apply(first, READY);
    expect(await outcomeAt(watching, first)).toBe("Unknown");
    expect(await start()).toEqual(first);
    expect(await outcomeAt(watching, first)).toBe("");
    await exit(first, 1);
    expect(await outcomeAt(watching, first)).toBe("Failed");
  });

  test("is not Completed when it is cut off", async () => {
    const { start, watching, deletePod, setState } = await openDirect();
    const match = await start();
    await deletePod(match);
    await setState(match, "Shutdown");
    expect(await outcomeAt(watching, match)).toBe("Disrupted");
  });

  test("is not blamed when its idle server crashes", async () => {
    const { start, watching, apply, exit } = await openDirect();
    const match = await start();
    await apply(match, READY);
    await exit(match, 1);
    expect(await outcomeAt(watching, match)).toBe("Unknown");
  });
});

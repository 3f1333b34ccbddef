/** Matches that an allocator of 0.3.0 starts. It leaves the last match's ID on a server that has returned to Ready. */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { withReadyStamp } from "#rules/gameserver/lifetime.ts";
import { ATTEMPTS_ANNOTATION } from "#rules/match/keys.ts";
import { keyTag, matchKeyOf, matchMetadata } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import { JOIN, openMatches } from "#tests/controller-harness/matches.ts";
import { attemptId } from "../../write/write-marks.ts";

async function open() {
  const rig = await openMatches("a");
  const { world, client, clock } = rig;
  const allocateAsOlder = async (idempotencyKey: string, matchId?: string): Promise<void> => {
    const server = await world.get("a");
    const { labels, annotations } = server.metadata;
    const merged = matchId ? matchMetadata(labels, annotations, matchId) : { labels, annotations };
    const marks = {
      "agones.dev/last-allocated": new Date(clock.now()).toISOString(),
      "stadion.dev/match-id": `${server.metadata.uid}/${server.metadata.resourceVersion}`,
      [ATTEMPTS_ANNOTATION]: attemptId("older.1", clock.now() + 60_000, keyTag("default", idempotencyKey)),
    };
    const metadata = { ...server.metadata, ...merged, annotations: { ...merged.annotations, ...marks } };
    const allocated = { ...server, metadata, status: { ...server.status, state: "Allocated" as const } };
    await client.update(GAMESERVERS, allocated);
    await clock.advance(1000);
  };
  const returnToReady = async (): Promise<void> => {
    await rig.edit("a", { state: "Ready" });
    await client.update(
      GAMESERVERS,
      withReadyStamp(transition(await world.get("a"), { type: "CloseWorld" }), clock.now()),
    );
    await clock.advance(1000);
  };
  return { ...rig, allocateAsOlder, returnToReady };
}

const clientsKey = (matchId: string): string => matchKeyOf("default", "arena", matchId);

test.each(["this", "the older"])("a match does not answer to an ID that %s allocator gave the last", async (which) => {
  const { allocate, allocateAsOlder, returnToReady, call, replica, stateOf } = await open();
  for (const matchId of ["m-0", "m-1"]) {
    await (which === "this" ? allocate({ matchId }) : allocateAsOlder(clientsKey(matchId), matchId));
    await returnToReady();
  }
  await allocateAsOlder("another");
  for (const _ of ["alone", "after a join"]) {
    expect(await call("endMatch", { matchId: "m-1" })).toMatchObject({ result: "AlreadyEnded" });
    await expect((await replica()).call("getMatch", { matchId: "m-1" })).rejects.toThrow("MATCH_NOT_FOUND");
    expect((await call("listMatches", {})).matches).toMatchObject([{ gameServerName: "a", matchId: "" }]);
    await allocate(JOIN);
  }
  expect(await stateOf("a")).toBe("Allocated");
});

test("the older allocator's own IDs are found, on a new server and on one that has had a match", async () => {
  const { allocate, allocateAsOlder, returnToReady, call } = await open();
  await allocateAsOlder("any", "m-1");
  expect(await call("getMatch", { matchId: "m-1" })).toMatchObject({ state: "Running" });
  await returnToReady();
  await allocateAsOlder(clientsKey("m-2"), "m-2");
  expect(await call("getMatch", { matchId: "m-2" })).toMatchObject({ state: "Running", shared: false });
  await allocate(JOIN);
  expect(await call("endMatch", { matchId: "m-2" })).toMatchObject({ result: "Ended" });
});

test.each([{}, { idempotencyKey: "own" }, { exclusiveKey: "castle" }])(
  "an ID that this allocator gives a server's second match with %j is found",
  async (fields) => {
    const { allocate, returnToReady, call } = await open();
    await allocate({ matchId: "m-1" });
    await returnToReady();
    await allocate({ matchId: "m-2", ...fields });
    expect(await call("getMatch", { matchId: "m-2" })).toMatchObject({ state: "Running", shared: false });
  },
);

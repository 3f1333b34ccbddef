/** An allocator that records no IDs leaves the last match's ID on a server that has returned to Ready. */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { withReadyStamp } from "#rules/gameserver/lifetime.ts";
import { transition } from "#rules/match/transition.ts";
import { JOIN, openMatches } from "#tests/controller-harness/matches.ts";

async function open() {
  const rig = await openMatches("a");
  const { world, client, clock } = rig;
  const allocateUnrecorded = async (): Promise<void> => {
    const server = await world.get("a");
    const marks = {
      "agones.dev/last-allocated": new Date(clock.now()).toISOString(),
      "stadion.dev/match-id": `${server.metadata.uid}/${server.metadata.resourceVersion}`,
    };
    const metadata = { ...server.metadata, annotations: { ...server.metadata.annotations, ...marks } };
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
  return { ...rig, allocateUnrecorded, returnToReady };
}

test("a match does not answer to the ID of the last", async () => {
  const { allocate, allocateUnrecorded, returnToReady, call, replica, stateOf } = await open();
  for (const matchId of ["m-0", "m-1"]) {
    await allocate({ matchId });
    await returnToReady();
  }
  await allocateUnrecorded();
  for (const _ of ["alone", "after a join"]) {
    expect(await call("endMatch", { matchId: "m-1" })).toMatchObject({ result: "AlreadyEnded" });
    await expect((await replica()).call("getMatch", { matchId: "m-1" })).rejects.toThrow("MATCH_NOT_FOUND");
    expect((await call("listMatches", {})).matches).toMatchObject([{ gameServerName: "a", matchId: "" }]);
    await allocate(JOIN);
  }
  expect(await stateOf("a")).toBe("Allocated");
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

/**
 * `GetMatch` gives the true reason for an end, also at a replica that did not see every version of the server.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { statusError } from "#api/meta/status.ts";
import { DISRUPTED_MATCH_ANNOTATION } from "#rules/match/keys.ts";
import { openMatchEnds } from "#tests/controller-harness/match-ends.ts";

const READY = { type: "End", state: "RequestReady" } as const;
const CRASHED = { state: "Ended", endReason: "Unhealthy", endCause: "Crashed", outcome: "Failed" };
const COMPLETED = { state: "Ended", endReason: "Completed", endCause: "Completed", outcome: "Completed" };

test.each([
  ["crashes", "Crashed"],
  ["is made Unhealthy by Agones' SDK server", "HealthTimeout"],
])("a match that %s is not Completed once its set has shut the server down", async (_, endCause) => {
  const { allocate, replica, exit, setState, clock, world } = await openMatchEnds();
  const match = await allocate();
  const [watching, relisting] = [await replica(), await replica()];
  await relisting.missing(async () => {
    await (endCause === "Crashed" ? exit(match, 1) : setState(match, "Unhealthy"));
    await clock.advance(1000);
  });
  const server = (await world.servers()).find(({ metadata }) => metadata.name === match.gameServerName);
  expect(server?.status?.state).toBe("Shutdown");
  for (const { get } of [await replica(), relisting, watching])
    expect(await get(match)).toMatchObject({ ...CRASHED, endCause });
  // A cause in this annotation would be the endReason.
  expect(server?.metadata.annotations).not.toHaveProperty([DISRUPTED_MATCH_ANNOTATION]);
});

test.each(["Crashed", "PodDeleted"])(
  "a completed match is not blamed when its idle server ends as %s",
  { tags: "main" },
  async (how) => {
    const { allocate, replica, apply, exit, deletePod, world } = await openMatchEnds();
    const match = await allocate();
    const { get, missing } = await replica();
    await missing(async () => {
      await apply(match, READY);
      await (how === "Crashed" ? exit(match, 1) : deletePod(match));
    });
    expect(await get(match)).toMatchObject(COMPLETED);
    await world.pass(2000);
    await expect((await replica()).get(match)).rejects.toThrow("MATCH_NOT_FOUND");
  },
);

test("a completed match is not blamed for a server that a relist finds Unhealthy", { tags: "main" }, async () => {
  const { allocate, replica, apply, setState, world } = await openMatchEnds();
  const match = await allocate();
  const { get, missing } = await replica();
  await missing(async () => {
    await apply(match, READY);
    await world.stopControllers();
    await setState(match, "Unhealthy");
  });
  expect(await get(match)).toMatchObject(COMPLETED);
});

test("Completed is no outcome while the controller may still find that the Pod was deleted", async () => {
  const gate = { opened: Promise.resolve() };
  const { allocate, replica, deletePod, setState, clock } = await openMatchEnds(
    {},
    { wrapClient: (client) => ({ ...client, update: (...all) => gate.opened.then(() => client.update(...all)) }) },
  );
  const match = await allocate();
  const { get, check } = await replica();
  await deletePod(match);
  gate.opened = clock.sleep(3000);
  await setState(match, "Shutdown");
  await clock.advance(2000);
  expect(await get(match)).toMatchObject({ endReason: "Completed", outcome: "" });
  expect(await check(match)).toMatchObject({ ended: [], missing: [] });
  await clock.advance(1100);
  expect((await check(match)).ended).toMatchObject([{ endReason: "PodDeleted", outcome: "Disrupted" }]);
});

test.each([
  ["crash", CRASHED],
  ["deleted Pod", { endReason: "Unhealthy", endCause: "PodDeleted", outcome: "Disrupted" }],
  ["Shutdown() in a deleted Pod", { endReason: "PodDeleted", endCause: "PodDeleted", outcome: "Disrupted" }],
])("the record of a %s gives the same end after a restart or a relist", async (how, expected) => {
  const { allocate, replica, exit, deletePod, setState, world } = await openMatchEnds();
  const match = await allocate();
  const [watching, relisting] = [await replica(), await replica()];
  await relisting.missing(async () => {
    await (how === "crash" ? exit(match, 1) : deletePod(match));
    if (how.startsWith("Shutdown")) await setState(match, "Shutdown");
    await world.pass(3000);
  });
  for (const { get } of [await replica(), relisting, watching])
    expect(await get(match)).toMatchObject({ ...expected, ...match, fleet: "arena" });
  expect(watching.requests).toEqual([]);
});

test("a record says nothing of an earlier match on its server, and its loss fails no call", async () => {
  const { allocate, replica, apply, exit, world } = await openMatchEnds();
  const first = await allocate();
  await apply(first, READY);
  const second = await allocate();
  await exit(second, 1);
  await world.pass(3000);
  const { get, faults } = await replica();
  await expect(get(first)).rejects.toThrow("MATCH_NOT_FOUND");
  for (const [reason, expected] of [
    ["Forbidden", "MATCH_NOT_FOUND"],
    ["NotFound", "MATCH_NOT_FOUND"],
    ["InternalError", "UNAVAILABLE"],
  ] as const) {
    const error = statusError(reason, "no records");
    faults.plan = ({ resource }) => (resource === GAMESERVERRECORDS.plural ? { type: "refuse", error } : undefined);
    await expect(get(second)).rejects.toThrow(expected);
  }
});

test.each([
  [false, { endReason: "Abandoned", outcome: "Completed" }],
  [true, { endReason: "PodDeleted", outcome: "Disrupted" }],
])("the label of an abandoned server does not decide the outcome (Pod deleted: %s)", async (isDeleted, expected) => {
  const { allocate, replica, apply, deletePod, setState } = await openMatchEnds();
  const match = await allocate();
  const { get } = await replica();
  await apply(match, { type: "SetAbandoned", abandoned: true });
  if (isDeleted) await deletePod(match);
  await setState(match, "Shutdown");
  expect(await get(match)).toMatchObject(expected);
});

test("a launched game whose load was missed has completed if its server is reused", async () => {
  const { allocate, replica, apply, clock } = await openMatchEnds({
    launch: { when: "Allocated" },
    reuse: { maxMatches: 9 },
  });
  const match = await allocate();
  const { get, missing } = await replica();
  await missing(async () => {
    await apply(match, { type: "SetMetadata", labels: {}, annotations: { "agones.dev/sdk-loaded": "true" } });
    await apply(match, { type: "Reset", now: clock.now() });
  });
  expect(await get(match)).toMatchObject(COMPLETED);
});

test("a launched game that quits before it has loaded has failed, also at a new replica", async () => {
  const { allocate, replica, setState } = await openMatchEnds({ launch: { when: "Allocated" } });
  const match = await allocate();
  await setState(match, "Shutdown");
  expect(await (await replica()).get(match)).toMatchObject({ endReason: "LaunchFailed", outcome: "Failed" });
});

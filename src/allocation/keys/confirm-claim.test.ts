/** What a repeat of an idempotency key learns about its match, and confirms. */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS, EXPIRES_LABEL } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import { readMatch } from "#rules/match/read.ts";
import { currentAllocation } from "#rules/match/write-ids.ts";
import {
  atCall,
  change,
  openAllocationWorld,
  removeServer,
  requestOf,
  serverOf,
} from "#tests/controller-harness/allocation.ts";

const first = { idempotencyKey: "match-1", claimTimeoutSeconds: 3600 };

async function open() {
  const world = await openAllocationWorld();
  await world.make(serverOf("a"), serverOf("b"));
  const writes: string[] = [];
  const engine = await world.engine((client) =>
    withFaults(client, ({ verb, resource }) => void (verb !== "get" && writes.push(resource))),
  );
  const send = async (spec: GameServerAllocationSpec, dryRun = false) => {
    await world.settle();
    return world.until(engine.allocate("default", requestOf(spec), { dryRun }));
  };
  return { world, writes, send };
}

type Opened = Awaited<ReturnType<typeof open>>;
const confirmed = { state: "Allocated", replayed: true, gameServer: { metadata: { name: "a" } } };

test("a confirmation ends the claim in one write, is no second allocation, and can be repeated", async () => {
  const { world, writes, send } = await open();
  await send(first);
  const before = await world.get("a");
  writes.length = 0;
  expect(await send({ ...first, confirm: true }, true)).toMatchObject(confirmed);
  expect(writes).toEqual([]);
  expect(await send({ ...first, confirm: true })).toMatchObject(confirmed);
  expect(await send({ idempotencyKey: "match-1", confirm: true })).toMatchObject(confirmed);
  const after = await world.get("a");
  expect([readMatch(after).pendingClaim, currentAllocation(after)]).toEqual([undefined, currentAllocation(before)]);
  expect(writes).toEqual(["gameservers"]);
});

test("a confirmation with an unknown key allocates nothing", async () => {
  const { writes, send } = await open();
  await expect(send({ ...first, confirm: true })).rejects.toMatchObject({
    code: "FailedPrecondition",
    reported: { reason: "UNKNOWN_KEY" },
  });
  expect(writes).toEqual([]);
});

test("a confirmation finds an allocation whose replica died before it stored the result", async () => {
  const { world, send } = await open();
  const dying = await world.engine(atCall(3, { type: "delay", until: new Promise(() => {}) }));
  void dying.allocate("default", requestOf(first));
  expect(await send({ ...first, confirm: true })).toMatchObject(confirmed);
  expect(readMatch(await world.get("a")).pendingClaim).toBeUndefined();
});

test("that confirmation stores the result, so a repeat after the match takes no second server", async () => {
  const { world, writes, send } = await open();
  const dying = await world.engine(atCall(3, { type: "delay", until: new Promise(() => {}) }));
  void dying.allocate("default", requestOf(first));
  const confirmation = { idempotencyKey: first.idempotencyKey, confirm: true };
  await send(confirmation, true);
  expect(writes).toEqual([]);
  await send(confirmation);
  const [record] = (await world.api.client.list(ALLOCATIONKEYS)).items;
  expect(Number(record?.metadata.labels?.[EXPIRES_LABEL])).toBeGreaterThan(world.clock.now() / 1000 + 3600);
  await change(world, "a", { state: "Shutdown" });
  expect(await send(first)).toMatchObject({ ...confirmed, ended: true });
  expect((await world.get("b")).status?.state).toBe("Ready");
});

test("a key is kept for longer than its claim timeout", async () => {
  const { world, send } = await open();
  await send(first);
  const [record] = (await world.api.client.list(ALLOCATIONKEYS)).items;
  expect(Number(record?.metadata.labels?.[EXPIRES_LABEL])).toBeGreaterThan(world.clock.now() / 1000 + 3600);
});

const reusedBy =
  (spec: GameServerAllocationSpec) =>
  async ({ world, send }: Opened) => {
    await change(world, "a", { state: "Ready" });
    await send(spec);
  };

test.each<[string, (it: Opened) => Promise<unknown>]>([
  ["is Unhealthy", ({ world }) => change(world, "a", { state: "Unhealthy" })],
  ["is Ready again", ({ world }) => change(world, "a", { state: "Ready" })],
  ["is being deleted", ({ world }) => world.api.client.delete(GAMESERVERS, "default", "a")],
  ["is gone", ({ world }) => removeServer(world, "a")],
  ["hosts another match", reusedBy({})],
  ["hosts another match with a key and a claim", reusedBy({ ...first, idempotencyKey: "match-2" })],
])("if the server %s, a replay says that it has ended and a confirmation fails", async (_, end) => {
  const it = await open();
  await it.send(first);
  expect(await it.send(first)).toMatchObject({ ...confirmed, ended: false });
  await end(it);
  it.writes.length = 0;
  expect(await it.send(first)).toMatchObject({ ...confirmed, ended: true });
  await expect(it.send({ ...first, confirm: true })).rejects.toMatchObject({
    code: "FailedPrecondition",
    reported: { reason: "SERVER_ENDED" },
  });
  expect(it.writes).not.toContain("gameservers");
});

test("a match goes on when more players are allocated to its server", async () => {
  const { send } = await open();
  const backfill = { selectors: [{ gameServerState: "Allocated" }] };
  await send({});
  await send({ ...backfill, idempotencyKey: "second" });
  await send(backfill);
  await send({ ...backfill, idempotencyKey: "fourth" });
  expect(await send({ ...backfill, idempotencyKey: "second" })).toMatchObject({ ...confirmed, ended: false });
});

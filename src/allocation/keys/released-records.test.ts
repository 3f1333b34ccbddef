/** The stored format of idempotency keys. The fixture is `writeKeys`, run on 0.3.0. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import { CLAIMED_ANNOTATION } from "#rules/match/keys.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { interrupting, KEY_REQUESTS, type StoredKeys, writeKeys } from "#tests/controller-harness/key-records.ts";

const RELEASED: StoredKeys = JSON.parse(readFileSync(new URL("fixtures/records-0.3.0.json", import.meta.url), "utf8"));

/** A store with the released objects, and a spare server in each fleet. New keys go to "eu", and the pin names "us". */
async function openReleased() {
  const clusters = await openFakeClusters(["eu", "us"]);
  const { world, client } = clusters;
  for (const { metadata, state } of RELEASED.servers) {
    const { name = "", labels, annotations } = metadata;
    const server = serverOf(name, { state });
    const { metadata: stored } = await client.create(GAMESERVERS, {
      ...server,
      metadata: { ...server.metadata, labels, annotations },
    });
    // The store assigns UIDs and resource versions, and a match ID starts with the UID.
    const ownMatchId = (text: string) => text.replaceAll(`${metadata.uid}/`, `${stored.uid}/`);
    if (state === "Allocated") {
      const patch = { metadata: { annotations: JSON.parse(ownMatchId(JSON.stringify(annotations))) } };
      await client.patch(GAMESERVERS, "default", name, { type: "merge", patch });
    }
    const record = JSON.stringify(RELEASED.records.find(({ spec }) => spec?.attempt?.gameServerName === name))
      .replace(`\\"uid\\":\\"${metadata.uid}\\"`, `\\"uid\\":\\"${stored.uid}\\"`)
      .replace(`"resourceVersion":"${metadata.resourceVersion}"`, `"resourceVersion":"${stored.resourceVersion}"`);
    await client.create(ALLOCATIONKEYS, JSON.parse(ownMatchId(record)));
    await world.make(serverOf(`spare-${name}`, {}, { "agones.dev/fleet": name }));
  }
  for (const pin of RELEASED.records.filter(({ spec }) => spec?.cluster)) await client.create(ALLOCATIONKEYS, pin);
  return clusters;
}

test.for(["done", "claimed", "held"] as const)("the key %s is replayed", async (name) => {
  const { world, send } = await openReleased();
  for (const enabled of [false, true]) {
    const { status } = await send({ ...KEY_REQUESTS[name], multiClusterSetting: { enabled } });
    expect(status).toMatchObject({ gameServerName: name, replayed: true });
    expect(status?.ended).toBeFalsy();
  }
  expect((await world.get(`spare-${name}`)).status?.state).toBe("Ready");
});

test("a key is refused for another request", async () => {
  const { send } = await openReleased();
  const { error } = await send({ ...KEY_REQUESTS.done, metadata: {} });
  expect(error?.reported.reason).toBe("KEY_REUSED");
});

test("a pending attempt is cancelled before its key takes a server", async () => {
  const { world, client, send } = await openReleased();
  const attempted = await world.get("pending");
  expect(await send(KEY_REQUESTS.pending)).toMatchObject({ status: { state: "Allocated" } });
  expect((await world.get("pending")).metadata.annotations).toHaveProperty(["stadion.dev/allocation-fence"]);
  await expect(client.update(GAMESERVERS, attempted)).rejects.toMatchObject({ code: "Conflict" });
});

test("a claim is confirmed", async () => {
  const { world, send } = await openReleased();
  const { status } = await send({ ...KEY_REQUESTS.claimed, confirm: true });
  expect(status).toMatchObject({ gameServerName: "claimed" });
  expect((await world.get("claimed")).metadata.annotations).toHaveProperty([CLAIMED_ANNOTATION]);
});

test("a world is joined", async () => {
  const { send } = await openReleased();
  expect(await send(KEY_REQUESTS.world)).toMatchObject({ status: { gameServerName: "world" } });
});

test("repeats and confirmations follow a pin", async () => {
  const { endpoint, send } = await openReleased();
  // The request names a world, so it may select only one cluster.
  const inUs = { multiClusterSetting: { policySelector: { matchLabels: { [REGION_LABEL]: "us" } } } };
  for (const more of [inUs, { multiClusterSetting: { enabled: false } }, { confirm: true }])
    expect(await send({ ...KEY_REQUESTS.pinned, ...more })).toMatchObject({ outcome: "us" });
  expect(endpoint("eu").calls).toHaveLength(0);
});

/** Replaces what differs between two processes: the replica's ID, senders, UIDs and resource versions. Leaves out a match's times, which 0.3.0 lacks. */
function comparable({ servers, records }: StoredKeys): unknown {
  const [replica = ""] = records.find(({ spec }) => spec?.key === "island")?.spec?.attempt?.id.split(".") ?? [];
  const sorted = records.toSorted((a, b) => (a.metadata.name ?? "").localeCompare(b.metadata.name ?? ""));
  return JSON.parse(
    JSON.stringify({ servers, records: sorted })
      .replaceAll(/,\\?"stadion\.dev\/match-times\\?":\\?"[\d,+]+\\?"/g, "")
      .replaceAll(replica, "REPLICA")
      .replaceAll(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, "SENDER")
      .replaceAll(/uid-\d+\/\d+/g, "UID/VERSION")
      .replaceAll(/uid-\d+/g, "UID")
      .replaceAll(/"resourceVersion":"\d+"/g, '"resourceVersion":"VERSION"'),
  );
}

test("the same requests write the same names, hashes, fields and marks", async () => {
  const { world, start } = await openFakeClusters(["us"], interrupting);
  // The fixture was written from this time on.
  await world.clock.advance(Date.parse("2030-01-01T00:00:02Z") - world.clock.now());
  expect(comparable(await writeKeys(world, start))).toEqual(comparable(RELEASED));
});

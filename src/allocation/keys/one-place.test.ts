/**
 * A repeat may differ from the first request in `multiClusterSetting.enabled`.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { ALLOCATIONKEYS } from "#api/allocation/coordination.ts";
import { keyRecordName } from "#api/allocation/key-names.ts";
import { GAMESERVERALLOCATIONPOLICIES, REGION_LABEL } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Client } from "#kube/client.ts";
import { withFaults } from "#kube/testing/fault-injection.ts";
import type { Clock } from "#runtime/clock.ts";
import { change, names, serverOf } from "#tests/controller-harness/allocation.ts";
import { sender } from "#tests/controller-harness/calls.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { openFakeClusters } from "#tests/controller-harness/fake-clusters.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { fromRequest } from "../protocol/request.ts";

const LOCAL_ONLY = { multiClusterSetting: { enabled: false } };

test("a repeat without the multi-cluster setting does not take a second server", { tags: "main" }, async () => {
  const { world, send } = await openFakeClusters(["us", "local"]);
  await world.make(serverOf("a"));
  expect(await send({ idempotencyKey: "match-1" })).toMatchObject({ outcome: "us" });
  expect(await send({ idempotencyKey: "match-1", ...LOCAL_ONLY })).toMatchObject({ outcome: "us" });
  expect((await world.get("a")).status?.state).toBe("Ready");
});

test("a repeat with the multi-cluster setting does not take a second server", { tags: "main" }, async () => {
  const { world, endpoint, send } = await openFakeClusters(["us", "local"]);
  await world.make(serverOf("a"));
  expect(await send({ idempotencyKey: "match-1", ...LOCAL_ONLY })).toMatchObject({ outcome: "local" });
  expect(await send({ idempotencyKey: "match-1" })).toMatchObject({
    outcome: "local",
    status: { replayed: true, region: "local" },
  });
  expect(endpoint("us").calls).toHaveLength(0);
});

/** The endpoint of "eu" leads back to this cluster. */
async function openWithOwnEndpoint() {
  const clusters = await openFakeClusters(["eu", "us"]);
  const { world, clock, endpoint, allocate } = clusters;
  await world.make(serverOf("a"), serverOf("b"));
  const eu = endpoint("eu");
  const respond = eu.allocate.bind(eu);
  eu.allocate = async (request, ...rest) => {
    if (request.namespace === "default") await sender(allocate, clock)(fromRequest(request, gates));
    return respond(request, ...rest);
  };
  return clusters;
}

test("a repeat names the same region if its policy leads back to this cluster", async () => {
  const { world, send, startReplica } = await openWithOwnEndpoint();
  const expected = { outcome: "eu", status: { region: "eu" } };
  expect(await send({ idempotencyKey: "match-1" })).toMatchObject(expected);
  expect(await (await startReplica("second")).send({ idempotencyKey: "match-1" })).toMatchObject(expected);
  const states = await Promise.all(["a", "b"].map(async (name) => (await world.get(name)).status?.state));
  expect(states.sort()).toEqual(["Allocated", "Ready"]);
});

test("a key that another pin sent here stays here", async () => {
  const { client, endpoint, send } = await openWithOwnEndpoint();
  await send({ idempotencyKey: "match-1" });
  await client.delete(ALLOCATIONKEYS, "default", keyRecordName("cluster", "match-1"));
  const multiClusterSetting = { policySelector: { matchLabels: { [REGION_LABEL]: "us" } } };
  expect(await send({ idempotencyKey: "match-1", multiClusterSetting })).toMatchObject({ status: { replayed: true } });
  expect(endpoint("us").calls).toHaveLength(0);
});

test("a confirmation still reaches the first server after such a repeat", async () => {
  const { world, send } = await openFakeClusters(["us", "local"]);
  await world.make(serverOf("a"));
  const request = { idempotencyKey: "match-1", claimTimeoutSeconds: 30 };
  await send({ ...request, ...LOCAL_ONLY });
  await send(request);
  expect(await send({ ...request, ...LOCAL_ONLY, confirm: true })).toMatchObject({ status: { state: "Allocated" } });
  expect((await world.get("a")).metadata.annotations).toHaveProperty(["agones.dev/sdk-claimed"]);
});

test("a repeat without the setting gets its server although this cluster has none", { tags: "main" }, async () => {
  const { send } = await openFakeClusters(["us"]);
  await send({ idempotencyKey: "match-1" });
  expect(await send({ idempotencyKey: "match-1", ...LOCAL_ONLY })).toMatchObject({ outcome: "us" });
});

test("a request without the setting stays here once the key has left the other cluster", async () => {
  const { world, endpoint, send } = await openFakeClusters(["us"]);
  await world.make(serverOf("a"));
  endpoint("us").behavior = "empty";
  await send({ idempotencyKey: "match-1" });
  expect(await send({ idempotencyKey: "match-1", ...LOCAL_ONLY })).toMatchObject({ outcome: "local" });
});

test("concurrent requests on two replicas never use a key in both places", async () => {
  const random = seededRandom(11);
  let time: Clock | undefined;
  const jitter = (client: Client) =>
    withFaults(client, () => time && { type: "delay", until: time.sleep(Math.floor(random() * 30)) });
  const { world, clock, endpoint, start, startReplica } = await openFakeClusters(["us"], jitter);
  const second = await startReplica("second");
  await world.make(...names(40).map((name) => serverOf(name)));
  time = clock;
  const places = new Set<string>();
  for (const idempotencyKey of names(40)) {
    const later = clock.sleep(Math.floor(random() * 20)).then(() => second.start({ idempotencyKey }));
    const results = await world.until(Promise.all([start({ idempotencyKey, ...LOCAL_ONLY }), later]));
    const used = new Set(results.flatMap(({ error, outcome }) => (error ? [] : outcome)));
    if (endpoint("us").calls.some(({ request }) => request.idempotencyKey === idempotencyKey)) used.add("us");
    expect(used.size, idempotencyKey).toBe(1);
    for (const place of used) places.add(place);
  }
  expect([...places].sort()).toEqual(["local", "us"]);
});

test("a local attempt that took no server does not keep a multi-cluster request here", { tags: "main" }, async () => {
  let isBroken = true;
  const { world, send } = await openFakeClusters(["us"], (client) =>
    withFaults(client, ({ verb }) =>
      isBroken && ["update", "delete"].includes(verb) ? { type: "refuse" } : undefined,
    ),
  );
  await world.make(serverOf("a"));
  const caller = new AbortController();
  world.clock.after(100, () => caller.abort());
  await send({ idempotencyKey: "match-1", ...LOCAL_ONLY }, { signal: caller.signal });
  isBroken = false;
  await change(world, "a", { state: "Shutdown" });
  expect(await send({ idempotencyKey: "match-1" })).toMatchObject({ outcome: "us" });
});

test("a caller's key may look like one that a cluster generates", async () => {
  const { send } = await openFakeClusters(["us"]);
  await send({ idempotencyKey: "forwarded-1" });
  expect(await send({ idempotencyKey: "forwarded-1", confirm: true })).toMatchObject({ outcome: "us" });
});

test("a replica that has not listed the policies yet does not take a second server", async () => {
  let isListing = false;
  const listed = Promise.withResolvers<void>();
  const { world, send, startReplica } = await openFakeClusters(["us"], (client) =>
    withFaults(client, ({ resource }) =>
      isListing && resource === GAMESERVERALLOCATIONPOLICIES.plural
        ? { type: "delay", until: listed.promise }
        : undefined,
    ),
  );
  await world.make(serverOf("a"));
  await send({ idempotencyKey: "match-1" });
  isListing = true;
  const second = await startReplica("second");
  world.clock.after(100, listed.resolve);
  expect(await second.send({ idempotencyKey: "match-1", ...LOCAL_ONLY })).toMatchObject({ outcome: "us" });
  expect((await world.get("a")).status?.state).toBe("Ready");
});

test("a key that is used here between two of its pins does not take a second server", async () => {
  const { world, clock, endpoint, start } = await openFakeClusters(["us", "eu"]);
  await world.make(serverOf("a"));
  const request = { idempotencyKey: "match-1" };
  const onlyUs = { policySelector: { matchLabels: { [REGION_LABEL]: "us" } } };
  const us = endpoint("us");
  us.behavior = "overloaded";
  const short = start({ ...request, multiClusterSetting: onlyUs }, { timeoutMs: 300 });
  await clock.advance(1);
  us.behavior = "empty";
  // This one leaves "us" at once, and then polls until the other has left too.
  const moving = start(request);
  while (!(await Promise.race([short, false]))) await clock.advance(1);
  const results = await world.until(Promise.all([start({ ...request, ...LOCAL_ONLY }), moving]));
  expect(results.map(({ outcome }) => outcome)).toEqual(["local", "local"]);
  expect(endpoint("eu").calls).toHaveLength(0);
});

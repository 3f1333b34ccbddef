/** The requests that a server's lifecycle takes, also when a cache is behind. */
import { describe, expect, onTestFinished, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { describeRefusal } from "#rules/gameserver/pod-refusal.ts";
import { GameServerRig, type RigOptions } from "#tests/controller-harness/gameserver-rig.ts";

const ports = [{ name: "game", containerPort: 7654 }];
const ofSet = {
  name: "duel",
  ownerReferences: [{ apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "set", uid: "set", controller: true }],
};

async function open(plan: FaultPlan = () => undefined, options: RigOptions = {}) {
  const requests: string[] = [];
  const held = new Map<string, PromiseWithResolvers<void>>();
  const wrapClient = (direct: Client): Client => {
    const client = withFaults(direct, (call) => {
      if (call.verb !== "watch") requests.push(`${call.verb} ${call.resource}`);
      return plan(call);
    });
    return {
      ...client,
      watch: async (type, watchOptions) => {
        const batches = await client.watch(type, watchOptions);
        return (async function* () {
          for await (const batch of batches) {
            await held.get(type.plural)?.promise;
            yield batch;
          }
        })();
      },
    };
  };
  const rig = await GameServerRig.open({ ...options, wrapClient });
  onTestFinished(() => {
    for (const { resolve } of held.values()) resolve();
  });
  requests.length = 0;
  /** Delays a resource's watch events until the returned function is called. */
  const hold = (plural: string) => {
    held.set(plural, Promise.withResolvers());
    return () => {
      held.get(plural)?.resolve();
      return rig.clock.advance(1000);
    };
  };
  /** Returns the requests since the last call. */
  return { rig, hold, take: () => requests.splice(0) };
}

const [UPDATE, CREATE_POD] = ["update gameservers", "create pods"];

describe("starting", () => {
  test("a set's server skips Starting, and takes three updates and one Pod creation to become Ready", async () => {
    const { rig, take } = await open();
    expect((await rig.ready({ ports }, ofSet)).status).toMatchObject({ state: "Ready", address: "10.0.0.1" });
    await rig.clock.advance(60_000);
    expect(take()).toEqual([UPDATE, CREATE_POD, UPDATE, UPDATE]);
  });

  test("a standalone server takes four updates and one Pod creation to become Ready", async () => {
    const { rig, take } = await open();
    await rig.ready({ ports });
    expect(take()).toEqual([UPDATE, CREATE_POD, UPDATE, UPDATE, UPDATE]);
  });

  test("a Pod that reaches the cache late is neither read nor created again", async () => {
    const { rig, hold, take } = await open();
    const [releaseServers, releasePods] = [hold("gameservers"), hold("pods")];
    await rig.create({ ports }, ofSet);
    await releaseServers();
    await rig.bind();
    await rig.run();
    await releasePods();
    expect(await rig.state()).toBe("Scheduled");
    expect(take()).toEqual([UPDATE, CREATE_POD, UPDATE]);
  });

  test("a set's server is Starting while its Pod is unschedulable", async () => {
    const { rig } = await open();
    await rig.create({ ports }, ofSet);
    expect(await rig.state()).toBe("Creating");
    await rig.podStatus({ conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable" }] });
    expect(await rig.state()).toBe("Starting");
  });

  test.each([true, false])("a lost Pod makes a set's server Unhealthy (Pod was cached: %s)", async (cached) => {
    const { rig, hold, take } = await open();
    if (!cached) hold("pods");
    await rig.create({ ports }, ofSet);
    await rig.deletePod();
    if (!cached) await rig.clock.advance(11_000);
    expect(await rig.state()).toBe("Unhealthy");
    expect(take().filter((request) => request === CREATE_POD)).toHaveLength(1);
  });

  test.each(["update", "create"])("server and Pod agree on the port after a lost %s response", async (lost) => {
    let failures = 1;
    const { rig } = await open(({ verb }) => (verb === lost && failures-- > 0 ? { type: "lose-response" } : undefined));
    await rig.create({ ports }, ofSet);
    await rig.clock.advance(1000);
    await rig.bind();
    await rig.run();
    const hostPort = (await rig.findPod())?.spec.containers[0]?.ports?.[0]?.hostPort;
    expect((await rig.get()).status).toMatchObject({ state: "Scheduled", ports: [{ port: hostPort }] });
  });

  test.each([undefined, statusError("TooManyRequests", "slow down")])(
    "a Pod is not reported as refused while the API is unreachable or busy (%s)",
    async (error) => {
      const { rig, take } = await open(({ verb }) => (verb === "create" ? { type: "refuse", error } : undefined));
      await rig.create({ ports }, ofSet);
      await rig.clock.advance(5000);
      expect(take().filter((request) => request === CREATE_POD).length).toBeGreaterThan(1);
      expect(describeRefusal(await rig.get())).toBeUndefined();
    },
  );

  test("a new leader continues with the Pod and port of a Creating server", async () => {
    const { rig, take } = await open(undefined, { running: false });
    const first = rig.start();
    const { metadata } = await rig.create({ ports }, ofSet);
    const held = first.ports.heldBy(metadata.uid ?? "");
    await first.stop();
    const second = rig.start();
    await rig.settle();
    take();
    await rig.bind();
    await rig.run();
    expect(await rig.state()).toBe("Scheduled");
    expect(take()).toEqual([UPDATE]);
    expect([held.size, second.ports.heldBy(metadata.uid ?? "")]).toEqual([1, held]);
  });
});

describe("deletion", () => {
  test("takes three requests, even when the GameServer cache is behind", async () => {
    const { rig, hold, take } = await open(({ verb, resource }) => {
      if (verb === "delete" && resource === "gameservers") release ??= hold("gameservers");
      return undefined;
    });
    let release: (() => Promise<void>) | undefined;
    await rig.ready({ ports }, ofSet);
    take();
    await rig.setState("Shutdown");
    await rig.podStatus({ containerStatuses: [] });
    await release?.();
    expect(await rig.state()).toBe("Deleting");
    await rig.deletePod("duel", 0);
    expect(await rig.find()).toBeUndefined();
    expect(take()).toEqual(["delete gameservers", "delete pods", UPDATE]);
  });

  test("still deletes a Pod that lost its role label", async () => {
    const { rig } = await open();
    await rig.ready({ ports }, ofSet);
    const patch = { metadata: { labels: { "agones.dev/role": null } } };
    await rig.api.client.patch(PODS, "default", "duel", { type: "merge", patch });
    await rig.settle();
    expect(await rig.state()).toBe("Unhealthy");
    await rig.deleteServer();
    await rig.clock.advance(1000);
    expect((await rig.findPod())?.metadata.deletionTimestamp).toBeDefined();
    expect(await rig.state()).toBe("Deleting");
    await rig.deletePod("duel", 0);
    await rig.clock.advance(1000);
    expect(await rig.find()).toBeUndefined();
  });
});

test("a set's server waits for an unrelated Pod with its name, and leaves it alone", async () => {
  const { rig } = await open();
  const other = await rig.api.client.create(PODS, {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "duel", namespace: "default" },
    spec: { containers: [{ name: "web", image: "web:1" }] },
  });
  await rig.create({ ports }, ofSet);
  await rig.clock.advance(20_000);
  expect([await rig.state(), await rig.findPod()]).toEqual(["Creating", other]);
  await rig.deletePod();
  await rig.clock.advance(1000);
  expect((await rig.findPod())?.metadata.ownerReferences?.[0]?.kind).toBe("GameServer");
});

test("a server neither takes the address of an earlier server's Pod with its name, nor deletes it", async () => {
  const { rig } = await open();
  await rig.ready({ ports }, ofSet);
  const patch = { metadata: { finalizers: null } };
  await rig.api.client.patch(GAMESERVERS, "default", "duel", { type: "merge", patch });
  await rig.deleteServer();
  const earlier = await rig.findPod();
  await rig.create({ ports }, ofSet);
  await rig.clock.advance(1000);
  expect(await rig.state()).toBe("Creating");
  await rig.deleteServer();
  await rig.clock.advance(1000);
  expect([await rig.find(), await rig.findPod()]).toEqual([undefined, earlier]);
});

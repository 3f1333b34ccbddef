/** @module-tag extra */
import { describe, expect, test } from "vitest";
import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import type { FakeClock } from "#runtime/testing/fake-clock.ts";
import { inState, settled, update, withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import type { WorldOptions } from "#tests/controller-harness/world.ts";

/** Counts the controllers' calls by verb and resource, and the writes that were refused. */
function counting(calls: string[]): NonNullable<WorldOptions["wrapClient"]> {
  const counted = async <T>(name: string, request: Promise<T>): Promise<T> => {
    calls.push(name);
    return request.catch((error: unknown) => {
      calls.push(`refused ${name}`);
      throw error;
    });
  };
  return (client: Client): Client => ({
    ...client,
    get: (type, namespace, name) => {
      calls.push(`get ${type.plural}`);
      return client.get(type, namespace, name);
    },
    list: (type, options) => {
      if (options?.fieldSelector) calls.push(`list ${type.plural}`);
      return client.list(type, options);
    },
    create: (type, object) => counted(`create ${type.plural}`, client.create(type, object)),
    update: (type, object) => counted(`update ${type.plural}`, client.update(type, object)),
    delete: (type, namespace, name, more) =>
      counted(`delete ${type.plural}`, client.delete(type, namespace, name, more)),
  });
}

/** Delays every watch batch by `ms`. */
const lagging =
  (ms: number) =>
  (client: Client, clock: FakeClock): Client => ({
    ...client,
    watch: async (type, options) => {
      const batches = await client.watch(type, options);
      return (async function* () {
        for await (const batch of batches) {
          await clock.sleep(ms, options.signal).catch(() => {});
          yield batch;
        }
      })();
    },
  });

describe("API requests", () => {
  test.each([0, 5, 50])(
    "for one server are the minimum that its states need, with caches that lag by %i ms",
    { tags: "main" },
    async (ms) => {
      const calls: string[] = [];
      const world = await withFleet(undefined, {
        wrapClient: (client, clock) => counting(calls)(lagging(ms)(client, clock), clock),
      });
      await world.api.client.create(GAMESERVERS, {
        apiVersion: "agones.dev/v1",
        kind: "GameServer",
        metadata: { name: "duel", namespace: "default" },
        ...templateOf("1"),
      });
      await world.pass(2000);
      expect((await world.servers()).map(({ status }) => status?.state)).toEqual(["Ready"]);
      // The writes are Creating with ports, the Pod, Starting, Scheduled with the address, and Ready.
      const toReady = [
        "update gameservers",
        "create pods",
        "update gameservers",
        "update gameservers",
        "update gameservers",
      ];
      expect(calls).toEqual(toReady);

      calls.length = 0;
      await world.api.client.delete(GAMESERVERS, "default", "duel");
      await world.pass(2000);
      expect(await world.servers()).toEqual([]);
      expect(calls).toEqual(["delete pods", "update gameservers"]);
    },
  );

  test("for scaling a fleet up and down never conflict, and creations are recorded as one batch", async () => {
    const calls: string[] = [];
    const batches: unknown[] = [];
    const world = await withFleet(fleetOf("arena", 10), {
      creationMetrics: { batch: (...args) => void batches.push(args) },
      wrapClient: (client, clock) => counting(calls)(lagging(20)(client, clock), clock),
    });
    expect(calls.filter((call) => call === "create gameservers")).toHaveLength(10);
    expect(batches).toEqual([[10, false, 0]]);
    expect(calls.filter((call) => call.startsWith("refused"))).toEqual([]);
    await world.scale("arena", 3);
    await settled(world);
    expect(calls.filter((call) => call.startsWith("refused"))).toEqual([]);
    expect(calls.filter((call) => call === "delete gameservers")).toHaveLength(7);
  });
});

describe("a fleet with matches in progress", () => {
  test("scaled to zero after an update loses all Ready servers and keeps the match", { tags: "main" }, async () => {
    const world = await withFleet(fleetOf("arena", 3));
    await world.allocate("arena");
    await update(world, "2");
    await settled(world);
    await world.scale("arena", 0);
    await settled(world);
    expect((await world.servers()).map(({ status }) => status?.state)).toEqual(["Allocated"]);
  });

  test("scaled below its matches and up again reaches its replicas without ending a match", async () => {
    const world = await withFleet(fleetOf("arena", 10));
    await world.allocate("arena");
    await update(world, "2");
    await settled(world);
    for (let each = 0; each < 3; each++) await world.allocate("arena");
    await world.scale("arena", 2);
    await settled(world);
    expect(inState(await world.servers(), "Allocated")).toHaveLength(4);
    await world.scale("arena", 10);
    await settled(world);
    const servers = await world.servers();
    expect([inState(servers, "Allocated").length, inState(servers, "Ready").length]).toEqual([4, 6]);
  });

  test("finishes its update while matches run on both versions", { tags: "main" }, async () => {
    const world = await withFleet(fleetOf("arena", 10));
    for (let each = 0; each < 3; each++) await world.allocate("arena");
    await update(world, "2");
    await world.pass(500);
    for (let each = 0; each < 4; each++) await world.allocate("arena");
    await settled(world);
    expect((await world.sets()).map(({ spec }) => spec.replicas).sort()).toEqual([0, expect.any(Number)]);
    expect(inState(await world.servers(), "Allocated")).toHaveLength(7);
  });

  test.each([GAMESERVERSET_LABEL, FLEET_LABEL])("keeps a match through an update after %s is removed", async (key) => {
    const world = await withFleet(fleetOf("arena", 2));
    await world.allocate("arena");
    const { name = "", ownerReferences } = inState(await world.servers(), "Allocated")[0]?.metadata ?? {};
    const patch = { metadata: { labels: { [key]: null } } };
    await world.api.client.patch(GAMESERVERS, "default", name, { type: "merge", patch });
    await update(world, "2");
    await world.pass(60_000, 1000);
    const old = (await world.sets()).find(({ metadata }) => metadata.uid === ownerReferences?.[0]?.uid);
    expect(old?.status?.allocatedReplicas).toBe(1);
  });

  test("keeps and counts a Reserved server when it is scaled to zero", { tags: "main" }, async () => {
    const world = await withFleet(fleetOf("arena", 2));
    const [server] = await world.servers();
    if (server) await world.nodes.setState(server, "Reserved");
    await world.scale("arena", 0);
    await settled(world);
    const [fleet] = await world.all(FLEETS);
    expect(fleet?.status).toMatchObject({ replicas: 1, reservedReplicas: 1, readyReplicas: 0 });
  });
});

describe("a fleet's sets", () => {
  const withCpu = (cpu: string): Fleet["spec"]["template"] => {
    const template = templateOf("1");
    const containers = [{ name: "game", image: "game:1", resources: { limits: { cpu } } }];
    return { spec: { ...template.spec, template: { spec: { containers } } } };
  };

  test("are not replaced when a quantity is only written differently", async () => {
    const world = await withFleet(fleetOf("arena", 2, "1", { template: withCpu("1000m") }));
    const [before] = await world.sets();
    for (const cpu of ["1000m", "1"]) {
      await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, template: withCpu(cpu) } }));
      await settled(world);
    }
    expect((await world.sets()).map(({ metadata }) => metadata.uid)).toEqual([before?.metadata.uid]);
  });

  test("reduce to one empty set when the template changes together with a scale to zero", async () => {
    const world = await withFleet(fleetOf("arena", 3));
    await world.changeFleet("arena", (fleet) => ({
      ...fleet,
      spec: { ...fleet.spec, replicas: 0, template: templateOf("2") },
    }));
    await settled(world);
    expect((await world.sets()).map(({ spec }) => spec.replicas)).toEqual([0]);
  });

  test("try a release that dies at start fewer than 20 times in an hour, while the old build serves", async () => {
    const made: string[] = [];
    const world = await withFleet(fleetOf("arena", 1), { wrapClient: counting(made) });
    world.nodes.gamesEnd = "Failed";
    await world.changeFleet("arena", (fleet) => ({
      ...fleet,
      spec: { ...fleet.spec, ...fleetOf("arena", 1, "2").spec },
    }));
    await world.pass(3_600_000, 5000);
    const count = made.filter((call) => call === "create gameservers").length;
    expect(count).toBeGreaterThan(3);
    expect(count).toBeLessThan(20);
  });
});

describe("a server and its Pod", () => {
  test("a server whose Pod is deleted before it is scheduled is replaced", async () => {
    const world = await withFleet(undefined);
    await world.nodes.remove("node-1");
    await world.api.client.create(FLEETS, fleetOf("arena", 1));
    await world.pass(500);
    const [pod] = await world.nodes.pods();
    expect((await world.servers()).map(({ status }) => status?.state)).toEqual(["Creating"]);
    await world.api.client.delete(PODS, "default", pod?.metadata.name ?? "");
    await world.nodes.add("node-1");
    await settled(world);
    expect((await world.servers())[0]?.metadata.name).not.toBe(pod?.metadata.name);
  });

  test("servers whose Pods were deleted or failed while no controller ran are replaced by the next controller", async () => {
    const world = await withFleet(fleetOf("arena", 2));
    await world.stopControllers();
    const [gone, failed] = await world.nodes.pods();
    await world.api.client.delete(PODS, "default", gone?.metadata.name ?? "");
    if (failed) await world.nodes.setStatus(failed, { phase: "Failed" });
    await world.pass(1000);
    world.startControllers();
    await settled(world);
    const names = (await world.servers()).map(({ metadata }) => metadata.name);
    expect(names).not.toContain(gone?.metadata.name);
    expect(names).not.toContain(failed?.metadata.name);
  });

  test("a server is removed when its Pod succeeds", async () => {
    const world = await withFleet(fleetOf("arena", 1));
    const result = await world.allocate("arena");
    const [pod] = await world.nodes.pods();
    if (pod) await world.nodes.setStatus(pod, { phase: "Succeeded" });
    await settled(world);
    expect(result.state).toBe("Allocated");
    expect((await world.servers())[0]?.metadata.name).not.toBe(pod?.metadata.name);
  });

  test("a server can be deleted even if its Pod never reached the cache", async () => {
    const world = await withFleet(undefined, {
      wrapClient: (client) => ({
        ...client,
        list: async (type, options) => {
          const list = await client.list(type, options);
          return type.plural === PODS.plural ? { ...list, items: [] } : list;
        },
        watch: async (type, options) => {
          const batches = await client.watch(type, options);
          return (async function* () {
            for await (const batch of batches) if (type.plural !== PODS.plural) yield batch;
          })();
        },
      }),
    });
    const { spec } = templateOf("1");
    const metadata = { name: "duel", namespace: "default" };
    await world.api.client.create(GAMESERVERS, { apiVersion: "agones.dev/v1", kind: "GameServer", metadata, spec });
    await world.pass(1000);
    expect(await world.nodes.pods()).toHaveLength(1);
    await world.api.client.delete(GAMESERVERS, "default", "duel");
    await world.pass(5000);
    expect(await world.servers()).toEqual([]);
  });

  test("a development server becomes Ready without a Pod, and stays Allocated", async () => {
    const world = await withFleet(undefined);
    const template = templateOf("1");
    await world.api.client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: {
        name: "laptop",
        namespace: "default",
        labels: { "agones.dev/fleet": "arena" },
        annotations: { "agones.dev/dev-address": "192.0.2.9" },
      },
      spec: { ...template.spec, ports: [{ name: "play", portPolicy: "Static", hostPort: 7777, containerPort: 7777 }] },
    });
    await world.pass(500);
    const ready = (await world.servers())[0]?.status;
    expect([ready?.state, ready?.address, ready?.ports]).toEqual([
      "Ready",
      "192.0.2.9",
      [{ name: "play", port: 7777 }],
    ]);
    expect((await world.allocate("arena")).state).toBe("Allocated");
    await world.pass(5000);
    expect((await world.servers())[0]?.status?.state).toBe("Allocated");
    expect(await world.nodes.pods()).toEqual([]);
  });
});

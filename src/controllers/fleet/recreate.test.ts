/**
 * Recreate, and a fleet of one, whose servers are slow to stop, under the real controllers.
 * @module-tag extra
 */
import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { conditionOfFleet } from "#tests/controller-harness/arena.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { autoscaled, fixed, times } from "#tests/controller-harness/release-fleets.ts";

test.each<[string, number, object, number, string?]>([
  ["refills at once", 9, { emptyDir: {} }, 3],
  ["counts them towards its maximum", 4, { configMap: { name: "maps" } }, 1],
  ["does not wait with a read-only volume", 9, { csi: { driver: "secrets", readOnly: true } }, 3],
  ["waits if it says so", 9, { emptyDir: {} }, 0, "true"],
  ["waits at its maximum", 3, { emptyDir: {} }, 0],
  ["waits with a claimed volume", 9, { persistentVolumeClaim: { claimName: "saves" } }, 0],
  ["waits with a folder on the node", 9, { hostPath: { path: "/saves" } }, 0],
])("while three old servers stop, the fleet %s", async (_, maxReplicas, source, ready, waits = "false") => {
  const { spec } = templateOf("good");
  const pod = { ...spec.template.spec, volumes: [{ name: "data", ...source }] };
  const { world, traffic } = await autoscaled(
    { type: "Buffer", buffer: { bufferSize: 3, maxReplicas } },
    {
      spec: { strategy: { type: "Recreate" }, template: { spec: { ...spec, template: { spec: pod } } } },
      turnMs: 1000,
    },
  );
  const annotations = { "stadion.dev/always-wait-for-exit": waits };
  await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
  const pods = world.nodes.pods.bind(world.nodes);
  world.nodes.pods = async () => (await pods()).filter(({ metadata }) => !metadata.deletionTimestamp);
  await traffic.release("good2");
  await traffic.idle(6000);
  expect(await traffic.ready()).toEqual(times(ready, "good2"));
  world.nodes.pods = pods;
  await traffic.idle(6000);
  expect(await traffic.ready()).toEqual(times(3, "good2"));
});

const SAVES = { persistentVolumeClaim: { claimName: "saves" } };

/** A fleet whose Pods stop only when `exit` is called. */
async function slowToStop({ type = "Recreate", replicas = 1, source = SAVES as object, waits = "false" } = {}) {
  const { spec } = templateOf("good");
  const pod = { ...spec.template.spec, volumes: [{ name: "data", ...source }] };
  const template = { spec: { ...spec, template: { spec: pod } } };
  const { world, traffic } = await fixed(replicas, {
    spec: { strategy: { type: type as "Recreate" }, template },
    turnMs: 1000,
    matchMs: 2000,
  });
  const annotations = { "stadion.dev/always-wait-for-exit": waits };
  await world.changeFleet("arena", (fleet) => ({ ...fleet, metadata: { ...fleet.metadata, annotations } }));
  const pods = world.nodes.pods.bind(world.nodes);
  let isExiting = false;
  world.nodes.pods = async () => (await pods()).filter(({ metadata }) => isExiting || !metadata.deletionTimestamp);
  const readyAfter = async (ms: number) => {
    await traffic.idle(ms);
    return (await traffic.ready()).length;
  };
  const exit = async () => {
    isExiting = true;
    await traffic.idle(1000);
    isExiting = false;
  };
  return { world, traffic, readyAfter, exit };
}

test.each([{}, { type: "RollingUpdate" }, { source: { emptyDir: {} }, waits: "true" }])(
  "a fleet of one starts its next game only after the last one has saved: %j",
  { tags: "main" },
  async (options) => {
    const { world, traffic, readyAfter, exit } = await slowToStop(options);
    const fail = async () => {
      for (const server of await world.servers()) await world.nodes.setState(server, "Unhealthy");
    };
    for (const end of [() => traffic.request(), fail, () => traffic.request()]) {
      await end();
      expect(await readyAfter(20_000)).toBe(0);
      await exit();
      expect(await readyAfter(5000)).toBe(1);
    }
  },
);

test("a rolling update starts neither beside a running game, nor beside the old build's last save", async () => {
  const { world, traffic, readyAfter, exit } = await slowToStop({ type: "RollingUpdate" });
  const release = (image: string) =>
    world.api.client.patch(FLEETS, "default", "arena", {
      type: "json",
      operations: [
        { op: "replace", path: "/spec/template/spec/template/spec/containers/0/image", value: `game:${image}` },
      ],
    });
  await release("good2");
  expect(await readyAfter(5000)).toBe(0);
  await exit();
  await traffic.idle(40_000);
  expect(await traffic.ready()).toEqual(["good2"]);

  await traffic.request();
  expect(await readyAfter(6000)).toBe(0);
  await release("good3");
  expect(await readyAfter(20_000)).toBe(0);
  expect((await conditionOfFleet(world, "WaitingForExit"))?.message).toMatch(/arena-\w+-\w+ to save and exit, until/);
  await exit();
  await traffic.idle(5000);
  expect(await traffic.ready()).toContain("good3");
  expect(await conditionOfFleet(world, "WaitingForExit")).toBeUndefined();
});

test.each(["Recreate", "RollingUpdate"])("a %s fleet that is applied again waits for the deleted one", async (type) => {
  const { world, traffic, readyAfter, exit } = await slowToStop({ type });
  const { client } = world.api;
  const fresh = async () => (await world.servers()).filter(({ metadata }) => !metadata.deletionTimestamp).length;
  const applyAgain = async () => {
    const { apiVersion, kind, spec } = await traffic.fleet();
    const old = await world.servers();
    await client.delete(FLEETS, "default", "arena");
    await client.create(FLEETS, { apiVersion, kind, metadata: { name: "arena", namespace: "default" }, spec });
    // The garbage collector is late.
    await readyAfter(3000);
    expect(await world.servers()).toHaveLength(1);
    for (const { metadata } of old) {
      await client.delete(GAMESERVERSETS, "default", metadata.ownerReferences?.[0]?.name ?? "");
      await client.delete(GAMESERVERS, "default", metadata.name ?? "");
    }
  };
  await applyAgain();
  await readyAfter(20_000);
  expect(await fresh()).toBe(0);
  await exit();
  expect(await readyAfter(5000)).toBe(1);

  // This game never exits.
  await applyAgain();
  await readyAfter(55_000);
  expect(await fresh()).toBe(0);
  await readyAfter(15_000);
  expect(await fresh()).toBe(1);
});

test("a game that never exits delays its successor by 30 s beyond its grace period", async () => {
  const { traffic, readyAfter } = await slowToStop();
  await traffic.request();
  expect([await readyAfter(55_000), await readyAfter(15_000)]).toEqual([0, 1]);
});

test.each([{ replicas: 2 }, { source: { emptyDir: {} } }])(
  "any other fleet replaces a stopping game at once: %j",
  async (options) => {
    const { traffic, readyAfter } = await slowToStop(options);
    await traffic.request();
    expect(await readyAfter(8000)).toBe(options.replicas ?? 1);
  },
);

test("a fleet of one does not wait for a game on an unreachable node", async () => {
  const { world, traffic, readyAfter } = await slowToStop();
  const [server] = await world.servers();
  await world.nodes.add("spare");
  await traffic.request();
  expect(await readyAfter(8000)).toBe(0);
  const taints = [{ key: "node.kubernetes.io/unreachable", effect: "NoExecute" }];
  await world.api.client.patch(NODES, "", server?.status?.nodeName ?? "", {
    type: "merge",
    patch: { spec: { taints } },
  });
  expect(await readyAfter(8000)).toBe(1);
});

test.each([
  [1, 0],
  [9, 1],
])("with an autoscaler's maximum of %i, %i servers replace a stopping game", async (maxReplicas, ready) => {
  const { world, readyAfter } = await slowToStop();
  await world.api.client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "arena", namespace: "default" },
    spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 1, maxReplicas } } },
  } as never);
  await readyAfter(2000);
  for (const server of await world.servers()) await world.nodes.setState(server, "Unhealthy");
  expect(await readyAfter(8000)).toBe(ready);
});

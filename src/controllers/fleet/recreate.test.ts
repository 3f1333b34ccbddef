/** Recreate in an autoscaled fleet whose old servers are slow to stop, under the real controllers. */
import { expect, test } from "vitest";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { autoscaled, times } from "#tests/controller-harness/release-fleets.ts";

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

/** Grace periods in a node shutdown, and what the API learns about a failed stop. */
import { expect, onTestFinished, test, vi } from "vitest";
import { PODS } from "#api/core/resources.ts";
import type { SimulatedContainersOptions } from "../testing/simulated-containers.ts";
import { container, WorkerHarness } from "../testing/worker-harness.ts";

async function nodeWith(containers: Partial<SimulatedContainersOptions>): Promise<WorkerHarness> {
  const node = new WorkerHarness(containers);
  onTestFinished(() => node.stop());
  await node.start();
  return node;
}

test("a node shutdown gives each pod its own grace period, until it is cut short", async () => {
  const node = await nodeWith({ stopMs: Number.POSITIVE_INFINITY });
  const initContainers = [container("sidecar", { restartPolicy: "Always" })];
  await node.create({ terminationGracePeriodSeconds: 120, containers: [container("short")] }, "a");
  await node.create({ terminationGracePeriodSeconds: 900, containers: [container("long")], initContainers }, "b");
  const stopped = node.workers.shutdown();
  await node.settle(119_999);
  expect(node.running).toEqual(["short/0", "sidecar/0", "long/0"]);
  await node.settle(1);
  expect([node.running, node.workers.isWithinGracePeriod(node.clock.monotonic())]).toEqual([
    ["sidecar/0", "long/0"],
    true,
  ]);
  node.workers.endGracePeriods();
  await stopped;
  expect(node.running).toEqual([]);
});

test.each([3_600_000, -3_600_000])("a step of the clock by %i ms leaves a grace period as it is", async (stepMs) => {
  const node = await nodeWith({ stopMs: Number.POSITIVE_INFINITY });
  const initContainers = [container("sidecar", { restartPolicy: "Always" })];
  await node.create({ terminationGracePeriodSeconds: 120, containers: [container("game")], initContainers });
  await node.cluster.delete(PODS, "ns", "a");
  await node.settle(10_000);
  const now = node.clock.now.bind(node.clock);
  vi.spyOn(node.clock, "now").mockImplementation(() => now() + stepMs);
  for (const worker of node.workers.list()) worker.poke();
  await node.settle(109_999);
  expect(node.running).toEqual(["sidecar/0", "game/0"]);
  await node.settle(1);
  expect(node.running).toEqual(["sidecar/0"]);
});

test.each([
  [{ stopCode: 0 }, [0]],
  [{ stopCode: 143 }, [143]],
  [{ stopCode: 139 }, [139]],
  [{ stopMs: Number.POSITIVE_INFINITY }, [137]],
])("a deleted pod gets one final status, with its exit code: %o", async (behaviour, exitCodes) => {
  const node = await nodeWith(behaviour);
  await node.create();
  const writes = vi.spyOn(node.cluster, "updateStatus");
  await node.cluster.delete(PODS, "ns", "a");
  await node.settle(30_000);
  const pods = writes.mock.calls.map(([, pod]) => pod as ReturnType<typeof node.pod>);
  expect(pods.flatMap((pod) => pod?.status?.containerStatuses?.[0]?.state?.terminated?.exitCode ?? [])).toEqual(
    exitCodes,
  );
  expect([pods.length, node.pod()]).toEqual([exitCodes.length, undefined]);
});

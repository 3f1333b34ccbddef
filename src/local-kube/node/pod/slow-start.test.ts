/** A container whose start takes long, as when its build is being copied. */
import { expect, onTestFinished, test } from "vitest";
import { PODS } from "#api/core/resources.ts";
import { container, WorkerHarness } from "../testing/worker-harness.ts";

const COPY_MS = 60_000;

async function copying(): Promise<WorkerHarness> {
  const node = new WorkerHarness({}, { attempt: async () => ({ ok: false, message: "still loading" }) });
  onTestFinished(() => node.stop());
  await node.start({
    start: async (request) => {
      await node.clock.sleep(COPY_MS, request.signal);
      return { ...(await node.containers.start(request)), startedAt: node.clock.now() };
    },
    recover: async () => ({ kind: "never" }),
  });
  await node.create({
    containers: [container("game", { livenessProbe: { tcpSocket: { port: 1 }, initialDelaySeconds: 30 } })],
  });
  return node;
}

test("the copy does not use up a probe's initial delay", async () => {
  const node = await copying();
  await node.settle(COPY_MS);
  await node.settle(25_000);
  expect(node.events).toEqual(["Started: Started container game"]);
  await node.settle(20_000);
  expect(node.events.join()).toContain("still loading");
});

test("a deleted pod does not wait for its copy, and reports no failure", async () => {
  const node = await copying();
  await node.cluster.delete(PODS, "ns", "a");
  await node.settle(1000);
  expect([node.pod(), node.events]).toEqual([undefined, []]);
});

import { afterEach, expect, test } from "vitest";
import { HEALTH_PAUSED_UNTIL_ANNOTATION } from "#api/core/health-pause.ts";
import { PODS } from "#api/core/resources.ts";
import { timeText } from "#api/meta/time.ts";
import { container, WorkerHarness } from "../testing/worker-harness.ts";

let node: WorkerHarness;
afterEach(() => node.stop());

test("failing probes do not stop a container until the health pause expires", async () => {
  let attempts = 0;
  const attempt = async () => {
    attempts++;
    return { ok: false, message: "stands at a breakpoint" };
  };
  node = new WorkerHarness({}, { attempt });
  await node.start();
  const livenessProbe = { exec: { command: ["x"] }, periodSeconds: 10, failureThreshold: 2 };
  await node.create({ restartPolicy: "Never", containers: [container("game", { livenessProbe })] });
  expect(attempts).toBe(1);
  const until = timeText(node.clock.now() + 60_000);
  await node.cluster.patch(PODS, "ns", "a", {
    type: "merge",
    patch: { metadata: { annotations: { [HEALTH_PAUSED_UNTIL_ANNOTATION]: until } } },
  });
  await node.settle(59_000);
  expect(attempts).toBe(1);
  expect(node.running).toEqual(["game/0"]);
  await node.settle(1_000);
  expect(node.running).toEqual(["game/0"]);
  await node.settle(40_000);
  expect(attempts).toBe(3);
  expect(node.running).toEqual([]);
});

import { expect, onTestFinished, test } from "vitest";
import { WorkerHarness } from "../testing/worker-harness.ts";

test("a container starts within 2 s after its missing configuration appears, even after a long wait", async () => {
  const node = new WorkerHarness();
  onTestFinished(() => node.stop());
  let isMissing = true;
  await node.start({
    start: async (request) =>
      isMissing
        ? { kind: "waiting", reason: "CreateContainerConfigError", message: "no secret" }
        : node.containers.start(request),
    recover: async () => ({ kind: "never" }),
  });
  await node.create();
  await node.settle(75_000);
  expect(node.running).toEqual([]);
  isMissing = false;
  await node.settle(2_000);
  expect(node.running).toEqual(["game/0"]);
});

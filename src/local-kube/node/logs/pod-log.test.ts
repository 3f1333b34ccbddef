import { expect, onTestFinished, test } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import { container, WorkerHarness } from "../testing/worker-harness.ts";
import { LogRotator } from "./log-rotator.ts";
import { openPodLog } from "./pod-log.ts";

test("a log request names the init container that blocks the game", async ({ signal }) => {
  const node = new WorkerHarness();
  onTestFinished(() => node.stop());
  await node.start({
    start: async () => ({ kind: "waiting", reason: "ErrImagePull", message: "not mapped" }),
    recover: async () => ({ kind: "never" }),
  });
  await node.create({ initContainers: [container("maps")] });
  const { workers, clock } = node;
  const keeper = new LogRotator({ files: () => [], maxBytes: 1024, clock, log: silentLogger });
  const folder = { runFile: () => "no-such-run" };
  const endedLogs = { list: async () => [], fileOf: () => "" };
  const sources = { workers, clock, keeper, folder, endedLogs, recovered: () => true };

  await expect(openPodLog({ namespace: "ns", pod: "a" }, sources, signal)).rejects.toThrow(
    'container "game" in pod "a" is waiting to start: init container "maps": not mapped',
  );
});

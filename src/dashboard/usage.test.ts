import { expect, test, vi } from "vitest";
import { statusError } from "#api/meta/status.ts";
import type { Cluster } from "#diagnosis/checks.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { storedServer } from "#tests/process-harness/dashboard.ts";
import { followUsage } from "./usage.ts";

const server = storedServer({ name: "a" });
const containers = [
  { name: "sidecar", usage: { memory: "9Mi", cpu: "1m" } },
  { name: "game", usage: { memory: "2Ki", cpu: "250000000n" } },
];

test("usage is read only while a page asks, is never shown once it is old, and returns after a refusal", async () => {
  const clock = new FakeClock();
  const list = vi.fn(async () => ({ items: [{ metadata: server.metadata, containers }] }));
  const usage = followUsage({ client: { list } } as unknown as Cluster, clock);
  const askFor = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      usage();
      await clock.advance(1000);
    }
    return usage()?.(server);
  };
  expect(await askFor(10)).toMatchObject({ memoryBytes: 2048, cpuCores: 0.25 });
  await clock.advance(600_000);
  expect(list).toHaveBeenCalledTimes(1);
  list.mockRejectedValueOnce(statusError("NotFound", "no metrics-server"));
  expect(await askFor(50)).toBeUndefined();
  expect(list).toHaveBeenCalledTimes(2);
  expect(await askFor(15)).toMatchObject({ memoryBytes: 2048 });
});

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { validateLatencies } from "#api/allocation/placement.ts";
import { UdpEcho } from "#ping/udp-echo.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";

const run = (...args: string[]) =>
  promisify(execFile)(process.execPath, [join(import.meta.dirname, "client.ts"), ...args]);

/** A ping service behind a network that delays each datagram, or drops it. */
async function pingService(...delaysMs: readonly (number | "lost")[]): Promise<string> {
  const echo = new UdpEcho({ host: "127.0.0.1", port: 0, perSecond: 20, clock, log });
  const receive = echo.receive.bind(echo);
  let count = 0;
  echo.receive = (datagram, sender) => {
    const delayMs = delaysMs[count++] ?? 0;
    if (delayMs !== "lost") clock.after(delayMs, () => receive(datagram, sender));
  };
  runDuringTest(echo);
  await echo.ready();
  return `127.0.0.1:${echo.port}`;
}

test("the client reports the median of each region that responds, as valid latencies", { tags: "slow" }, async () => {
  const eu = await pingService();
  const us = await pingService(0, "lost", 151, 0, 151);
  const asia = await pingService(0, "lost", "lost", "lost", 0);
  const { stdout, stderr } = await run("ana", `eu=${eu}`, `us=${us}`, `asia=${asia}`);
  const latencies = JSON.parse(stdout);
  expect(latencies).toMatchObject([
    { player: "ana", region: "eu" },
    { player: "ana", region: "us" },
  ]);
  expect(latencies[1].ms).toBeGreaterThanOrEqual(150);
  expect(validateLatencies({ enabled: true, latencies })).toEqual([]);
  expect(stderr).toBe("asia did not respond\n");
  await expect(run("ana", "eu")).rejects.toMatchObject({ code: 2 });
});

/** The timers of the loop of ends that take minutes. A client's clock cannot be faked in every language. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { BUILD_TIMEOUT_MS, type Command } from "#tests/conformance/workspace.ts";
import { type Client, Driver, type Loop } from "../driver.ts";

const MINUTE_MS = 60_000;

/** Call it after the other scenarios. Its loop runs beside them in a process of its own, so it adds little time. */
export function testLongLoop(command: () => Command, tags: readonly string[]): void {
  const tooOld = createServer((_, response) => response.writeHead(501, { "stadion-features": "matches" }).end());
  let driver: Driver | undefined;
  let client: Client | undefined;
  let loop: Loop;
  let lastedMs: Promise<number>;

  beforeAll(async () => {
    await once(tooOld.listen(0, "127.0.0.1"), "listening");
    driver = new Driver(command());
    client = await driver.open({ url: `http://127.0.0.1:${(tooOld.address() as AddressInfo).port}` });
    const started = performance.now();
    loop = client.endedMatches([{ name: "a", matchUid: "00000000-0000-4000-8000-000000000000/7" }]);
    lastedMs = loop.done.catch(() => {}).then(() => performance.now() - started);
  }, BUILD_TIMEOUT_MS);

  afterAll(async () => {
    await client?.close();
    await driver?.close();
    tooOld.close();
  });

  test("a loop reports an allocator that is too old once a minute, and fails after five", {
    tags: [...tags],
    timeout: 7 * MINUTE_MS,
  }, async () => {
    await expect(loop.done).rejects.toMatchObject({ kind: "InvalidRequest", reason: "UNSUPPORTED" });
    const minutes = (await lastedMs) / MINUTE_MS;
    const reports = loop.problems.filter(({ error }) => error.reason === "UNSUPPORTED").length;
    // A request that times out on a busy machine is reported too, and starts the five minutes again.
    const restarts = loop.problems.length - reports;
    expect(minutes).toBeGreaterThanOrEqual(5);
    expect(minutes).toBeLessThan(6 * (1 + restarts));
    expect(reports).toBeGreaterThanOrEqual(5);
    expect(reports).toBeLessThanOrEqual(minutes + 1);
  });
}

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { listen } from "#net/http/listen.ts";
import { systemClock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { httpsTransport } from "./transport-https.ts";

/** A server that fails its first requests. The transport's delays are recorded instead of awaited. */
async function failing(code: number, retryAfter: string | undefined, times: number) {
  let requests = 0;
  const server = createServer((_, response) => {
    if (requests++ < times) response.writeHead(code, retryAfter ? { "retry-after": retryAfter } : {});
    response.end("{}");
  });
  await listen(server, { host: "127.0.0.1", port: 0 });
  const sleep = vi.fn(async (_ms: number, _signal?: AbortSignal): Promise<void> => {});
  const access = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, namespace: "default" };
  const transport = httpsTransport(access, {}, { ...systemClock, sleep });
  onTestFinished(() => transport.close().then(() => void server.close()));
  return { transport, sleep };
}

test.each([
  ["PUT", 429, "8", 2, "ok", [8000, 8000]],
  ["POST", 429, undefined, 1, "ok", [1000]],
  ["GET", 503, "2", 1, "ok", [2000]],
  ["GET", 503, undefined, 1, "ServiceUnavailable", []],
  ["POST", 504, "2", 1, "Timeout", []],
  ["GET", 429, "1", 99, "TooManyRequests", new Array(10).fill(1000)],
  ["GET", 429, "20", 99, "TooManyRequests", [20_000]],
] as const)(
  "a %s that gets %i with Retry-After %s up to %i times ends as %s",
  async (method, code, retryAfter, times, outcome, delays) => {
    const { transport, sleep } = await failing(code, retryAfter, times);
    expect(
      await transport.exchange({ method, path: "/" }).then(
        () => "ok",
        (error) => error.code,
      ),
    ).toBe(outcome);
    expect(sleep.mock.calls.map(([ms]) => ms)).toEqual(delays);
  },
);

test("closing the transport rejects a request that is waiting to be retried", async () => {
  const { transport, sleep } = await failing(429, "20", 1);
  sleep.mockImplementation((ms, signal) => {
    queueMicrotask(() => void transport.close());
    return new FakeClock().sleep(ms, signal);
  });
  await expect(transport.watch({ method: "GET", path: "/" })).rejects.toThrow("the transport is closed");
});

test("a request that gets 429 is not retried when isWanted returns false", async () => {
  const { transport } = await failing(429, "1", 1);
  const request = transport.exchange({ method: "PUT", path: "/", body: {}, isWanted: () => false });
  await expect(request).rejects.toMatchObject({ code: "TooManyRequests" });
});

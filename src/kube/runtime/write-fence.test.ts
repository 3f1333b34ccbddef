import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { Method } from "#api/meta/exchange.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { retryingTransport } from "../transport/retrying-transport.ts";
import { throttledTransport } from "../transport/throttled-transport.ts";
import { httpTransport } from "../transport/transport-http.ts";
import { fencedTransport, LeadershipLost, untilDeposed, WriteFence } from "./write-fence.ts";

/** A leader's transport stack over one connection, to a server that responds only when the test does. */
async function start(burst: number) {
  const received: string[] = [];
  const responses: ServerResponse[] = [];
  const server = createServer((request, response) => {
    received.push(request.url ?? "");
    if (request.method === "GET") response.end("{}");
    else responses.push(response);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const clock = new FakeClock();
  let paused = 0;
  const fence = new WriteFence({ monotonic: () => clock.monotonic() + paused });
  const http = httpTransport({ origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, connections: 1 });
  const transport = fencedTransport(
    throttledTransport(retryingTransport(http, clock), { perSecond: 1, burst }, clock),
    fence,
  );
  return {
    clock,
    fence,
    received,
    responses,
    lead: () => fence.extend(clock.monotonic() + 10_000),
    /** Time passes, but no timer fires. */
    pause: (ms: number) => {
      paused += ms;
    },
    read: () => http.exchange({ method: "GET", path: "/read" }),
    send: (path: string, method: Method = "PUT", signal?: AbortSignal) =>
      transport.exchange({ method, path, signal }).catch((error) => error),
  };
}

test("a standby can read but not write, and can still become the leader", async () => {
  const { send, lead, received, responses } = await start(10);
  for (const method of ["POST", "PUT", "PATCH", "DELETE"] as const)
    expect(await send("/early", method)).toBeInstanceOf(LeadershipLost);
  expect(await send("/read", "GET")).toEqual({});
  lead();
  const write = send("/write");
  await expect.poll(() => received).toEqual(["/read", "/write"]);
  responses[0]?.end("{}");
  expect(await write).toEqual({});
});

test("revocation ends writes that are in flight, waiting for a connection or rate-limited", async () => {
  const { send, lead, fence, read, received, clock } = await start(2);
  lead();
  const writes = ["/in-flight", "/queued", "/limited"].map((path) => send(path));
  await expect.poll(() => received).toEqual(["/in-flight"]);
  const reason = new LeadershipLost("taken");
  fence.revoke(reason);
  expect(await Promise.all(writes)).toEqual([reason, reason, reason]);
  await clock.advance(5000);
  await read();
  expect(received).toEqual(["/in-flight", "/read"]);
});

test("revocation also ends a write that has its own signal", async () => {
  const { send, lead, fence, received, responses } = await start(1);
  lead();
  const write = send("/write", "PUT", new AbortController().signal);
  await expect.poll(() => received).toEqual(["/write"]);
  fence.revoke(new LeadershipLost("taken"));
  responses[0]?.end("{}");
  expect(await write).toBeInstanceOf(LeadershipLost);
});

test.each([
  ["the rate limiter", 1, ["/first", "/second"], 200],
  ["a connection", 2, ["/first", "/second"], 200],
  ["a retry", 1, ["/first"], 429],
])(
  "after the process pauses until its lease expires, a write that waited for %s is not sent",
  async (_, burst, paths, code) => {
    const { send, lead, pause, clock, read, received, responses, fence } = await start(burst);
    lead();
    const last = paths.map((path) => send(path)).at(-1);
    await expect.poll(() => received).toEqual(["/first"]);
    pause(10_000);
    responses[0]?.writeHead(code).end("{}");
    await read();
    await clock.advance(1000);
    expect(await last).toBeInstanceOf(LeadershipLost);
    await read();
    expect(received).toEqual(["/first", "/read", "/read"]);
    expect(fence.lost.aborted).toBe(true);
  },
);

test("a late renewal does not reopen an expired fence", async () => {
  const { send, lead, clock } = await start(10);
  lead();
  await clock.advance(10_000);
  expect(await send("/late")).toBeInstanceOf(LeadershipLost);
  lead();
  expect(await send("/renewed")).toBeInstanceOf(LeadershipLost);
});

test("untilDeposed resolves with finished work, and rejects on revocation without waiting for running work", async () => {
  const fence = new WriteFence(new FakeClock());
  await untilDeposed(fence, Promise.resolve());
  const running = untilDeposed(fence, new Promise(() => {}));
  fence.revoke(new LeadershipLost("taken"));
  await expect(running).rejects.toThrow("taken");
});

test("untilDeposed rejects if the fence was revoked before the work began", async () => {
  const fence = new WriteFence(new FakeClock());
  fence.revoke(new LeadershipLost("taken"));
  await expect(untilDeposed(fence, Promise.resolve())).rejects.toThrow("taken");
});

test("an expired fence refuses a write without help from a transport", async () => {
  const clock = new FakeClock();
  const fence = new WriteFence(clock);
  fence.extend(clock.monotonic() + 10_000);
  await clock.advance(9_999);
  expect(await fence.guard(async () => "written")).toBe("written");
  await clock.advance(1);
  await expect(fence.guard(async () => "written")).rejects.toBeInstanceOf(LeadershipLost);
});

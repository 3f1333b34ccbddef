import { expect, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { throttledTransport } from "./throttled-transport.ts";

function throttled(rate: { perSecond: number; burst: number }) {
  const clock = new FakeClock();
  const sent: number[] = [];
  const began = clock.monotonic();
  const exchange = async () => {
    sent.push(clock.monotonic() - began);
    return {};
  };
  const never = () => Promise.reject(new Error("not asked for"));
  const transport = throttledTransport({ exchange, watch: never, text: never }, rate, clock);
  const send = (signal?: AbortSignal) => transport.exchange({ method: "GET", path: "/", ...(signal && { signal }) });
  return { clock, sent, send, transport };
}

test("sends a burst at once, and later requests at the configured rate", async () => {
  const { clock, sent, send } = throttled({ perSecond: 10, burst: 2 });
  const all = Promise.all([send(), send(), send(), send()]);
  await clock.advance(1000);
  await all;
  expect(sent).toEqual([0, 0, 100, 200]);
});

test("accumulates at most one burst while idle", async () => {
  const { clock, sent, send } = throttled({ perSecond: 10, burst: 2 });
  await clock.advance(60_000);
  const all = Promise.all([send(), send(), send()]);
  await clock.advance(1000);
  await all;
  expect(sent).toEqual([60_000, 60_000, 60_100]);
});

test("a request that is aborted while waiting is not sent", async () => {
  const { clock, sent, send } = throttled({ perSecond: 1, burst: 1 });
  const stop = new AbortController();
  await send();
  const waiting = send(stop.signal);
  stop.abort(new Error("given up"));
  await expect(waiting).rejects.toThrow("given up");
  await clock.advance(5000);
  expect(sent).toEqual([0]);
});

test("a delayed request whose isWanted returns false fails with TooManyRequests and is not sent", async () => {
  const { clock, sent, send, transport } = throttled({ perSecond: 1, burst: 1 });
  await send();
  const withdrawn = transport.exchange({ method: "PUT", path: "/", isWanted: () => false }).catch(({ code }) => code);
  await clock.advance(5000);
  expect([await withdrawn, sent]).toEqual(["TooManyRequests", [0]]);
});

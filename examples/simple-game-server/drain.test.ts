import { createSocket } from "node:dgram";
import { afterEach, expect, test, vi } from "vitest";
import { DrainWatcher } from "./drain.ts";
import { play, ready } from "./game.fixture.ts";

afterEach(() => void vi.useRealTimers());

const warning = (deadline?: number) => ({
  "stadion.dev/drain-reason": "NodeLeaving",
  ...(deadline !== undefined && { "stadion.dev/drain-deadline": new Date(deadline).toISOString() }),
});

test("only a changed warning is announced, and the match ends five seconds before the latest deadline", () => {
  vi.useFakeTimers({ now: 0 });
  const match = { announce: vi.fn(), finish: vi.fn() };
  const drain = new DrainWatcher(match);
  const update = (annotations: Record<string, string>) =>
    drain.update({ object_meta: { name: "", annotations }, status: { state: "Allocated", ports: [] } });

  for (const annotations of [{}, warning(10_000), warning(10_000), {}, warning()]) update(annotations);
  expect(match.announce.mock.calls.flat()).toEqual([
    "DRAIN: NodeLeaving 1970-01-01T00:00:10.000Z",
    "DRAIN CANCELLED",
    "DRAIN: NodeLeaving",
  ]);
  vi.advanceTimersByTime(20_000);
  update(warning(90_000));
  update(warning(60_000));
  vi.advanceTimersByTime(34_999);
  expect(match.finish).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(match.finish).toHaveBeenCalledOnce();
  vi.runAllTimers();
  expect(match.finish).toHaveBeenCalledOnce();
});

test("with --drain, the game warns its players and shuts down before the deadline", { tags: "extra" }, async () => {
  const { api, port, state } = await play(["--drain"]);
  await expect.poll(state, ready).toBe("RequestReady");
  const received: string[] = [];
  await using player = createSocket("udp4", (data) => received.push(String(data).trim())).bind(0, "127.0.0.1");
  player.send("hello", port, "127.0.0.1");
  await expect.poll(() => received, ready).toEqual(["ACK: hello"]);

  api.write({ metadata: { annotations: warning(Date.now() + 5000) }, status: { state: "Allocated" } });
  await expect.poll(state, ready).toBe("Shutdown");
  await expect.poll(() => received.slice(1)).toEqual([expect.stringMatching(/^DRAIN: NodeLeaving 2/), "MATCH OVER"]);
});

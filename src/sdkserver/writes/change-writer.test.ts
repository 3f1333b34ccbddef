import { describe, expect, it } from "vitest";
import { invalidObject, statusError } from "#api/meta/status.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { FakeGameServerApi, gameServer, NAME } from "../testing/fake-gameserver-api.ts";
import { startSession } from "../testing/session-fixture.ts";

describe("the write queue", () => {
  it("merges a burst of changes into one patch with the newest state and values", async () => {
    const { api, clock, session, state, events } = startSession();
    session.ready();
    session.setLabel("map", "one");
    session.allocate();
    session.setLabel("map", "two");
    session.setAnnotation("note", "any / value");
    await clock.advance(0);
    expect(api.patches).toHaveLength(1);
    expect(state()).toBe("Allocated");
    expect(api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-map": "two" });
    expect(api.stored?.metadata.annotations?.["agones.dev/sdk-note"]).toBe("any / value");
    expect(events()).toEqual(["Normal Allocated: SDK state change"]);
  });

  it.each(["NotFound", "Gone"] as const)("retries after a %s that does not name the GameServer", async (reason) => {
    const { api, clock, session, state } = startSession();
    api.faults.push(statusError(reason, "the server could not find the requested resource"));
    await session.ready();
    await clock.advance(500);
    expect(state()).toBe("RequestReady");
    api.write({ status: { state: "Allocated" } });
    expect((await session.read(new AbortController().signal)).status?.state).toBe("Allocated");
  });

  it("writes at once when idle, then at most once an interval", async () => {
    const { api, clock, session } = startSession();
    session.setLabel("n", "0");
    await clock.advance(0);
    expect(api.patches).toHaveLength(1);
    for (let n = 1; n <= 9; n++) {
      session.setLabel("n", String(n));
      await clock.advance(100);
    }
    expect(api.patches).toHaveLength(2);
    await clock.advance(500);
    expect(api.patches).toHaveLength(3);
    expect(api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-n": "9" });
    await clock.advance(60_000);
    session.setLabel("n", "10");
    await clock.advance(0);
    expect(api.patches).toHaveLength(4);
  });

  it("does not conflict with its own writes when the watch lags", async () => {
    const { api, clock, session, state } = startSession();
    api.live = false;
    session.ready();
    await clock.advance(500);
    session.allocate();
    await clock.advance(500);
    expect(api.patches).toHaveLength(2);
    expect(state()).toBe("Allocated");
  });

  it("retries at once on the newer object after a conflict", async () => {
    const { api, clock, session, state, events } = startSession();
    api.faults.push("overtaken", "overtaken");
    session.ready();
    await clock.advance(0);
    expect(state()).toBe("RequestReady");
    expect(api.patches).toHaveLength(3);
    expect(api.stored?.metadata.generation).toBe(2);
    expect(events()).toHaveLength(1);
  });

  it("waits for the newer object before retrying after a conflict", async () => {
    const { api, clock, session, state } = startSession();
    api.live = false;
    api.faults.push("overtaken");
    session.ready();
    await clock.advance(300);
    expect(api.patches).toHaveLength(1);
    api.show();
    await clock.advance(0);
    expect(state()).toBe("RequestReady");
    expect(api.patches).toHaveLength(2);
  });

  it("backs off while the API is unreachable, and writes the newest state", async () => {
    const { api, clock, session, state, events } = startSession();
    api.faults.push(...Array<"unreachable">(8).fill("unreachable"));
    session.ready();
    await clock.advance(0);
    const tries: number[] = [];
    for (let second = 0; second < 30; second++) {
      await clock.advance(1000);
      tries.push(api.patches.length);
    }
    session.allocate();
    await clock.advance(10_000);
    expect(tries.slice(0, 4)).toEqual([2, 3, 3, 4]);
    expect(tries.at(-1)).toBeLessThanOrEqual(9);
    expect(state()).toBe("Allocated");
    expect(events().filter((event) => event.includes("Allocated"))).toHaveLength(1);
  });

  it("does not repeat a write whose response was lost, even if the state has changed since", async () => {
    const { api, clock, session, state, events } = startSession();
    api.live = false;
    api.faults.push("lost-response");
    session.ready();
    await clock.advance(0);
    api.write({ status: { state: "Ready" } });
    api.write({ status: { state: "Allocated" } });
    api.show();
    await clock.advance(20_000);
    expect(state()).toBe("Allocated");
    expect(api.effects).toHaveLength(1);
    expect(events()).toEqual(["Normal RequestReady: SDK state change"]);
  });

  it("repeats a write that never arrived, even after another writer's change", async () => {
    const { api, clock, session, state, events } = startSession();
    api.faults.push("unreachable");
    session.ready();
    await clock.advance(0);
    api.write({ metadata: { generation: 7 } });
    await clock.advance(1000);
    expect(state()).toBe("RequestReady");
    expect(events()).toEqual(["Normal RequestReady: SDK state change"]);
  });

  it("drops only the change that the API rejects, and writes the rest", async () => {
    const { events, api, clock, session, state } = startSession();
    api.faults.push(
      invalidObject("agones.dev", "GameServer", NAME, [
        { field: "metadata.annotations", reason: "FieldValueTooLong", body: "Too long" } as never,
      ]),
    );
    session.setAnnotation("big", "x");
    session.setLabel("good", "y");
    session.ready();
    await clock.advance(0);
    expect(state()).toBe("RequestReady");
    expect(api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-good": "y" });
    expect(Object.keys(api.stored?.metadata.annotations ?? {})).toEqual([SDK_WRITE_ANNOTATION]);
    expect(events()[0]).toMatch(/^Warning SDKChangeDropped: .*metadata.annotations: Too long/);
    await clock.advance(60_000);
    expect(api.patches).toHaveLength(2);
  });

  it("retries after Forbidden and TooManyRequests", async () => {
    const { api, clock, session, state } = startSession();
    api.faults.push(statusError("Forbidden", "no"), statusError("TooManyRequests", "slow"));
    session.ready();
    await clock.advance(10_000);
    expect(state()).toBe("RequestReady");
  });

  it("stops when the GameServer is deleted or replaced by one with the same name", async () => {
    for (const successor of [undefined, { ...gameServer(), metadata: { ...gameServer().metadata, uid: "uid-2" } }]) {
      const { api, clock, session } = startSession();
      if (successor) api.create(successor);
      else api.write(undefined);
      session.allocate();
      await clock.advance(60_000);
      expect(api.patches).toEqual([]);
      expect(clock.pending).toBe(0);
      expect(api.listeners).toBe(0);
    }
  });

  it("stops at the first NotFound for the GameServer", async () => {
    const { api, clock, session } = startSession();
    api.live = false;
    api.write(undefined);
    session.allocate();
    await clock.advance(60_000);
    expect(api.patches).toHaveLength(1);
    expect(clock.pending).toBe(0);
  });

  it("flushes pending changes on stop, without waiting for the interval", async () => {
    const { clock, session, state } = startSession();
    session.ready();
    await clock.advance(0);
    session.shutdown();
    const stopped = session.stop(1000);
    await clock.advance(1);
    await stopped;
    expect(state()).toBe("Shutdown");
    expect(clock.pending).toBe(0);
  });

  it("stops retrying when the stop timeout expires", async () => {
    const { api, clock, session } = startSession();
    api.faults.push(...Array<"unreachable">(100).fill("unreachable"));
    session.shutdown();
    const stopped = session.stop(1000);
    await clock.advance(1000);
    await stopped;
    const tried = api.patches.length;
    expect(tried).toBeGreaterThan(1);
    await clock.advance(60_000);
    expect(api.patches).toHaveLength(tried);
    expect(clock.pending).toBe(0);
  });

  it("keeps changes requested before the GameServer was first seen", async () => {
    const api = new FakeGameServerApi();
    api.write(undefined);
    const { clock, session, state } = startSession(api, { uid: "uid-1" });
    session.ready();
    session.setLabel("a", "b");
    await clock.advance(3000);
    api.create(gameServer());
    await clock.advance(0);
    expect(state()).toBe("RequestReady");
    expect(api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-a": "b" });
  });
});

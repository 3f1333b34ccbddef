import { describe, expect, it } from "vitest";
import type { GameServerSession } from "../game-server-session.ts";
import { FakeGameServerApi, type Fault, gameServer } from "../testing/fake-gameserver-api.ts";
import { RestartableSdkServer } from "../testing/restart-fixture.ts";
import { startSession } from "../testing/session-fixture.ts";
import { restoredState } from "./stored-changes.ts";

const HOUR = 3_600_000;
const OUTAGE = Array<Fault>(20).fill("unreachable");
const DROPPED = expect.stringMatching(/^Warning SDKChangeDropped: .* allocated/);
let writes = 0;

/** Allocates as the allocator does, with its clock showing `stamp`. */
function allocate(api: FakeGameServerApi, stamp: number): void {
  const annotations = {
    ...api.stored?.metadata.annotations,
    "agones.dev/last-allocated": new Date(stamp).toISOString(),
    "stadion.dev/allocation-writes": `replica.${++writes}`,
  };
  api.write({ metadata: { annotations }, status: { state: "Allocated" } });
}

const readyServer = () => new RestartableSdkServer({ status: { state: "Ready" } });

/** Restarts the SDK server, which then sees no version until `api.show()`. */
function restartWithoutApi(sdk: RestartableSdkServer): void {
  sdk.api.hide();
  sdk.restart();
}

describe.each([
  ["Ready", "RequestReady", (session: GameServerSession) => session.ready()],
  ["Reserve", "Reserved", (session: GameServerSession) => session.reserve(0n)],
])("%s()", (_, requested, call) => {
  describe.each([-HOUR, -5, 0, HOUR])("with the allocator's clock off by %d ms", (skew) => {
    it("is dropped with a warning if an allocation is stored before its patch", async () => {
      const sdk = readyServer();
      sdk.api.faults.push("held");
      void call(sdk.session);
      await sdk.clock.advance(0);
      allocate(sdk.api, sdk.clock.now() + skew);
      await sdk.endErrors();
      expect(sdk.state).toBe("Allocated");
      expect(sdk.events).toEqual([DROPPED]);
      expect(sdk.waiting).toEqual([]);
    });

    it("is dropped if the watch had not delivered the allocation, and works when repeated", async () => {
      const sdk = readyServer();
      sdk.api.live = false;
      allocate(sdk.api, sdk.clock.now() + skew);
      await sdk.make(call);
      void sdk.session.setLabel("map", "dust");
      await sdk.endErrors();
      expect(sdk.state).toBe("Allocated");
      expect(sdk.api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-map": "dust" });
      expect(sdk.events).toEqual([DROPPED]);
      await sdk.make(call);
      expect(sdk.state).toBe(requested);
    });

    it("is written when the game has seen the allocation, despite unrelated writes and a restart", async () => {
      const sdk = readyServer();
      allocate(sdk.api, sdk.clock.now() + skew);
      sdk.api.faults.push("overtaken", ...OUTAGE);
      void call(sdk.session);
      await sdk.clock.advance(100);
      sdk.api.write({ metadata: { labels: { a: "b" } }, status: { counters: { rooms: { count: 1n } } } });
      sdk.restart();
      await sdk.endErrors();
      expect(sdk.state).toBe(requested);
    });

    it("is dropped when replayed after an allocation", async () => {
      const sdk = readyServer();
      sdk.api.faults.push(...OUTAGE);
      await sdk.make(call);
      sdk.kill();
      allocate(sdk.api, sdk.clock.now() + skew);
      sdk.restart();
      await sdk.endErrors();
      expect(sdk.state).toBe("Allocated");
      expect(sdk.events).toEqual([DROPPED]);
    });
  });

  it("is dropped after a backfill allocation with the same time stamp", async () => {
    const sdk = readyServer();
    allocate(sdk.api, 1000);
    sdk.api.live = false;
    allocate(sdk.api, 1000);
    await sdk.make(call);
    await sdk.endErrors();
    expect(sdk.state).toBe("Allocated");
  });

  it("is dropped after a manual change to Allocated, which sets no annotation", async () => {
    const sdk = readyServer();
    sdk.api.live = false;
    sdk.api.write({ status: { state: "Allocated" } });
    await sdk.make(call);
    await sdk.endErrors();
    expect(sdk.state).toBe("Allocated");
    await sdk.make(call);
    expect(sdk.state).toBe(requested);
  });

  it.each(["held", "lost-response"] as const)(
    "is written after the game's own Allocate(), whose patch had the fault %s",
    async (fault) => {
      const sdk = readyServer();
      sdk.api.live = false;
      sdk.api.faults.push(fault);
      void sdk.session.allocate();
      await sdk.clock.advance(0);
      await sdk.make(call);
      await sdk.endErrors();
      expect(sdk.api.effects.map(({ after }) => after.status?.state)).toEqual(["Allocated", requested]);
    },
  );

  it("is dropped if an allocation with the same time stamp follows the game's own", async () => {
    const sdk = readyServer();
    const stamp = sdk.clock.now();
    await sdk.make((session) => session.allocate());
    sdk.api.live = false;
    allocate(sdk.api, stamp);
    await sdk.make(call);
    await sdk.endErrors();
    expect(sdk.state).toBe("Allocated");
  });

  it("called before the cache has synced is written over an allocation that an earlier process had seen", async () => {
    const sdk = readyServer();
    allocate(sdk.api, 1000);
    await sdk.clock.advance(0);
    restartWithoutApi(sdk);
    restartWithoutApi(sdk);
    await sdk.make(call);
    await sdk.endErrors();
    expect(sdk.state).toBe(requested);
  });

  it("called before the cache has synced does not undo an allocation that no process had seen", async () => {
    const sdk = readyServer();
    restartWithoutApi(sdk);
    await sdk.make(call);
    allocate(sdk.api, 1000);
    await sdk.endErrors();
    expect(sdk.state).toBe("Allocated");
    expect(sdk.events).toEqual([DROPPED]);
  });

  it("removes the label of an abandoned allocation in the same write", async () => {
    const sdk = readyServer();
    allocate(sdk.api, 1000);
    sdk.api.write({ metadata: { labels: { "stadion.dev/abandoned": "true", mode: "duel" } } });
    await sdk.make((session) => session.setAnnotation("a", "b"));
    expect(sdk.api.stored?.metadata.labels).toHaveProperty(["stadion.dev/abandoned"]);
    await sdk.make(call);
    await sdk.endErrors();
    expect(sdk.api.effects).toHaveLength(2);
    expect(sdk.api.stored?.metadata.labels).toEqual({ mode: "duel" });
  });
});

it.each<[string, (session: GameServerSession) => Promise<unknown>]>([
  ["Allocate()", (session) => session.allocate()],
  ["the claimed annotation", (session) => session.setAnnotation("claimed", "true")],
])("confirming a match with %s removes the abandoned label", async (_, confirm) => {
  const sdk = readyServer();
  allocate(sdk.api, 1000);
  sdk.api.write({ metadata: { labels: { "stadion.dev/abandoned": "true", mode: "duel" } } });
  await sdk.make(confirm);
  await sdk.endErrors();
  expect(sdk.api.stored?.metadata.labels).toEqual({ mode: "duel" });
});

it("the end of a reservation neither undoes an unseen allocation nor warns", async () => {
  const sdk = readyServer();
  await sdk.make((session) => session.reserve(10n));
  sdk.api.live = false;
  allocate(sdk.api, 1000);
  await sdk.clock.advance(11_000);
  await sdk.endErrors();
  expect(sdk.state).toBe("Allocated");
  expect(sdk.events).not.toContainEqual(DROPPED);
});

it("a dropped Reserve() starts no timer", async () => {
  const sdk = readyServer();
  sdk.api.live = false;
  allocate(sdk.api, 1000);
  await sdk.make((session) => session.reserve(10n));
  await sdk.endErrors();
  expect(sdk.api.effects).toEqual([]);
});

describe("a journal entry without the last seen allocation", () => {
  const change = { type: "state", state: "RequestReady", at: 1_893_456_000_000, serial: 1 };
  const kept = restoredState({ id: "old", serial: 1, changes: [change] });

  it.each([
    ["Scheduled", "RequestReady"],
    ["Reserved", "RequestReady"],
    ["Allocated", "Allocated"],
  ] as const)("for Ready() is replayed on a server that is %s, leaving it %s", async (stored, expected) => {
    const { clock, state, events } = startSession(new FakeGameServerApi(gameServer({ state: stored })), { kept });
    await clock.advance(1000);
    expect(state()).toBe(expected);
    expect(events()).toEqual([stored === "Allocated" ? DROPPED : "Normal RequestReady: SDK state change"]);
  });
});

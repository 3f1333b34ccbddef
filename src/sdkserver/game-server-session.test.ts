import { describe, expect, it, vi } from "vitest";
import { SDK_CHECK_ANNOTATION } from "#api/agones/constants.ts";
import { statusError } from "#api/meta/status.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { silentLogger } from "#runtime/logger.ts";
import type { GameServerSession } from "./game-server-session.ts";
import { FakeGameServerApi, type Fault, gameServer, NAME, NAMESPACE } from "./testing/fake-gameserver-api.ts";
import { openLobby } from "./testing/lobby-fixture.ts";
import { startSession } from "./testing/session-fixture.ts";

const never = new AbortController().signal;

describe("state changes", () => {
  it.each([
    ["ready", "RequestReady"],
    ["allocate", "Allocated"],
    ["shutdown", "Shutdown"],
  ] as const)("%s writes %s and records an event", async (call, wanted) => {
    const { clock, session, state, events } = startSession();
    session[call]();
    await clock.advance(0);
    expect(state()).toBe(wanted);
    expect(events()).toEqual([`Normal ${wanted}: SDK state change`]);
  });

  it("are conditional on the resource version that was read", async () => {
    const { api, clock, session } = startSession();
    session.ready();
    await clock.advance(0);
    expect(api.patches[0]).toMatchObject({
      type: "json",
      operations: [
        { op: "test", path: "/metadata/resourceVersion", value: "100" },
        { op: "add", path: "/metadata/annotations", value: { [SDK_WRITE_ANNOTATION]: "life.1" } },
        { op: "replace", path: "/status/state", value: "RequestReady" },
      ],
    });
  });

  it("by Allocate() set last-allocated, even when the server is already Allocated", async () => {
    const { api, clock, session } = startSession();
    session.allocate();
    await clock.advance(500);
    expect(api.stored?.metadata.annotations?.["agones.dev/last-allocated"]).toBe("2030-01-01T00:00:00.000Z");
    session.allocate();
    await clock.advance(500);
    expect(api.stored?.metadata.annotations?.["agones.dev/last-allocated"]).toBe("2030-01-01T00:00:00.500Z");
    expect(api.patches).toHaveLength(2);
  });

  it("are skipped for a Shutdown or Unhealthy server, which still gets labels, and for one that is being deleted", async () => {
    for (const status of [{ state: "Shutdown" }, { state: "Unhealthy" }] as const) {
      const { api, clock, session, state, events } = startSession(new FakeGameServerApi(gameServer(status)));
      session.allocate();
      session.setLabel("a", "b");
      await clock.advance(0);
      expect(state()).toBe(status.state);
      expect(api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-a": "b" });
      expect(api.stored?.metadata.annotations?.["agones.dev/last-allocated"]).toBeUndefined();
      expect(events()).toEqual([]);
    }
    const { api, clock, session } = startSession();
    api.write({ metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } });
    session.ready();
    await clock.advance(5000);
    expect(api.patches).toEqual([]);
  });

  it("can leave Shutdown in local mode", async () => {
    const api = new FakeGameServerApi(gameServer({ state: "Shutdown" }));
    const { clock, session, state } = startSession(api, { endless: true });
    api.faults.push("unreachable", "unreachable");
    await Promise.all([session.take(() => session.allocate()), clock.advance(5000)]);
    expect(state()).toBe("Allocated");
  });

  it("under `stadion dev` end a match only from the second Ready(), because the server may be Ready first", async () => {
    const { api, clock, session, state } = startSession();
    api.write({ metadata: { annotations: { "stadion.dev/dev-process": "4711" } }, status: { state: "Allocated" } });
    for (const expected of ["Allocated", "RequestReady"]) {
      await Promise.all([session.ready(), clock.advance(500)]);
      expect(state()).toBe(expected);
    }
  });

  it("are logged when they are skipped", async () => {
    const log = { ...silentLogger, info: vi.fn() };
    const { clock, session } = startSession(new FakeGameServerApi(gameServer({ state: "Unhealthy" })), { log });
    session.ready();
    await clock.advance(0);
    expect(log.info.mock.calls).toEqual([
      [{ asked: "RequestReady", state: "Unhealthy" }, "GameServer state change skipped"],
    ]);
  });

  it("that change nothing are not sent", async () => {
    const { api, clock, session, events } = startSession(new FakeGameServerApi(gameServer({ state: "RequestReady" })));
    session.ready();
    await clock.advance(5000);
    expect(api.patches).toEqual([]);
    expect(events()).toEqual([]);
  });
});

describe("reservations", () => {
  it("still expire when a second Reserve() results in the same reservedUntil", async () => {
    const { clock, session, state } = startSession();
    session.reserve(10n);
    await clock.advance(100);
    session.reserve(10n);
    await clock.advance(11_000);
    expect(state()).toBe("RequestReady");
  });

  it("set reservedUntil and change to RequestReady after the duration", async () => {
    const { api, clock, session, state, events } = startSession();
    session.reserve(10n);
    await clock.advance(0);
    expect(api.stored?.status).toMatchObject({ state: "Reserved", reservedUntil: "2030-01-01T00:00:10Z" });
    await clock.advance(9_999);
    expect(state()).toBe("Reserved");
    await clock.advance(1);
    expect(state()).toBe("RequestReady");
    expect(api.stored?.status?.reservedUntil).toBeUndefined();
    expect(events()).toEqual(["Normal Reserved: SDK state change, for 10s", "Normal RequestReady: SDK state change"]);
  });

  it.each([0n, -5n])("of %d seconds never expire", async (seconds) => {
    const { clock, session, state, events, api } = startSession();
    session.reserve(seconds);
    await clock.advance(3_600_000);
    expect(state()).toBe("Reserved");
    expect(api.stored?.status?.reservedUntil).toBeUndefined();
    expect(events()).toEqual(["Normal Reserved: SDK state change"]);
  });

  it.each(["ready", "allocate", "shutdown"] as const)("are ended by %s", async (call) => {
    const { clock, session, state } = startSession();
    session.reserve(10n);
    await clock.advance(500);
    session[call]();
    await clock.advance(500);
    const then = state();
    await clock.advance(60_000);
    expect(state()).toBe(then);
    expect(then).not.toBe("Reserved");
  });

  it("use the duration of the latest call", async () => {
    const { clock, session, state } = startSession();
    session.reserve(10n);
    await clock.advance(5000);
    session.reserve(60n);
    await clock.advance(30_000);
    expect(state()).toBe("Reserved");
    await clock.advance(30_000);
    expect(state()).toBe("RequestReady");
  });

  it.each<[string, string, (session: GameServerSession) => unknown]>([
    ["RequestReady", "a label", (session) => session.setLabel("map", "docks")],
    ["Reserved", "a Reserve() without a duration", (session) => session.reserve(0n)],
  ])("leave the server %s after %s", async (expected, _, call) => {
    const { clock, session, state } = startSession();
    session.reserve(10n);
    await clock.advance(500);
    call(session);
    await clock.advance(10_000);
    expect(state()).toBe(expected);
  });

  it("do not revert an allocation when they expire", async () => {
    const { api, clock, session, state } = startSession();
    session.reserve(10n);
    await clock.advance(500);
    api.write({ status: { state: "Allocated" } });
    await clock.advance(60_000);
    expect(state()).toBe("Allocated");
  });

  it.each([
    ["2030-01-01T00:00:10Z", 10_000],
    ["2029-12-31T00:00:00Z", 0],
  ])("that end at %s still expire after a restart", async (reservedUntil, left) => {
    const api = new FakeGameServerApi(gameServer({ state: "Reserved", reservedUntil }));
    const { clock, state } = startSession(api, { resumed: true });
    if (left) await clock.advance(left - 1);
    expect(state()).toBe("Reserved");
    await clock.advance(1);
    expect(state()).toBe("RequestReady");
  });

  it("with the largest int64 duration do not overflow", async () => {
    const { clock, session, state, api } = startSession();
    session.reserve(2n ** 63n - 1n);
    await clock.advance(60 * 86_400_000);
    expect(state()).toBe("Reserved");
    expect(api.stored?.status?.reservedUntil).toMatch(/^2322-/);
  });
});

describe("health", () => {
  it("is checked only after the first probe, and a failure is permanent", async () => {
    const { clock, session, state, events } = startSession();
    await clock.advance(600_000);
    expect(session.probe()).toBe(true);
    await clock.advance(19_999);
    expect(session.probe()).toBe(true);
    await clock.advance(1);
    expect(session.probe()).toBe(false);
    expect(state()).toBe("Unhealthy");
    session.ready();
    session.shutdown();
    await clock.advance(60_000);
    expect(state()).toBe("Unhealthy");
    expect(events()).toEqual(["Warning Unhealthy: Health check failure"]);
  });

  it("failure is written again after a rejection or an overwrite, until pings resume", async () => {
    const { api, clock, session, state, events } = startSession();
    session.probe();
    api.faults.push(statusError("BadRequest", "not now"));
    await clock.advance(20_000);
    expect(state()).toBe("Scheduled");
    await clock.advance(5000);
    expect(state()).toBe("Unhealthy");
    await clock.advance(60_000);
    expect(events()).toEqual([
      "Warning SDKChangeDropped: The API server rejected a change: not now",
      "Warning Unhealthy: Health check failure",
    ]);
    api.write({ status: { state: "Ready" } });
    await clock.advance(5000);
    expect(state()).toBe("Unhealthy");
    session.ping();
    api.write({ status: { state: "Ready" } });
    await clock.advance(5000);
    expect(state()).toBe("Ready");
  });

  it.each([
    [false, "Unhealthy"],
    [true, "Scheduled"],
  ])("uses the spec seen at the first probe (disabled: %s) and ignores later changes", async (disabled, wanted) => {
    const { api, clock, session, state } = startSession(
      new FakeGameServerApi(gameServer(undefined, { health: { disabled } })),
    );
    session.probe();
    api.create({ ...api.stored!, spec: { ...api.stored!.spec, health: { disabled: !disabled } } });
    session.probe();
    await clock.advance(20_000);
    expect(state()).toBe(wanted);
  });

  it("failure is not written to a server that is Shutdown or being deleted", async () => {
    for (const ending of [
      { status: { state: "Shutdown" } } as const,
      { metadata: { deletionTimestamp: "2030-01-01T00:00:00Z" } },
    ]) {
      const { api, clock, session } = startSession();
      session.probe();
      api.write(ending);
      await clock.advance(600_000);
      expect(session.probe()).toBe(false);
      expect(api.patches).toEqual([]);
    }
  });

  it("failure overrides other pending state changes", async () => {
    const { api, clock, session, state } = startSession();
    session.probe();
    await clock.advance(19_000);
    api.faults.push("unreachable");
    session.allocate();
    await clock.advance(1000);
    session.shutdown();
    await clock.advance(10_000);
    expect(state()).toBe("Unhealthy");
  });

  it("failure is written after an outage, although the game has recovered and its reservation has ended", async () => {
    const { api, clock, session, state } = startSession();
    session.probe();
    session.reserve(21n);
    await clock.advance(19_000);
    api.faults.push(...Array<Fault>(3).fill("unreachable"));
    await clock.advance(1000);
    session.ping();
    await clock.advance(1000);
    session.ready();
    await clock.advance(5000);
    expect(state()).toBe("Unhealthy");
  });

  it.each([
    [{ periodSeconds: 2, failureThreshold: 5 }, 12_000],
    [{ periodSeconds: 0, failureThreshold: 0 }, 20_000],
    [{ periodSeconds: -1, failureThreshold: -1 }, 20_000],
  ])("with %j fails after %i ms", async (health, ms) => {
    const { clock, session } = startSession(new FakeGameServerApi(gameServer(undefined, { health })));
    session.probe();
    await clock.advance(ms - 1);
    expect(session.probe()).toBe(true);
    await clock.advance(1);
    expect(session.probe()).toBe(false);
  });

  it.each([
    [false, "Ready"],
    [true, "Unhealthy"],
  ])("after a restart without a journal waits for a ping (one came before the load: %s)", async (pings, expected) => {
    const api = new FakeGameServerApi();
    api.write({ metadata: { annotations: { [SDK_WRITE_ANNOTATION]: "earlier.1" } }, status: { state: "Ready" } });
    api.hide();
    const { clock, session, state } = startSession(api);
    expect(session.probe()).toBe(true);
    if (pings) session.ping();
    api.show();
    session.probe();
    await clock.advance(30_000);
    expect(state()).toBe(expected);
  });

  it("stays good while pings arrive, because each resets the failure count", async () => {
    const { clock, session, state } = startSession();
    session.probe();
    for (let n = 0; n < 20; n++) {
      await clock.advance(14_000);
      session.ping();
    }
    expect(session.probe()).toBe(true);
    expect(state()).toBe("Scheduled");
  });

  it("is not checked when it is disabled", async () => {
    const api = new FakeGameServerApi(gameServer({ state: "Ready" }, { health: { disabled: true } }));
    const { clock, session, state } = startSession(api);
    session.probe();
    await clock.advance(600_000);
    expect(session.probe()).toBe(true);
    expect(state()).toBe("Ready");
  });

  it("is suspended after an SDK server restart until the next ping, with an event", async () => {
    const { clock, session, state, events } = startSession(new FakeGameServerApi(gameServer({ state: "Ready" })), {
      resumed: true,
    });
    session.probe();
    await clock.advance(600_000);
    expect(state()).toBe("Ready");
    expect(events()).toEqual(["Normal HealthSuspended: SDK connection lost: health checking resumes at the next ping"]);
    session.ping();
    await clock.advance(60_000);
    expect(state()).toBe("Unhealthy");
  });
});

describe("the end of a session", () => {
  type Lobby = Awaited<ReturnType<typeof openLobby>>;

  describe.each<[string, (lobby: Lobby) => unknown]>([
    ["a health check", ({ sdk }) => sdk.session.probe()],
    ["a reservation", ({ sdk, call }) => call(sdk.session.reserve(20n))],
    ["a held seat", ({ hold }) => hold(["a"], 20)],
  ])("with %s", (_, begin) => {
    it("lets no time run out while it refuses the game's calls", async () => {
      const lobby = await openLobby();
      const { sdk, api, clock, call, stored } = lobby;
      await begin(lobby);
      await clock.advance(19_500);
      const { status } = stored();
      api.faults.push("held");
      await call(sdk.session.setLabel("map", "docks"));
      const stopped = sdk.session.stop(1000);
      await clock.advance(600);
      expect(await call(sdk.session.allocate())).toBe("the SDK server is stopping");
      await sdk.endErrors();
      await stopped;
      expect(stored().status).toEqual(status);
    });

    it("leaves no timer when the GameServer is deleted", async () => {
      const lobby = await openLobby();
      await begin(lobby);
      lobby.api.write(undefined);
      await lobby.clock.advance(0);
      expect(lobby.clock.pending).toBe(0);
    });
  });

  it("starts nothing more for a probe, a new seat or the controller's check", async () => {
    const { sdk, api, clock, call, hold, stored } = await openLobby();
    api.faults.push("held");
    await call(sdk.session.setLabel("map", "docks"));
    const stopped = sdk.session.stop(2000);
    hold(["a"], 1);
    api.write({ metadata: { annotations: { ...stored().metadata.annotations, [SDK_CHECK_ANNOTATION]: "1" } } });
    await clock.advance(2000);
    await stopped;
    sdk.session.probe();
    expect([sdk.waiting, clock.pending]).toEqual([["agones.dev/sdk-map=docks"], 0]);
  });
});

it("serves only the GameServer that owns its Pod, and not an earlier or later one of the same name", async () => {
  const withUid = (uid: string) => ({ ...gameServer(), metadata: { ...gameServer().metadata, uid } });
  const { api, clock, session } = startSession(new FakeGameServerApi(withUid("earlier")), { uid: "own" });
  for (const uid of ["own", "later"]) {
    session.setLabel("next", uid);
    api.faults.push("unreachable");
    await clock.advance(0);
    api.create(withUid(uid));
    await clock.advance(10_000);
  }
  expect(api.effects.map(({ after }) => after.metadata.uid)).toEqual(["own"]);
  expect(api.listeners).toBe(0);
});

describe("reads", () => {
  it("return the stored object without pending changes", async () => {
    const { clock, session } = startSession();
    session.allocate();
    expect((await session.read(never)).status?.state).toBe("Scheduled");
    await clock.advance(0);
    expect((await session.read(never)).status?.state).toBe("Allocated");
  });

  it("wait for the GameServer to appear, and fail with not found after 10 s", async () => {
    const api = new FakeGameServerApi();
    const created = api.stored!;
    api.write(undefined);
    const { clock, session } = startSession(api, { uid: "uid-1" });
    const first = session.read(never);
    await clock.advance(5000);
    api.create(created);
    expect((await first).metadata.name).toBe(NAME);

    const none = new FakeGameServerApi();
    none.write(undefined);
    const other = startSession(none);
    const refused = expect(other.session.read(never)).rejects.toMatchObject({
      code: "Unknown",
      message: `could not retrieve GameServer ${NAMESPACE}/${NAME}: not found`,
    });
    await other.clock.advance(10_000);
    await refused;
  });
});

describe("watches", () => {
  it("start with the current object and follow every change", async () => {
    const { api, clock, session } = startSession();
    const watch = session.watch(never);
    expect((await watch.next()).value?.status?.state).toBe("Scheduled");
    session.allocate();
    await clock.advance(0);
    expect((await watch.next()).value?.status?.state).toBe("Allocated");
    api.write({ metadata: { labels: { a: "b" } } });
    expect((await watch.next()).value?.metadata.labels).toEqual({ a: "b" });
  });

  it("deliver a change that is made while the first object is being read", async () => {
    const { api, session } = startSession();
    const watch = session.watch(never);
    const first = watch.next();
    api.write({ status: { state: "Ready" } });
    expect((await first).value?.status?.state).toBe("Scheduled");
    expect((await watch.next()).value?.status?.state).toBe("Ready");
  });

  it("keep a bounded number of versions for a slow reader, and always the newest", async () => {
    const { api, session } = startSession();
    const watch = session.watch(never);
    await watch.next();
    for (let n = 1; n <= 1000; n++) api.write({ metadata: { generation: n } });
    const seen: (number | undefined)[] = [];
    while (seen.at(-1) !== 1000) seen.push((await watch.next()).value?.metadata.generation);
    expect(seen.length).toBeLessThanOrEqual(16);
    expect(seen).toEqual(seen.toSorted((a, b) => (a ?? 0) - (b ?? 0)));
  });

  it("end when the call is cancelled or the session stops, and remove their listeners", async () => {
    const { session, api } = startSession();
    const call = new AbortController();
    const cancelled = session.watch(call.signal);
    const running = session.watch(never);
    await Promise.all([cancelled.next(), running.next()]);
    call.abort();
    expect((await cancelled.next()).done).toBe(true);
    await session.stop(0);
    expect((await running.next()).done).toBe(true);
    expect(api.listeners).toBe(0);
  });
});

describe("metadata", () => {
  const long = (length: number) => "x".repeat(length);
  it.each([
    ["", "name part must be non-empty, name part must consist of"],
    ["a/b", "a qualified name must consist of"],
    [long(60), "name part must be no more than 63 characters"],
    ["ä", "name part must consist of alphanumeric characters"],
  ])("rejects the key %j immediately with InvalidArgument", async (key, why) => {
    const { session, clock } = startSession();
    for (const kind of ["label", "annotation"] as const) {
      const call = () => (kind === "label" ? session.setLabel(key, "v") : session.setAnnotation(key, "v"));
      await expect(call()).rejects.toThrow(`invalid ${kind} key "${key}": ${why}`);
      await expect(call()).rejects.toMatchObject({ code: "InvalidArgument" });
    }
    expect(clock.pending).toBe(0);
  });

  it("rejects an invalid label value immediately, and accepts any annotation value", async () => {
    const { session, clock, api } = startSession();
    await expect(session.setLabel("k", "a b")).rejects.toThrow(
      'invalid label value "a b" for key "k": a valid label must be',
    );
    await expect(session.setLabel("k", long(64))).rejects.toThrow("must be no more than 63 characters");
    session.setAnnotation("k", "ä b\n");
    session.setLabel(long(59), "");
    await clock.advance(0);
    expect(api.stored?.metadata).toMatchObject({
      labels: { [`agones.dev/sdk-${long(59)}`]: "" },
      annotations: { "agones.dev/sdk-k": "ä b\n" },
    });
  });
});

import { describe, expect, it } from "vitest";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import type { Fault } from "../testing/fake-gameserver-api.ts";
import { RestartableSdkServer } from "../testing/restart-fixture.ts";

const outage = Array<Fault>(200).fill("unreachable");

/** Tracks whether a call has completed, and with which code. */
function outcomeOf(call: Promise<void>): { is: string } {
  const outcome = { is: "none yet" };
  call.then(
    () => {
      outcome.is = "ok";
    },
    (error: { code: string }) => {
      outcome.is = error.code;
    },
  );
  return outcome;
}

/** Ends the API outage. */
async function endOutage({ api, clock }: RestartableSdkServer, ms = 10_000): Promise<void> {
  api.faults.length = 0;
  await clock.advance(ms);
}

const allocatedAt = (ms: number) => ({
  metadata: { annotations: { "agones.dev/last-allocated": new Date(ms).toISOString() } },
  status: { state: "Allocated" as const },
});

describe("a call completes", () => {
  it("once its change is written to a fast API, without saving to disk", async () => {
    const sdk = new RestartableSdkServer();
    const outcome = outcomeOf(sdk.session.ready());
    expect(outcome.is).toBe("none yet");
    await sdk.clock.advance(0);
    expect(sdk.state).toBe("RequestReady");
    expect(outcome.is).toBe("ok");
    await sdk.clock.advance(10_000);
    expect(sdk.saves).toBe(0);
  });

  it("once its change is on disk if the API is slow, and the journal is cleared later", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push("held");
    const outcome = outcomeOf(sdk.session.ready());
    await sdk.clock.advance(49);
    expect(outcome.is).toBe("none yet");
    await sdk.clock.advance(1);
    expect(outcome.is).toBe("ok");
    expect(sdk.waiting).toEqual(["RequestReady"]);
    sdk.api.arrive();
    await sdk.clock.advance(0);
    expect(sdk.waiting).toEqual([]);
    expect(sdk.saves).toBe(2);
  });

  it("once its change is on disk if it has to wait for the write interval", async () => {
    const sdk = new RestartableSdkServer();
    void sdk.session.setLabel("a", "1");
    await sdk.clock.advance(0);
    const outcome = outcomeOf(sdk.session.setLabel("a", "2"));
    await sdk.clock.advance(0);
    expect(outcome.is).toBe("ok");
    expect(sdk.waiting).toEqual(["agones.dev/sdk-a=2"]);
    await sdk.clock.advance(500);
    expect(sdk.waiting).toEqual([]);
    expect(sdk.api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-a": "2" });
  });

  it("once its change is on disk if the API is unreachable", async () => {
    const sdk = new RestartableSdkServer({ diskMs: 20 });
    sdk.api.faults.push(...outage);
    const outcomes = [outcomeOf(sdk.session.ready()), outcomeOf(sdk.session.setLabel("a", "1"))];
    await sdk.clock.advance(19);
    expect(outcomes).toEqual([{ is: "none yet" }, { is: "none yet" }]);
    await sdk.clock.advance(1);
    expect(outcomes).toEqual([{ is: "ok" }, { is: "ok" }]);
    expect(sdk.saves).toBe(1);
  });

  it("with Unavailable if the disk is full and the API is unreachable, and is written after they recover", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push(...outage);
    sdk.diskIsFull = true;
    const outcome = outcomeOf(sdk.session.ready());
    await sdk.clock.advance(100);
    expect(outcome.is).toBe("Unavailable");
    sdk.diskIsFull = false;
    await sdk.clock.advance(5000);
    expect(sdk.waiting).toEqual(["RequestReady"]);
    await endOutage(sdk);
    expect(sdk.state).toBe("RequestReady");
    expect(sdk.waiting).toEqual([]);
  });

  it("once its change is written to the API if only the disk is full", async () => {
    const sdk = new RestartableSdkServer();
    sdk.diskIsFull = true;
    void sdk.session.ready();
    await sdk.clock.advance(1);
    const outcome = outcomeOf(sdk.session.allocate());
    await sdk.clock.advance(498);
    expect(outcome.is).toBe("none yet");
    await sdk.clock.advance(1);
    expect(outcome.is).toBe("ok");
    expect(sdk.state).toBe("Allocated");
  });

  it("with ResourceExhausted if pending changes exceed the size limit, except for state changes", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push(...outage);
    for (let n = 0; n < 8; n++) await sdk.make((session) => session.setAnnotation(`k${n}`, "ä".repeat(16_000)));
    const refused = expect.objectContaining({ code: "ResourceExhausted" });
    await expect(sdk.make((session) => session.setAnnotation("k8", "ä".repeat(16_000)))).rejects.toEqual(refused);
    await sdk.make((session) => session.setAnnotation("k0", "another of the same key"));
    await sdk.make((session) => session.setAnnotation("k8", "smaller"));
    await sdk.make((session) => session.ready());
    expect(sdk.waiting).toHaveLength(10);
    expect(sdk.waiting.slice(-3)).toEqual([
      "agones.dev/sdk-k0=another of the same key",
      "agones.dev/sdk-k8=smaller",
      "RequestReady",
    ]);
  });

  it("at once if the GameServer is deleted, and nothing is saved", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push(...outage);
    await sdk.make((session) => session.ready());
    sdk.api.write(undefined);
    await sdk.make((session) => session.setLabel("a", "b"));
    await sdk.clock.advance(10_000);
    expect(sdk.waiting).toEqual([]);
  });
});

describe("after a restart", () => {
  it("pending changes are written once", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push(...outage);
    await sdk.make((session) => session.ready());
    await sdk.make((session) => session.setLabel("mode", "duel"));
    await sdk.make((session) => session.setAnnotation("map", "dust"));
    sdk.restart();
    sdk.restart();
    await sdk.clock.advance(1000);
    sdk.restart();
    await endOutage(sdk);
    expect(sdk.state).toBe("RequestReady");
    expect(sdk.api.stored?.metadata).toMatchObject({
      labels: { "agones.dev/sdk-mode": "duel" },
      annotations: { "agones.dev/sdk-map": "dust" },
    });
    expect(sdk.api.effects).toHaveLength(1);
    expect(sdk.events).toEqual(["Normal RequestReady: SDK state change"]);
    expect(sdk.waiting).toEqual([]);
  });

  it.each(["Ready", "Allocated", "Shutdown", "Unhealthy"] as const)(
    "a write that took effect is not repeated after another writer sets %s",
    async (state) => {
      const sdk = new RestartableSdkServer();
      sdk.api.live = false;
      sdk.api.faults.push("lost-response", ...outage);
      await sdk.make(async (session) => {
        await Promise.all([session.ready(), session.setLabel("mode", "duel")]);
      });
      sdk.kill();
      expect(sdk.state).toBe("RequestReady");
      sdk.api.write({ metadata: { labels: { "agones.dev/sdk-mode": "of another" } }, status: { state } });
      sdk.api.live = true;
      sdk.api.show();
      sdk.restart();
      await endOutage(sdk);
      expect(sdk.state).toBe(state);
      expect(sdk.api.effects).toHaveLength(1);
      expect(sdk.api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-mode": "of another" });
      expect(sdk.waiting).toEqual([]);
    },
  );

  it("only changes newer than a write that took effect are written", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.live = false;
    sdk.api.faults.push("lost-response", ...outage);
    await sdk.make((session) => session.ready());
    await sdk.make((session) => session.setLabel("mode", "duel"));
    expect(sdk.waiting).toEqual(["RequestReady", "agones.dev/sdk-mode=duel"]);
    sdk.kill();
    sdk.api.write({ status: { state: "Ready" } });
    sdk.api.show();
    sdk.restart();
    await endOutage(sdk);
    expect(sdk.state).toBe("Ready");
    expect(sdk.api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-mode": "duel" });
  });

  it("an in-flight write that arrives before its replay is not repeated", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push("held");
    const outcome = outcomeOf(sdk.session.ready());
    await sdk.clock.advance(100);
    expect(outcome.is).toBe("ok");
    sdk.restart();
    sdk.api.arrive();
    sdk.api.faults.push("held");
    await sdk.clock.advance(0);
    sdk.api.arrive();
    await sdk.clock.advance(10_000);
    expect(sdk.api.effects).toHaveLength(1);
    expect(sdk.state).toBe("RequestReady");
  });

  it("an in-flight write that arrives after its replay has no effect", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push("held");
    void sdk.session.ready();
    await sdk.clock.advance(100);
    sdk.restart();
    await sdk.clock.advance(0);
    sdk.api.write({ status: { state: "Ready" } });
    sdk.api.arrive();
    await sdk.clock.advance(10_000);
    expect(sdk.state).toBe("Ready");
    expect(sdk.api.effects).toHaveLength(1);
  });

  it.each(["Ready", "Reserved"] as const)("a %s requested before an allocation does not undo it", async (asked) => {
    const sdk = new RestartableSdkServer();
    sdk.api.write({ status: { state: "Ready" } });
    sdk.api.faults.push(...outage);
    await sdk.make((session) => (asked === "Ready" ? session.ready() : session.reserve(60n)));
    sdk.kill();
    sdk.api.write(allocatedAt(sdk.clock.now() + 1));
    sdk.restart();
    await sdk.make((session) => session.setLabel("a", "b"));
    await endOutage(sdk, 120_000);
    expect(sdk.state).toBe("Allocated");
    expect(sdk.api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-a": "b" });
    await sdk.make((session) => session.ready());
    expect(sdk.state).toBe("RequestReady");
  });

  it("a Shutdown requested before an allocation is still written", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push(...outage);
    await sdk.make((session) => session.shutdown());
    sdk.kill();
    sdk.api.write(allocatedAt(sdk.clock.now() + 1));
    sdk.restart();
    await endOutage(sdk);
    expect(sdk.state).toBe("Shutdown");
  });

  it("a pending reservation starts when it is written, and ends after its duration", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.faults.push(...outage);
    await sdk.make((session) => session.reserve(10n));
    sdk.restart();
    await sdk.clock.advance(60_000);
    expect(sdk.state).toBe("Scheduled");
    await endOutage(sdk, 9999);
    expect(sdk.state).toBe("Reserved");
    await sdk.clock.advance(10_000);
    expect(sdk.state).toBe("RequestReady");
  });

  it("a written reservation keeps its original end, even if the write is discovered late", async () => {
    const sdk = new RestartableSdkServer();
    sdk.api.live = false;
    sdk.api.faults.push("lost-response", ...outage);
    await sdk.make((session) => session.reserve(60n));
    const { reservedUntil } = sdk.api.stored?.status ?? {};
    // The new instance sees a stale object first.
    sdk.restart();
    await sdk.clock.advance(1000);
    sdk.api.faults.length = 0;
    await sdk.clock.advance(10_000);
    sdk.api.live = true;
    sdk.api.show();
    await sdk.clock.advance(48_000);
    expect(sdk.state).toBe("Reserved");
    expect(sdk.api.stored?.status?.reservedUntil).toBe(reservedUntil);
    await sdk.clock.advance(1000);
    expect(sdk.state).toBe("RequestReady");
  });

  it("a pending state change takes precedence over the expiry of an older reservation", async () => {
    const sdk = new RestartableSdkServer();
    void sdk.session.reserve(10n);
    await sdk.clock.advance(500);
    sdk.api.faults.push(...outage);
    await sdk.make((session) => session.allocate());
    sdk.restart();
    await sdk.clock.advance(20_000);
    await endOutage(sdk);
    expect(sdk.state).toBe("Allocated");
  });

  it("a pending Unhealthy still overrides later calls", async () => {
    const sdk = new RestartableSdkServer();
    sdk.session.probe();
    await sdk.clock.advance(19_000);
    sdk.api.faults.push(...outage);
    await sdk.clock.advance(3000);
    expect(sdk.waiting).toEqual(["Unhealthy"]);
    sdk.restart();
    await sdk.make((session) => session.ready());
    sdk.session.ping();
    await endOutage(sdk);
    expect(sdk.state).toBe("Unhealthy");
  });

  it("that followed a graceful stop, unwritten changes are replayed from disk", async () => {
    const sdk = new RestartableSdkServer({ diskMs: 5 });
    sdk.api.faults.push(...outage);
    const outcome = outcomeOf(sdk.session.ready());
    const stopped = sdk.session.stop(1000);
    await sdk.clock.advance(1005);
    await stopped;
    expect(outcome.is).toBe("ok");
    const { saves } = sdk;
    await sdk.clock.advance(60_000);
    expect(sdk.saves).toBe(saves);
    sdk.restart();
    await endOutage(sdk);
    expect(sdk.state).toBe("RequestReady");
  });
});

it("writes a label's previous value again when an intervening write has an unknown outcome", async () => {
  const sdk = new RestartableSdkServer();
  await Promise.all([sdk.session.setLabel("a", "old"), sdk.clock.advance(500)]);
  sdk.api.live = false;
  sdk.api.faults.push("lost-response");
  void sdk.session.setLabel("a", "new");
  await sdk.clock.advance(0);
  void sdk.session.setLabel("a", "old");
  await sdk.clock.advance(1000);
  sdk.api.live = true;
  sdk.api.show();
  await sdk.clock.advance(10_000);
  expect(sdk.api.stored?.metadata.labels).toEqual({ "agones.dev/sdk-a": "old" });
});

it("a foreign or invalid sdk-write annotation does not mark pending changes as written", async () => {
  for (const text of ["other.99999999", "", ".1", "1e9", "<id>.99999999", "<id>.1e1"]) {
    const sdk = new RestartableSdkServer();
    const mark = text.replace("<id>", String(sdk.disk?.id));
    sdk.api.faults.push(...outage);
    await sdk.make((session) => session.ready());
    sdk.api.write({ metadata: { annotations: { [SDK_WRITE_ANNOTATION]: mark } } });
    sdk.restart();
    await endOutage(sdk);
    expect(sdk.state).toBe("RequestReady");
  }
});

it("writes Ready() after a known allocation, even if the allocator's clock is ahead", async () => {
  const sdk = new RestartableSdkServer();
  sdk.api.write(allocatedAt(sdk.clock.now() + 3_600_000));
  void sdk.session.ready();
  await sdk.clock.advance(0);
  expect(sdk.state).toBe("RequestReady");
});

/**
 * Lifetime limits against a real SDK session, which may hold acknowledged calls when a limit passes.
 * @module-tag extra
 */
import { describe, expect, onTestFinished, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { GameServerSession } from "#sdkserver/game-server-session.ts";
import { informerSource } from "#sdkserver/game-server-source.ts";
import { withFleet } from "#tests/controller-harness/arena.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { cordon } from "#tests/controller-harness/node-changes.ts";

type Lifetime = GameServer["spec"]["lifetime"];

/** One server with limits. While a field of `faults` is set, every request of that program gets the fault. */
async function withServer(lifetime: Lifetime, kind?: "in a fleet" | "development" | "unschedulable") {
  const faults: { controller?: Fault | undefined; sdk?: Fault | undefined } = {};
  const updates: (string | undefined)[] = [];
  const world = await withFleet(undefined, {
    endings: true,
    wrapClient: (client) =>
      withFaults(client, ({ verb, resource, name }) => {
        if (verb === "update" && resource === "gameservers") updates.push(name);
        return faults.controller;
      }),
  });
  const { api, clock, nodes, recorder } = world;
  nodes.gamesBecomeReady = false;
  nodes.sdkServersReply = false;
  if (kind === "unschedulable") await cordon(api.client, "node-1");
  const spec = { ...templateOf("1").spec, lifetime };
  const metadata = { name: "lobby", namespace: "default" };
  const server = { apiVersion: "agones.dev/v1", kind: "GameServer", metadata, spec };
  if (kind === "in a fleet") await api.client.create(FLEETS, fleetOf("arena", 1, "1", { template: { spec } }));
  else if (kind !== "development") await api.client.create(GAMESERVERS, server);
  else
    await api.client.create(GAMESERVERS, {
      ...server,
      metadata: { ...metadata, annotations: { "agones.dev/dev-address": "192.0.2.9" } },
      spec: { ...spec, ports: [{ name: "play", portPolicy: "Static", hostPort: 7777, containerPort: 7777 }] },
    });
  await world.pass(300);
  const name = (await world.servers())[0]?.metadata.name ?? "";
  const pass = (seconds: number) => world.pass(seconds * 1000, 1000);

  async function startSdkServer(): Promise<GameServerSession> {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    const informer = createInformer(api.client, GAMESERVERS, { clock, log });
    void informer.run(stop.signal);
    const session = new GameServerSession({
      ...{ namespace: "default", name, recorder, clock, log, intervalMs: 500, resumed: false, random: () => 1 },
      source: informerSource(informer),
      writer: withFaults(api.client, () => faults.sdk),
      kept: { id: "life", serial: 0, changes: [] },
    });
    session.start();
    await clock.advance(0);
    return session;
  }
  /** Resolves once the call is acknowledged. */
  const call = (acknowledged: Promise<void>) => Promise.all([acknowledged, pass(1)]);
  /** The reason why the server ended, or else its state. */
  const outcome = async () =>
    world.ended.find(({ ending }) => ending.gameServerName === name)?.ending.reason ??
    (await api.client.get(GAMESERVERS, "default", name)).status?.state;
  return { world, faults, updates, pass, startSdkServer, call, outcome };
}
type Rig = Awaited<ReturnType<typeof withServer>>;

/** Each runs `during` and lasts for 70 s. The SDK server is the last to recover. */
const OUTAGES: Record<string, (rig: Rig, during: () => Promise<unknown>) => Promise<void>> = {
  "the API server is down": async ({ faults, pass }, during) => {
    faults.controller = faults.sdk = { type: "refuse" };
    await during();
    await pass(70);
    faults.controller = undefined;
    await pass(15);
    faults.sdk = undefined;
  },
  "the control plane is paused": async ({ world, faults, pass }, during) => {
    faults.controller = { type: "delay", until: world.clock.sleep(70_000) };
    faults.sdk = { type: "delay", until: world.clock.sleep(75_000) };
    await during();
    await pass(75);
  },
  "the leader changes": async ({ world, faults, pass }, during) => {
    await world.stopControllers();
    faults.sdk = { type: "refuse" };
    await during();
    await pass(90);
    world.startControllers();
    await pass(15);
    faults.sdk = undefined;
  },
};

describe.each(Object.entries(OUTAGES))("when a limit passes while %s", (_, outage) => {
  test("an acknowledged Ready() wins over maxStartingSeconds", { tags: "main" }, async () => {
    const rig = await withServer({ maxStartingSeconds: 20 });
    const sdk = await rig.startSdkServer();
    await outage(rig, () => rig.call(sdk.ready()));
    await rig.pass(40);
    expect(await rig.outcome()).toBe("Ready");
  });

  test.each([
    ["Allocate()", undefined, "Allocated"],
    ["Allocate()", "in a fleet", "Allocated"],
    ["Allocate()", "development", "Allocated"],
    ["Reserve()", undefined, "Reserved"],
  ] as const)("an acknowledged %s wins over maxReadySeconds (%s)", async (_call, kind, state) => {
    const rig = await withServer({ maxReadySeconds: 20 }, kind);
    const sdk = await rig.startSdkServer();
    await rig.call(sdk.ready());
    rig.world.nodes.gamesBecomeReady = true;
    await outage(rig, () => rig.call(state === "Allocated" ? sdk.allocate() : sdk.reserve(0n)));
    await rig.pass(40);
    expect(await rig.outcome()).toBe(state);
  });

  test("an acknowledged Ready() wins over maxAllocatedSeconds", { tags: "main" }, async () => {
    const rig = await withServer({ maxAllocatedSeconds: 20 });
    const sdk = await rig.startSdkServer();
    await rig.call(sdk.allocate());
    await rig.pass(18);
    await outage(rig, () => rig.call(sdk.ready()));
    await rig.pass(40);
    expect(await rig.outcome()).toBe("Ready");
  });

  test("the limit applies afterwards if the game made no call", async () => {
    const rig = await withServer({ maxStartingSeconds: 20 });
    await rig.startSdkServer();
    await outage(rig, async () => {});
    await rig.pass(20);
    expect(await rig.outcome()).toBe("MaxStartingSeconds");
  });
});

test("an outage that begins right after the check does not count as silence", async () => {
  const { world, faults, pass, startSdkServer, call, outcome } = await withServer({ maxStartingSeconds: 20 });
  const sdk = await startSdkServer();
  faults.sdk = { type: "delay", until: world.clock.sleep(135_000) };
  await call(sdk.ready());
  await pass(20);
  faults.controller = { type: "delay", until: world.clock.sleep(100_000) };
  await pass(120);
  expect(await outcome()).toBe("Ready");
});

test.each(["the API server refuses", "the leader stops before"])(
  "if %s the shutdown, the old reply does not end a match that began since",
  async (cause) => {
    const { world, faults, pass, startSdkServer, call, outcome } = await withServer({ maxReadySeconds: 20 });
    const sdk = await startSdkServer();
    await call(sdk.ready());
    faults.sdk = { type: "delay", until: world.clock.sleep(25_000) };
    await pass(23);
    if (cause === "the API server refuses") faults.controller = { type: "refuse" };
    else await world.stopControllers();
    await pass(3);
    expect((await world.servers())[0]?.metadata.annotations).toHaveProperty(["stadion.dev/claim-checked"]);
    faults.sdk = { type: "delay", until: world.clock.sleep(75_000) };
    await call(sdk.allocate());
    await pass(60);
    if (faults.controller) faults.controller = undefined;
    else world.startControllers();
    await pass(40);
    expect(await outcome()).toBe("Allocated");
  },
);

test.each([
  ["a Pod", { maxStartingSeconds: 20 }, undefined, "Scheduled", "MaxStartingSeconds"],
  ["a development server", { maxReadySeconds: 20 }, "development", "Ready", "MaxReadySeconds"],
] as const)("without a reply from the SDK server of %s, a limit applies 30 s late", async (...row) => {
  const [, lifetime, kind, state, reason] = row;
  const { pass, outcome } = await withServer(lifetime, kind);
  await pass(49);
  expect(await outcome()).toBe(state);
  await pass(4);
  expect(await outcome()).toBe(reason);
});

test("in every match, an acknowledged Ready() has the full 30 s after the limit to be written", async () => {
  const rig = await withServer({ maxAllocatedSeconds: 5 }, "in a fleet");
  const { world, faults, pass, call, outcome } = rig;
  const sdk = await rig.startSdkServer();
  await call(sdk.ready());
  await pass(1);
  for (let match = 1; match <= 3; match++) {
    expect(await world.allocate("arena")).toMatchObject({ state: "Allocated" });
    await pass(2);
    faults.sdk = { type: "delay", until: world.clock.sleep(28_000) };
    await call(sdk.ready());
    await pass(30);
    expect([match, await outcome()]).toEqual([match, "Ready"]);
  }
});

test("allocations of a shared server, which remove the check, do not postpone its limit", async () => {
  const { world, pass, outcome } = await withServer({ maxAllocatedSeconds: 20 }, "in a fleet");
  world.nodes.gamesBecomeReady = true;
  await pass(3);
  await world.allocate("arena");
  for (let seconds = 0; seconds < 55; seconds += 5) {
    await world.allocate("arena", { selectors: [{ gameServerState: "Allocated" }] });
    await pass(5);
  }
  expect(await outcome()).toBe("MaxAllocatedSeconds");
});

test("a server that has no node ends at its limit", { tags: "main" }, async () => {
  const { pass, outcome } = await withServer({ maxStartingSeconds: 20 }, "unschedulable");
  await pass(21);
  expect(await outcome()).toBe("MaxStartingSeconds");
});

test("limits cost no update in a match that stays within them", async () => {
  const updatesWith = async (lifetime: Lifetime) => {
    const { updates, pass, startSdkServer, call, outcome } = await withServer(lifetime);
    const sdk = await startSdkServer();
    for (const step of ["ready", "allocate", "shutdown"] as const) {
      await pass(5);
      await call(sdk[step]());
    }
    expect(await outcome()).toBe("Completed");
    return updates.length;
  };
  const limits = { maxStartingSeconds: 10, maxReadySeconds: 10, maxAllocatedSeconds: 10 };
  expect(await updatesWith(limits)).toBe(await updatesWith(undefined));
});

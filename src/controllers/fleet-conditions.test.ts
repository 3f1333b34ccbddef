/**
 * The conditions of fleets and sets, and the events that they record when something is wrong.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { conditionOf } from "#api/meta/conditions.ts";
import { statusError } from "#api/meta/status.ts";
import { applyAllocation } from "#rules/allocation/apply.ts";
import { conditionOfFleet, settled, update, withFleet } from "#tests/controller-harness/arena.ts";
import { askForState, fleetOf } from "#tests/controller-harness/changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import type { World, WorldOptions } from "#tests/controller-harness/world.ts";
import { decideConditions } from "./gameserverset/decide-conditions.ts";
import { buildGameServer, buildSet } from "./testing/fixtures.ts";

const conditionOfSet = async (world: World, type: string) =>
  conditionOf((await world.sets())[0]?.status?.conditions, type);
const eventsWithReason = (world: World, reason: string) =>
  world.recorder.events.filter((event) => event.reason === reason);

/** Rejects GameServer creations with `why.text` while it is set. */
const refusing = (why: { text: string | undefined; tries: number }): NonNullable<WorldOptions["wrapClient"]> => {
  return (client) => ({
    ...client,
    create: (type, object) => {
      if (type.plural !== GAMESERVERS.plural || why.text === undefined) return client.create(type, object);
      why.tries++;
      return Promise.reject(statusError("Forbidden", why.text));
    },
  });
};

describe("a fleet", () => {
  test("reports in Available whether a server is Ready, and since when", { tags: "main" }, async () => {
    const world = await withFleet(fleetOf("arena", 1));
    const first = await conditionOfFleet(world, "Available");
    expect(first).toMatchObject({
      status: "True",
      reason: "ServersReady",
      message: "1 server is Ready",
      observedGeneration: 1,
    });
    await world.pass(30_000, 1000);
    expect(await conditionOfFleet(world, "Available")).toEqual(first);
    await world.allocate("arena");
    await world.pass(1000);
    const later = await conditionOfFleet(world, "Available");
    expect(later).toMatchObject({
      status: "False",
      reason: "NoServersReady",
      message: "1 of 1 servers are in use, none is Ready",
    });
    const seconds = (Date.parse(later?.lastTransitionTime ?? "") - Date.parse(first?.lastTransitionTime ?? "")) / 1000;
    expect(seconds).toBeGreaterThanOrEqual(29);
    await world.scale("arena", 0);
    await world.pass(500);
    expect(await conditionOfFleet(world, "Available")).toMatchObject({ status: "False", reason: "NoServersWanted" });
  });

  test("reports Scaling, UpToDate and RollingOut in Progressing", { tags: "main" }, async () => {
    const world = await withFleet(undefined);
    world.nodes.gamesBecomeReady = false;
    await world.api.client.create(FLEETS, fleetOf("arena", 2));
    await world.pass(500);
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ status: "True", reason: "Scaling" });
    world.nodes.gamesBecomeReady = true;
    await settled(world);
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ status: "False", reason: "UpToDate" });
    world.nodes.gamesBecomeReady = false;
    await update(world, "2");
    await world.pass(500);
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({ status: "True", reason: "RollingOut" });
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject({ status: "False", reason: "NotBlocked" });
  });

  test("whose new servers do not become Ready keeps the old ones, and reports why in a condition and one event", {
    tags: "main",
  }, async () => {
    const world = await withFleet(fleetOf("arena", 4));
    world.nodes.gamesBecomeReady = false;
    await update(world, "2");
    await world.pass(600_000, 5000);
    const blocked = await conditionOfFleet(world, "RolloutBlocked");
    expect(blocked).toMatchObject({ status: "True", reason: "NewServersNotReady" });
    expect(blocked?.message).toContain("has not called the SDK's Ready()");
    expect((await world.all(FLEETS))[0]?.status?.readyReplicas).toBe(4);
    expect(eventsWithReason(world, "RolloutBlocked")).toEqual([
      { key: "default/arena", type: "Warning", reason: "RolloutBlocked", message: blocked?.message },
    ]);
    world.nodes.gamesBecomeReady = true;
    await settled(world);
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject({ status: "False" });
  });

  test("reports ServersInUse until the matches on an older version end", async () => {
    const world = await withFleet(fleetOf("arena", 2));
    await world.allocate("arena");
    await update(world, "2");
    await settled(world);
    await world.pass(500);
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject({ status: "True", reason: "ServersInUse" });
    expect(eventsWithReason(world, "RolloutBlocked").map(({ type }) => type)).toEqual(["Normal"]);
    const match = (await world.servers()).find(({ status }) => status?.state === "Allocated");
    if (match) await world.nodes.setState(match, "Shutdown");
    await settled(world);
    await world.pass(500);
    expect(await conditionOfFleet(world, "RolloutBlocked")).toMatchObject({ status: "False", reason: "NotBlocked" });
  });
});

describe("a set", () => {
  test("with unschedulable servers reports the scheduler's reason, with one event", async () => {
    const world = await withFleet(undefined);
    await world.nodes.remove("node-1");
    await world.api.client.create(FLEETS, fleetOf("arena", 2));
    await world.pass(10_000, 1000);
    const early = /^arena-\S+: Pod is unschedulable: no nodes available to schedule pods; /;
    expect(await conditionOfSet(world, "Available")).toMatchObject({
      status: "False",
      reason: "ServersUnschedulable",
      message: expect.stringMatching(early),
    });
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({
      reason: "Scaling",
      message: expect.stringMatching(early),
    });
    await world.pass(300_000, 5000);
    const available = await conditionOfSet(world, "Available");
    expect(available).toMatchObject({ status: "False", reason: "ServersStuck" });
    expect(available?.message).toMatch(
      /^arena-\S+: Pod is unschedulable: .*; 2 of 2 servers are taking longer than 120 s to become Ready$/,
    );
    expect(eventsWithReason(world, "ServersStuck")).toHaveLength(1);
    expect(await conditionOfFleet(world, "Progressing")).toMatchObject({
      reason: "Stalled",
      message: available?.message.replace("2 of 2 ", ""),
    });
    await world.nodes.add("node-1");
    await settled(world);
    expect(await conditionOfSet(world, "Available")).toMatchObject({ status: "True", reason: "EnoughServers" });
  });

  test("whose servers exceed a quota records one event, backs off, and recovers when the quota allows", async () => {
    const why = { text: "exceeded quota: servers" as string | undefined, tries: 0 };
    const world = await withFleet(undefined, { wrapClient: refusing(why) });
    await world.api.client.create(FLEETS, fleetOf("arena", 40));
    await world.pass(600_000, 1000);
    expect(await conditionOfSet(world, "Available")).toMatchObject({
      status: "False",
      reason: "CreationRefused",
      message: "failed to create game servers: exceeded quota: servers",
    });
    expect(eventsWithReason(world, "CreationRefused")).toHaveLength(1);
    expect(why.tries).toBeLessThan(40);
    why.text = undefined;
    await settled(world);
    expect(await conditionOfSet(world, "Available")).toMatchObject({ status: "True" });
  });

  test.each([
    [
      "Failed",
      "StartsFail",
      /^container game exited with code 1; servers are failing before becoming Ready; (retrying every \d+ s|retrying with back-off)$/,
    ],
    [
      "Succeeded",
      "StartsFail",
      /^container game exited with code 0 before calling Ready: a game must call Ready and keep running; servers are failing before becoming Ready; (retrying every \d+ s|retrying with back-off)$/,
    ],
    [
      "FailedWhenReady",
      "FailsAfterReady",
      /^container game exited with code 1; servers are failing shortly after becoming Ready; (retrying every \d+ s|retrying with back-off)$/,
    ],
  ] as const)(
    "whose games end at once (%s) backs off with reason %s, and records one BackOff event",
    async (how, reason, pattern) => {
      const world = await withFleet(undefined);
      world.nodes.gamesEnd = how;
      await world.api.client.create(FLEETS, fleetOf("arena", 2));
      await world.pass(120_000, 1000);
      const condition = await conditionOfSet(world, "BackingOff");
      expect(condition).toMatchObject({ status: "True", reason, message: expect.stringMatching(pattern) });
      expect(eventsWithReason(world, "BackOff")).toHaveLength(1);
      // The condition shows the current delay. Events omit it, because they are not updated.
      expect(condition?.message).toMatch(/retrying every \d+ s$/);
      for (const { message } of [...eventsWithReason(world, "BackOff"), ...eventsWithReason(world, "Stalled")]) {
        expect(message).toMatch(pattern);
        expect(message).toMatch(/retrying with back-off$/);
      }
      // A few at first, then one every four seconds, because players need this fleet.
      expect(eventsWithReason(world, "SuccessfulCreate").length).toBeLessThanOrEqual(4 + 120 / 4);
      world.nodes.gamesEnd = undefined;
      await settled(world);
      await world.pass(15_000, 500);
      expect(await conditionOfSet(world, "BackingOff")).toMatchObject({ status: "False", reason: "StartsSucceed" });
    },
  );

  test("does not back off when short matches end with Shutdown or exit code 0", async () => {
    const world = await withFleet(fleetOf("arena", 2));
    for (let match = 0; match < 20; match++) {
      const [server] = (await world.servers()).filter(({ status }) => status?.state === "Ready");
      if (!server) throw new Error(`no server is Ready for match ${match}`);
      await world.nodes.setState(server, "Allocated");
      if (match % 2 === 0) await askForState(world.api.client, server.metadata.name ?? "", "Shutdown");
      else {
        const pod = await world.api.client.get(PODS, "default", server.metadata.name ?? "");
        await world.nodes.setStatus(pod, { phase: "Succeeded" });
      }
      await world.pass(1000);
    }
    expect(eventsWithReason(world, "SuccessfulCreate")).toHaveLength(2 + 20);
    expect(eventsWithReason(world, "BackOff")).toEqual([]);
  });

  test("does not report an old server that returns to Ready as stuck", async () => {
    const { gameServer } = applyAllocation(buildGameServer("a", "Ready"), {}, 0, gates);
    const servers = [{ ...gameServer, status: { state: "RequestReady" as const } }];
    const snapshot = { set: buildSet("set", 1), servers, rejection: undefined, backOff: undefined };
    const now = Date.parse("2031-01-01");
    const { conditions } = decideConditions({
      ...snapshot,
      replacementFailure: undefined,
      scheduledAt: () => undefined,
      why: () => "",
      obstacleOf: () => undefined,
      now,
    });
    expect(conditionOf(conditions, "Available")?.reason).toBe("EnoughServers");
  });

  test("reports ServersStarting before its servers are Ready, and NoServersWanted at zero replicas", async () => {
    const world = await withFleet(undefined);
    world.nodes.gamesBecomeReady = false;
    await world.api.client.create(FLEETS, fleetOf("arena", 2));
    await world.pass(500);
    expect(await conditionOfSet(world, "Available")).toMatchObject({
      status: "False",
      reason: "ServersStarting",
      message: "0 of 2 servers have become Ready",
    });
    await world.scale("arena", 0);
    await settled(world);
    expect(await conditionOfSet(world, "Available")).toMatchObject({ status: "True", reason: "NoServersWanted" });
  });
});

/** What an adaptive buffer learns from the events of its fleet's servers. */
import { describe, expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { transition } from "#rules/match/transition.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { ControllerInformers } from "../informers.ts";
import { buildFleet, buildGameServer, IN_SET } from "../testing/fixtures.ts";
import { ScriptedInformer } from "../testing/scripted-informer.ts";
import type { FleetDemand } from "./decide-demand.ts";
import { FleetActivity } from "./fleet-activity.ts";

const KEY = "default/arena";
const COUNTER = { type: "Counter", counter: { key: "rooms", bufferSize: 4 } };
const LIST = { type: "List", list: { key: "players", bufferSize: 4 } };
const DEMAND: FleetDemand = { servers: 1, requests: [{ count: 1 }] };
/** Longer than a fleet may wait for its servers. */
const LONG_MS = 600_000;

/** It has four rooms, of which `count` are in use. */
const server = (name: string, state: GameServerState, count = 0n, fleet = "arena"): GameServer =>
  buildGameServer(name, state, {
    metadata: { ...IN_SET, labels: { "agones.dev/fleet": fleet } },
    status: { counters: { rooms: { count, capacity: 4n } } },
  });

function open(servers: readonly GameServer[], { policy = COUNTER as object, fleet = buildFleet(3) } = {}) {
  const clock = new FakeClock();
  const [fleets, gameServers] = [new ScriptedInformer<Fleet>(), new ScriptedInformer<GameServer>()];
  const informers = { fleets, gameServers } as unknown as ControllerInformers;
  const hurried: string[] = [];
  const activity = new FleetActivity({ informers, clock }, (key) => hurried.push(key));
  const metadata = { namespace: "default", name: "auto" };
  const autoscaler = { metadata, spec: { policy, behavior: { adaptiveBuffer: {} } } } as FleetAutoscaler;
  const decide = (waiting?: FleetDemand) => activity.decide(autoscaler, fleet, waiting) ?? expect.unreachable();
  fleets.put(fleet);
  for (const each of servers) gameServers.put(each);
  activity.applied(fleet, decide(), 4);
  const inputsAfter = async (ms: number) => {
    await clock.advance(ms);
    return decide().inputs;
  };
  return { activity, clock, fleets, gameServers, hurried, decide, inputsAfter };
}

describe("a fleet that wants more servers is stalled", () => {
  const world = transition(server("a", "Ready"), { type: "Allocate", request: { exclusiveKey: "castle" }, now: 1 });

  test.each([
    ["has free rooms", server("a", "Allocated", 3n), undefined],
    ["is full", server("a", "Allocated", 4n), true],
    ["is Reserved", server("a", "Reserved"), true],
    ["is Unhealthy", server("a", "Unhealthy"), true],
    ["hosts a world", world, true],
  ])("only if nothing is free: its server %s", async (_, only, stalled) => {
    expect((await open([only]).inputsAfter(LONG_MS)).stalled).toBe(stalled);
    const { gameServers, inputsAfter } = open([server("a", "Ready")]);
    gameServers.put(only);
    expect((await inputsAfter(LONG_MS)).stalled).toBe(stalled);
  });

  test("but not one that wants no more", async () => {
    const fleet = buildFleet(1, { status: { allocatedReplicas: 1 } });
    expect((await open([server("a", "Allocated", 4n)], { fleet }).inputsAfter(LONG_MS)).stalled).toBeUndefined();
  });

  test("once its last Ready server has moved to another fleet", async () => {
    const { gameServers, inputsAfter } = open([server("a", "Ready")]);
    gameServers.put(server("a", "Ready", 0n, "duel"));
    expect((await inputsAfter(LONG_MS)).stalled).toBe(true);
  });

  test.each([
    ["nothing changes", server("a", "Allocated", 1n), true],
    ["a request is served", server("a", "Allocated", 2n), undefined],
    ["a server becomes Ready", server("b", "Ready"), undefined],
  ])("after a refusal only while its free rooms are of no use: %s", async (_, next, stalled) => {
    const { activity, gameServers, inputsAfter } = open([server("a", "Allocated", 1n)]);
    activity.refused(KEY, DEMAND);
    gameServers.put(next);
    expect((await inputsAfter(LONG_MS)).stalled).toBe(stalled);
  });

  test.each<[GameServerState, true | undefined]>([
    ["Unhealthy", true],
    ["Error", true],
    ["Shutdown", undefined],
  ])("sooner only if its starts fail: they end as %s", async (state, stalled) => {
    const { gameServers, inputsAfter } = open([]);
    for (const name of "abcde") for (const each of ["Scheduled", state] as const) gameServers.put(server(name, each));
    expect((await inputsAfter(45_000)).stalled).toBe(stalled);
  });
});

test("only a start whose beginning was seen is timed", async () => {
  const { gameServers, clock, inputsAfter } = open([server("a", "Scheduled")]);
  await clock.advance(5000);
  for (const each of [server("a", "Ready"), server("b", "Scheduled")]) gameServers.put(each);
  expect((await inputsAfter(7000)).startSeconds).toBeUndefined();
  gameServers.put(server("b", "Ready"));
  expect((await inputsAfter(0)).startSeconds).toBe(7);
});

test.each([
  ["an ended match", server("a", "Allocated", 1n), [], -1],
  ["a Ready server while another starts", server("a", "Ready"), [server("b", "Scheduled")], -1],
  ["a surplus Ready server", server("a", "Ready"), [], 0],
])("the free rooms of %s are lost only if they were needed", async (_, removed, others, sign) => {
  const { gameServers, inputsAfter } = open([removed, server("spare", "Ready"), ...others]);
  gameServers.put(server("spare", "Ready"));
  gameServers.delete(removed);
  expect(Math.sign((await inputsAfter(60_000)).returnedPerMinute ?? 0)).toBe(sign);
});

test("waiting requests are demand only while no server is Ready", () => {
  const { gameServers, decide } = open([server("a", "Ready"), server("b", "Ready")]);
  const added = () => decide(DEMAND).inputs.demandPerMinute - decide().inputs.demandPerMinute;
  gameServers.put(server("a", "Allocated", 4n));
  expect(added()).toBe(0);
  gameServers.put(server("b", "Allocated", 4n));
  expect(added()).toBeGreaterThan(0);
});

describe("an autoscaler is hurried", () => {
  test.each([
    [1000, ["default/auto"]],
    [60_000, []],
  ])("by a refusal only just after a shortage: %i ms", async (ms, expected) => {
    const { activity, gameServers, clock, hurried, inputsAfter } = open([]);
    gameServers.put(server("a", "Ready"));
    await clock.advance(ms);
    gameServers.put(server("a", "Ready"));
    activity.refused(KEY, DEMAND);
    await inputsAfter(0);
    expect([hurried, (await inputsAfter(LONG_MS)).stalled]).toEqual([expected, undefined]);
  });

  test.each([
    [COUNTER, { counters: { rooms: { count: 4n } } }],
    [LIST, { lists: { players: { count: 4n } } }],
  ])("once the slots of its buffer are taken (%#)", (policy, status) => {
    const { fleets, hurried } = open([], { policy });
    fleets.put(buildFleet(3, { status: { allocatedReplicas: 3 } }));
    expect(hurried).toEqual([]);
    fleets.put(buildFleet(3, { status }));
    expect(hurried).toEqual(["default/auto"]);
  });

  test("until it leaves its fleet, whichever others do", () => {
    const { activity, hurried } = open([]);
    for (const leaving of ["default/other", "default/auto"]) {
      activity.forget(leaving, KEY);
      activity.refused(KEY, DEMAND);
      expect(hurried).toEqual(["default/auto"]);
    }
  });
});

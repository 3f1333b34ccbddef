/** What a rollout learns from the events of its servers and nodes. */
import { describe, expect, test } from "vitest";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import type { EndReason } from "#api/endings/end-reason.ts";
import { controllerOf } from "#api/meta/object.ts";
import type { ServerEnd } from "#end-tracking/tracker.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { BY_NODE, type ControllerInformers } from "../informers.ts";
import { buildFleet, buildGameServer, buildSet, IN_SET } from "../testing/fixtures.ts";
import { ScriptedInformer } from "../testing/scripted-informer.ts";
import type { Revisions } from "./decide-revision.ts";
import { NO_MATCHES } from "./decide-verdict.ts";
import { LaunchBlame } from "./launch-blame.ts";
import { MatchEnds } from "./match-ends.ts";
import { RolloutObserver } from "./rollout-observer.ts";

const fleet = buildFleet(4);
const [current, fallback] = [buildSet("new", 1), buildSet("old", 3)];
const CANARY = { canary: { step: 0 } } as RolloutStatus;

/** `name` begins with the name of the server's set. */
function serverOf(name: string, state: GameServerState, nodeName?: string): GameServer {
  const ownerReferences = IN_SET.ownerReferences?.map((owner) => ({ ...owner, uid: `uid-${name.slice(0, 3)}` }));
  return buildGameServer(name, state, { metadata: { ownerReferences }, status: { nodeName } });
}

function withoutRoom(set: GameServerSet): GameServerSet {
  const reason = "ServersUnschedulable";
  const conditions = [{ type: "Available", status: "False" as const, reason, message: "", lastTransitionTime: "" }];
  return { ...set, status: { ...set.status, conditions } };
}

function open(rollout: RolloutStatus = {}) {
  const clock = new FakeClock();
  const [servers, fleets] = [new ScriptedInformer<GameServer>(), new ScriptedInformer<Fleet>()];
  const nodes = new ScriptedInformer<Node>();
  const byIndex = (index: string, value: string) =>
    servers.lister
      .list()
      .filter((each) => (index === BY_NODE ? each.status?.nodeName : controllerOf(each)?.uid) === value);
  const informers = {
    fleets,
    gameServers: { addHandler: servers.addHandler.bind(servers), lister: { byIndex } },
    gameServerSets: { lister: { byIndex: () => [current, fallback] } },
    nodes,
    pods: { lister: { get: () => undefined } },
  } as unknown as ControllerInformers;
  const listeners: ((end: ServerEnd) => void)[] = [];
  const endings = { onFirstSeen: (listener: (end: ServerEnd) => void) => void listeners.push(listener) };
  const blame = new LaunchBlame();
  const ends = new MatchEnds(endings, blame, clock);
  const rechecks: number[] = [];
  const observer = new RolloutObserver({ informers, clock, blame, endings, ends }, (_, ms) => rechecks.push(ms));
  const observe = (changes: RolloutStatus = {}, sets: Partial<Revisions> = {}) =>
    observer.observe(fleet, {
      ...{ change: "None", current, fallback, old: [fallback], ...sets },
      rollout: { revision: 2, ...rollout, ...changes },
    });
  const end = async (name: string, reason: EndReason, from: GameServerState = "Allocated", settled?: Promise<void>) => {
    const after = serverOf(name, reason === "Completed" ? "Shutdown" : "Unhealthy");
    const match = { before: serverOf(name, from), after, reason };
    for (const listener of listeners) listener({ ...match, current: () => match, settled: Promise.resolve(settled) });
    await clock.advance(0);
  };
  const put = (...server: Parameters<typeof serverOf>) => servers.put(serverOf(...server));
  const setNode = (name: string, unschedulable = false) =>
    nodes.put({ apiVersion: "v1", kind: "Node", metadata: { name }, spec: { unschedulable } });
  observe();
  return { clock, fleets, rechecks, observe, end, put, setNode };
}

describe("the probation", () => {
  test.each<[string, string, EndReason, GameServerState, boolean]>([
    ["a new server crashes", "new-1", "Crashed", "Ready", true],
    ["an old server crashes", "old-1", "Crashed", "Ready", false],
    ["a new server crashes before it is Ready", "new-1", "Crashed", "Scheduled", false],
    ["a new server loses its node", "new-1", "NodeLost", "Ready", false],
    ["a new server loses its SDK stream", "new-1", "SdkStreamLost", "Ready", false],
    ["a match completes", "new-1", "Completed", "Allocated", false],
  ])("fails only by the new build's fault: %s", async (_, name, reason, from, fails) => {
    const { observe, end } = open(CANARY);
    await end(name, reason, from);
    expect(observe()?.earlyFailure !== undefined).toBe(fails);
  });

  test("does not fail for a server that crashes after it", async () => {
    const { clock, observe, end, put } = open();
    put("new-1", "Allocated");
    observe();
    await clock.advance(600_000);
    await end("new-1", "Crashed");
    expect(observe()?.earlyFailure).toBeUndefined();
  });

  test("keeps a failure when a later match completes, and forgets it with the next revision", async () => {
    const { observe, end } = open();
    await end("new-1", "Crashed");
    await end("new-2", "Completed");
    expect(observe()?.earlyFailure).toBeDefined();
    expect(observe({ revision: 3 })?.earlyFailure).toBeUndefined();
  });
});

describe("a canary", () => {
  test("asks for a pass when a failure is due to be judged, and is not promoted before that", async () => {
    const { clock, rechecks, observe, end } = open(CANARY);
    const exited = Promise.withResolvers<void>();
    const waiting = { hasRecentFailures: true, running: 1, ended: NO_MATCHES };
    await end("new-1", "Crashed", "Allocated", exited.promise);
    expect([observe(), rechecks]).toMatchObject([waiting, []]);
    exited.resolve();
    await clock.advance(0);
    expect(observe()).toMatchObject(waiting);
    await clock.advance(rechecks[0] ?? 0);
    expect(observe()).toMatchObject({ hasRecentFailures: false, running: 0, ended: { matches: 1, failures: 1 } });
  });

  test("is not held up by a completed match whose game is still stopping", async () => {
    const { observe, end } = open(CANARY);
    await end("new-1", "Completed", "Allocated", new Promise(() => {}));
    expect(observe()?.hasRecentFailures).toBe(false);
  });

  test("counts no match from before or during an abort", async () => {
    const { observe, end } = open(CANARY);
    await end("new-1", "Completed");
    observe({ abort: { reason: "AbortRequested", message: "" } });
    await end("new-2", "Completed");
    expect(observe()?.ended).toEqual(NO_MATCHES);
  });

  test("does not count the matches of the previous revision's sets", async () => {
    const { observe, end } = open(CANARY);
    const next = () => observe({}, { current: buildSet("4th", 1), fallback: buildSet("3rd", 1) });
    next();
    for (const name of ["new-1", "old-1"]) await end(name, "Completed");
    expect(next()?.ended).toEqual(NO_MATCHES);
  });

  test("passes nothing on to a new fleet with the same name", async () => {
    const { fleets, observe, end } = open(CANARY);
    await end("new-1", "Completed");
    fleets.delete(fleet);
    expect(observe()?.ended).toEqual(NO_MATCHES);
  });
});

test("only the allocation of a new Ready server explains a server that is starting", async () => {
  const { clock, observe, put } = open(CANARY);
  await clock.advance(60_000);
  put("new-1", "Ready");
  observe();
  await clock.advance(1000);
  for (const state of ["Ready", "Allocated"] as const) put("old-1", state);
  for (const state of ["Ready", "Reserved", "Allocated"] as const) put("new-2", state);
  expect(observe()?.replacing).toBe(0);
  put("new-1", "Allocated");
  await clock.advance(1000);
  expect(observe()).toMatchObject({ replacing: 1, sinceLastStart: 1000 });
});

describe("a drain", () => {
  test("lasts while a cordoned node has idle servers, and strands only the old ones", async () => {
    const { clock, observe, put, setNode } = open();
    setNode("a", true);
    setNode("b");
    put("old-1", "Allocated", "a");
    expect(observe()).toMatchObject({ sinceDrain: Infinity, isEvacuating: false });
    for (const name of ["old-2", "new-1"]) put(name, "Ready", "a");
    expect(observe()).toMatchObject({ sinceDrain: 0, sinceShortage: 0, stranded: 1, isEvacuating: true });
    put("old-3", "Ready", "b");
    put("old-4", "Ready", "removed");
    expect(observe()).toMatchObject({ sinceDrain: 0, stranded: 1, isEvacuating: false });
    setNode("a");
    observe();
    await clock.advance(1000);
    expect(observe()).toMatchObject({ sinceDrain: 1000, sinceShortage: 1000, stranded: 0 });
  });

  test.each([true, false])("explains servers without a node only if every node is cordoned: %s", (isEvacuating) => {
    const { observe, setNode } = open();
    setNode("a", true);
    setNode("b", isEvacuating);
    const sinceDrain = isEvacuating ? 0 : Infinity;
    expect(observe({}, { current: withoutRoom(current) })).toMatchObject({ isEvacuating, sinceDrain });
  });
});

test("the wait for room starts again when a node joins, a match ends or room appears, until room is made", async () => {
  const { clock, observe, setNode } = open();
  const afterSecond = async (allocatedReplicas: number, rollout: RolloutStatus = {}) => {
    const spec = { allocationOverflow: { labels: { outdated: "true" } } };
    const sets = { current: withoutRoom(current), fallback: buildSet("old", 4, { allocatedReplicas }, { spec }) };
    await clock.advance(1000);
    const seen = observe(rollout, sets);
    return [seen?.lacksRoomFor, seen?.hasNewNode];
  };
  await afterSecond(4);
  expect(await afterSecond(4)).toEqual([1000, false]);
  setNode("a");
  expect(await afterSecond(4)).toEqual([0, false]);
  expect(await afterSecond(3)).toEqual([0, false]);
  expect(observe()).toMatchObject({ lacksRoomFor: 0, hasNewNode: false });
  expect(await afterSecond(3)).toEqual([0, false]);
  setNode("b");
  expect(await afterSecond(2, { makingRoom: {} } as RolloutStatus)).toEqual([1000, true]);
});

/**
 * The reuse controller alone. The tests act as the set, the games and their SDK servers.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { REPLACE_ANNOTATION, SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerSpec, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { ContainerStatus } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { endedBy, storedEndReason } from "#api/endings/end-reason.ts";
import { type Fault, withFaults } from "#kube/testing/fault-injection.ts";
import { gameServerFromSet } from "#rules/fleet/children.ts";
import { restartsSlowly, runOf, whyLastRun } from "#rules/gameserver/reuse.ts";
import { annotate } from "#rules/match/edit.ts";
import { LOADED_ANNOTATION, PARAMETERS_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { buildPod } from "#rules/pod/pod.ts";
import { changeObject, templateOf } from "#tests/controller-harness/changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { containerOf } from "#tests/controller-harness/gameserver-rig.ts";
import { withLateCache } from "#tests/controller-harness/late-cache.ts";
import { withState } from "../gameserver/decide-step.ts";
import { buildSet } from "../testing/fixtures.ts";
import { createReuseController } from "./reuse-controller.ts";

const LAUNCH = { launch: { when: "Allocated" as const, parameters: [{ name: "MAP", default: "harbor" }] } };
const FIRST_PAUSE_MS = 120_000;

async function open(more: Partial<GameServerSpec> = {}) {
  const outage: { fault?: Fault | undefined } = {};
  const { api, clock } = await withLateCache(createReuseController, (client) => withFaults(client, () => outage.fault));
  const { client } = api;
  const template = { spec: { ...templateOf("1").spec, reuse: { maxMatches: 9 }, ...more } };
  const set = buildSet("set", 1, undefined, { spec: { template } });
  const get = (name: string) => client.get(GAMESERVERS, "default", name);
  const change = async (name: string, to: (server: GameServer) => GameServer) => {
    await changeObject(client, GAMESERVERS, name, to);
    await clock.advance(0);
  };
  const become = (name: string, state: GameServerState) => change(name, (server) => withState(server, state));
  const create = async (name: string, to = (server: GameServer) => server) => {
    await client.create(GAMESERVERS, to(withState(gameServerFromSet(set, name), "Scheduled")));
    await clock.advance(0);
  };
  const start = async (name: string, ms = 1000) => {
    await create(name);
    await clock.advance(ms);
    await become(name, "Ready");
  };
  const allocate = (name: string) =>
    change(name, (server) => transition(server, { type: "Allocate", request: {}, now: clock.now() }));
  const reset = (name: string) => change(name, (server) => transition(server, { type: "Reset", now: clock.now() }));
  const load = (name: string) => change(name, (server) => annotate(server, { [LOADED_ANNOTATION]: "true" }));
  const reply = (name: string) =>
    change(name, (server) =>
      annotate(server, { [SDK_REPLY_ANNOTATION]: server.metadata.annotations?.[SDK_CHECK_ANNOTATION] }),
    );
  /** Starts a server, and ends its first match. */
  const restart = async (name: string, firstStartMs?: number) => {
    await start(name, firstStartMs);
    await allocate(name);
    if (more.launch) await load(name);
    await reset(name);
  };
  return {
    ...{ client, clock, outage, get, change, become, create, start, allocate, reset, load, reply, restart },
    /** The SDK server replies at the end of this time. */
    async stateAfter(name: string, ms: number) {
      await clock.advance(ms);
      await reply(name);
      return (await get(name)).status?.state;
    },
    /** Starts a match on a new server. */
    async isReused(name: string) {
      await start(name);
      await allocate(name);
      return !restartsSlowly(await get(name));
    },
    async addPod(name: string, containerStatuses: ContainerStatus[]) {
      const sidecar = { image: "sdk", requestsRateLimit: "500ms" };
      const { spec, ...pod } = buildPod(await get(name), { gates, version: "0.0.0", sidecar });
      const created = await client.create(PODS, { ...pod, spec: { ...spec, nodeName: "node-1" } });
      await client.updateStatus(PODS, { ...created, status: { phase: "Running", containerStatuses } });
      await clock.advance(0);
    },
  };
}
type Rig = Awaited<ReturnType<typeof open>>;

describe("a restart", () => {
  test.each([
    [[1000], 10_000],
    [[20_000, 1000], 30_000],
    [[20_000, ...Array(8).fill(1000)], 10_000],
  ])("after first starts of %j ms may take %i ms", { tags: "main" }, async (startsMs, limitMs) => {
    const { start, allocate, reset, stateAfter, get } = await open();
    for (const [index, ms] of startsMs.entries()) await start(`s${index}`, ms);
    await allocate("s0");
    await reset("s0");
    expect([await stateAfter("s0", limitMs - 1), await stateAfter("s0", 1)]).toEqual(["Scheduled", "Shutdown"]);
    expect(storedEndReason(await get("s0"))).toBe("SlowRestart");
  });

  test("may take longer than the minimum if the controller has seen no first start", { tags: "main" }, async () => {
    const { create, allocate, reset, stateAfter } = await open();
    await create("a", (server) => withState(server, "Ready"));
    await allocate("a");
    await reset("a");
    expect([await stateAfter("a", 30_000), await stateAfter("a", 35_000)]).toEqual(["Scheduled", "Shutdown"]);
  });

  test("gets no extra time because a new Pod waited for its image", { tags: "main" }, async () => {
    const { clock, create, addPod, become, allocate, reset, stateAfter } = await open();
    await create("a");
    await clock.advance(600_000);
    await addPod("a", [containerOf({ running: { startedAt: new Date(clock.now()).toISOString() } }, "docker://1")]);
    await clock.advance(40_000);
    await become("a", "Ready");
    await allocate("a");
    await reset("a");
    expect([await stateAfter("a", 59_000), await stateAfter("a", 30_000)]).toEqual(["Scheduled", "Shutdown"]);
  });

  test("gets its whole time again after an API outage", { tags: "main" }, async () => {
    const { clock, outage, restart, stateAfter } = await open();
    await restart("a");
    outage.fault = { type: "refuse" };
    await clock.advance(25_000);
    outage.fault = undefined;
    expect([await stateAfter("a", 4000), await stateAfter("a", 7000)]).toEqual(["Scheduled", "Shutdown"]);
  });

  test("gets its whole time if the cache missed the run before it", async () => {
    const { clock, restart, reset, stateAfter } = await open();
    await restart("a");
    await clock.advance(9000);
    await reset("a");
    expect(await stateAfter("a", 9000)).toBe("Scheduled");
  });

  test("is not ended if its SDK server still holds the Ready call", async () => {
    const { clock, restart, become, stateAfter } = await open();
    await restart("a");
    await clock.advance(15_000);
    await become("a", "RequestReady");
    expect(await stateAfter("a", 60_000)).toBe("RequestReady");
  });

  test.each<[string, number, number, (rig: Rig) => Promise<unknown>]>([
    ["the controller saw", 15_000, 25_000, ({ restart }) => restart("a")],
    [
      "began before the controller started",
      85_000,
      95_000,
      ({ create, clock }) => create("a", (server) => transition(server, { type: "Reset", now: clock.now() })),
    ],
    [
      "an etcd restore has brought back during a match",
      85_000,
      95_000,
      async ({ restart, become }) => {
        await restart("a");
        for (const state of ["Ready", "Allocated", "Scheduled"] as const) await become("a", state);
      },
    ],
  ])("that %s waits over %i ms for a reply from its SDK server", async (_, keptMs, endedMs, begin) => {
    const rig = await open();
    const { clock, get } = rig;
    await rig.start("quick");
    await begin(rig);
    await clock.advance(keptMs);
    expect((await get("a")).status?.state).toBe("Scheduled");
    await clock.advance(endedMs - keptMs);
    expect((await get("a")).status?.state).toBe("Shutdown");
  });
});

describe("a pause of reuse", () => {
  test("begins with a slow restart, and covers running matches, but no idle or starting server", async () => {
    const { clock, create, start, restart, become, allocate, stateAfter, get } = await open();
    await restart("match");
    await become("match", "Ready");
    await allocate("match");
    await create("starting");
    await clock.advance(600_000);
    expect(whyLastRun(await get("match"))).toBeUndefined();
    await start("new");
    await restart("restarted");
    await become("restarted", "Ready");
    await restart("slow");
    await stateAfter("slow", 10_000);
    const servers = await Promise.all(["match", "new", "restarted"].map(get));
    expect(servers.map(whyLastRun)).toEqual([expect.stringContaining("SlowRestart"), undefined, undefined]);
    expect(await stateAfter("starting", 1000)).toBe("Scheduled");
  });

  test.each<[string, boolean, (server: GameServer) => GameServer, "start" | "restart"]>([
    ["crashes in a restart", true, (server) => withState(server, "Unhealthy"), "restart"],
    ["is scaled down in a restart", false, (server) => endedBy(server, "Shutdown", "ScaledDown"), "restart"],
    ["crashes in its first start", false, (server) => withState(server, "Unhealthy"), "start"],
  ])("follows a server that %s: %s", async (_, pauses, end, during) => {
    const { create, restart, addPod, change, isReused } = await open();
    await (during === "start" ? create("a") : restart("a"));
    await addPod("a", []);
    await change("a", end);
    expect(await isReused("b")).toBe(!pauses);
  });

  test.each<[string, boolean, (rig: Rig) => Promise<unknown>]>([
    ["restarts in time", true, ({ reset, become }) => reset("trial").then(() => become("trial", "Ready"))],
    [
      "restarts too late",
      false,
      async ({ reset, clock, become }) => {
        await reset("trial");
        await clock.advance(11_000);
        await become("trial", "Ready");
      },
    ],
    [
      "is deleted",
      true,
      async ({ change, client }) => {
        await change("trial", (server) => ({ ...server, metadata: { ...server.metadata, finalizers: [] } }));
        await client.delete(GAMESERVERS, "default", "trial");
      },
    ],
  ])("is followed by one trial. If that %s, the next server is reused: %s", async (_, reusesNext, end) => {
    const rig = await open();
    await rig.restart("slow");
    await rig.stateAfter("slow", 10_000);
    await rig.clock.advance(FIRST_PAUSE_MS);
    expect([await rig.isReused("trial"), await rig.isReused("other")]).toEqual([true, false]);
    await end(rig);
    expect(await rig.isReused("next")).toBe(reusesNext);
  });
});

describe("a game that an allocation starts", () => {
  async function inSecondLoad(parameters = {}) {
    const rig = await open(LAUNCH);
    for (const name of ["a", "idle"]) {
      await rig.restart(name);
      await rig.become(name, "Ready");
    }
    await rig.allocate("a");
    await rig.change("a", (server) => annotate(server, { [PARAMETERS_ANNOTATION]: JSON.stringify(parameters) }));
    return rig;
  }

  test("keeps its match if a later load is slow, and pauses reuse until it has loaded", async () => {
    const { start, stateAfter, get, load, isReused } = await inSecondLoad();
    await start("new");
    const marks = async () =>
      (await Promise.all(["idle", "new"].map(get))).map(({ metadata }) => metadata.annotations?.[REPLACE_ANNOTATION]);
    expect([await stateAfter("a", 8000), await marks()]).toEqual(["Allocated", [undefined, undefined]]);
    expect([await stateAfter("a", 30_000), await marks()]).toEqual(["Allocated", ["SlowRestart", undefined]]);
    expect(await isReused("during")).toBe(false);
    await load("a");
    expect(await isReused("after")).toBe(true);
  });

  test.each([
    [{}, true],
    [{ MAP: "untried" }, false],
  ])("and that crashes in a later load with the parameters %j pauses reuse: %s", async (parameters, pauses) => {
    const { addPod, become, isReused } = await inSecondLoad(parameters);
    await addPod("a", []);
    await become("a", "Unhealthy");
    expect(await isReused("b")).toBe(!pauses);
  });

  test.each<[string, Partial<GameServerSpec>, boolean, GameServerState, number]>([
    ["has loaded", {}, true, "Scheduled", 2],
    ["has not loaded", {}, false, "Shutdown", 1],
    ["is not reused", { reuse: undefined }, true, "Shutdown", 1],
  ])("and that %s gets no second match if another program makes it Ready", async (_, more, loads, state, run) => {
    const { start, allocate, load, become, get } = await open({ ...LAUNCH, ...more });
    await start("a");
    await allocate("a");
    if (loads) await load("a");
    await become("a", "Ready");
    expect([(await get("a")).status?.state, runOf(await get("a"))]).toEqual([state, run]);
  });
});

test.each(["PodStopping", "ContainerFailed"])("a later match goes on, but is its server's last: %s", async (reason) => {
  const { client, clock, restart, become, allocate, addPod, get } = await open();
  await restart("a");
  await become("a", "Ready");
  await allocate("a");
  const uploader = { ...containerOf({ terminated: { exitCode: 1 } }, "docker://2"), name: "uploader" };
  await addPod("a", reason === "ContainerFailed" ? [uploader] : []);
  if (reason === "PodStopping") await client.delete(PODS, "default", "a");
  await clock.advance(0);
  const server = await get("a");
  expect([server.status?.state, whyLastRun(server)]).toEqual(["Allocated", expect.stringContaining(reason)]);
  expect(server.metadata.annotations?.[REPLACE_ANNOTATION]).toBeUndefined();
});

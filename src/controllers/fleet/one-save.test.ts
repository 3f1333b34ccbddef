/**
 * Releases of a fleet of one whose games load and write one save, under the real controllers.
 * @module-tag extra
 */
import { describe, expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NODES } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { findRevision, listRevisions, restartRollout, undoRollout } from "#operations/rollout.ts";
import { digestOf, REPLACED_FILES_ANNOTATION, restarted, restartPatch } from "#rules/fleet/restarts.ts";
import { WRAPPER_PLAYERS_ANNOTATION } from "#rules/match/keys.ts";
import { templateOf, versionOf } from "#tests/controller-harness/changes.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";

const SAVES: object = { persistentVolumeClaim: { claimName: "saves" } };
const STOP_MS = 6000;
const TURN_MS = 2000;
const IMAGE = "/spec/template/spec/template/spec/containers/0/image";

/** Each game needs `stopMs` to exit. */
async function opened({
  source = SAVES,
  replicas = 1,
  surge = false,
  stopMs = STOP_MS,
  spec = {} as Partial<Fleet["spec"]>,
} = {}) {
  const game = templateOf("good").spec;
  const template = {
    spec: { ...game, template: { spec: { ...game.template.spec, volumes: [{ name: "data", ...source }] } } },
  };
  const gates = featureGates({ RollingUpdateSurge: surge });
  const { world, traffic } = await fixed(replicas, { spec: { template, ...spec }, gates, matchMs: 1e10 });
  const { client } = world.api;
  const pods = world.nodes.pods.bind(world.nodes);
  const stopping = new Map<string | undefined, number>();
  /** The versions that had a Pod at the same time, each time that this changed. */
  const games = ["good"];
  world.nodes.pods = async () => {
    const all = await pods();
    const versions = all.map(({ spec }) => /game:(\w+)/.exec(spec.containers.map(({ image }) => image).join())?.[1]);
    const line = versions.sort().join("+");
    if (line && line !== games.at(-1)) games.push(line);
    const now = world.clock.now();
    return all.filter(
      ({ metadata: { uid, deletionTimestamp } }) =>
        !deletionTimestamp || now - stopping.getOrInsert(uid, now) >= stopMs,
    );
  };
  const patch = (change: JsonObject) => client.patch(FLEETS, "default", "arena", { type: "merge", patch: change });
  const stateAfter = async (change: unknown, seconds = 20, turnMs = TURN_MS) => {
    await change;
    await traffic.idle(seconds * 1000, turnMs);
    return [(await traffic.rollout()).phase, ...(await traffic.ready())];
  };
  const release = (version: string) =>
    client.patch(FLEETS, "default", "arena", {
      type: "json",
      operations: [{ op: "replace", path: IMAGE, value: `game:${version}` }],
    });
  const each = async (version: string) => (await world.servers()).filter((server) => versionOf(server) === version);
  const setState = async (version: string, state: "Shutdown" | "Ready" | "Reserved") => {
    for (const server of await each(version)) await world.nodes.setState(server, state);
  };
  const countPlayers = async (count: number) => {
    const patch = { metadata: { annotations: { [WRAPPER_PLAYERS_ANNOTATION]: `${count}` } } };
    for (const { metadata } of await each("good"))
      await client.patch(GAMESERVERS, "default", metadata.name ?? "", { type: "merge", patch });
  };
  const restartController = async () => {
    await world.stopControllers();
    world.startControllers();
  };
  return { world, traffic, games, patch, stateAfter, release, setState, countPlayers, restartController };
}

/** `version` is released during a match. */
async function waiting(version: string, options: Parameters<typeof opened>[0] = {}) {
  const arena = await opened(options);
  await arena.traffic.request();
  expect(await arena.stateAfter(arena.release(version))).toEqual(["Complete"]);
  return { ...arena, endMatch: (of = "good") => arena.setState(of, "Shutdown") };
}

test("an undo of a restart that waits ends the wait, and keeps the build", async () => {
  const { world, traffic, games, stateAfter, endMatch } = await waiting("good2");
  const { client } = world.api;
  await stateAfter(endMatch(), 34);
  await traffic.request();
  await stateAfter(restartRollout(client, await traffic.fleet(), world.clock.now()));
  const fleet = await traffic.fleet();
  expect(fleet.status?.rollout?.reason).toBe("ServerInUse");
  await stateAfter(undoRollout(client, fleet, findRevision(fleet, await listRevisions(client, fleet), 0, false)));
  expect((await traffic.rollout()).reason).not.toBe("ServerInUse");
  expect([(await traffic.rollout()).restoredRevision, games]).toEqual([2, ["good", "good2"]]);
});

describe("a release starts no second game", () => {
  test.each([false, true])(
    "during a match, release after release (RollingUpdateSurge %s)",
    { tags: "main" },
    async (surge) => {
      const { traffic, games, stateAfter, release, endMatch, restartController } = await waiting("good2", { surge });
      expect(await traffic.rollout()).toMatchObject({ reason: "ServerInUse", stableRevision: 1 });
      await restartController();
      expect(await stateAfter(endMatch(), 4)).toEqual(["Progressing"]);
      expect(await stateAfter(undefined, 30)).toEqual(["Complete", "good2"]);
      await traffic.request();
      await stateAfter(release("good3"));
      await stateAfter(release("good4"));
      expect(await stateAfter(endMatch("good2"), 34)).toEqual(["Complete", "good4"]);
      expect(games).toEqual(["good", "good2", "good4"]);
    },
  );

  test("beside a Reserved server, or when that returns to Ready", async () => {
    const { games, stateAfter, release, setState } = await opened();
    await setState("good", "Reserved");
    expect(await stateAfter(release("good2"))).toEqual(["Complete"]);
    expect(await stateAfter(setState("good", "Ready"), 34)).toEqual(["Complete", "good2"]);
    expect(games).toEqual(["good", "good2"]);
  });

  test.each([
    ["they leave", 0, 34],
    ["ten minutes have passed", 2, 200],
  ])("beside counted players, until %s", async (_, left, seconds) => {
    const { games, stateAfter, release, countPlayers } = await opened();
    await countPlayers(2);
    expect(await stateAfter(release("good2"), 540, 20_000)).toEqual(["Complete", "good"]);
    expect(await stateAfter(countPlayers(left), seconds, left ? 10_000 : TURN_MS)).toEqual(["Complete", "good2"]);
    expect(games).toEqual(["good", "good2"]);
  });

  test("after an undo, even beside a match of the undone build", async () => {
    const { traffic, games, stateAfter, release, endMatch } = await waiting("good2");
    await stateAfter(endMatch(), 34);
    await traffic.request();
    expect(await stateAfter(release("good"))).toEqual(["Complete"]);
    expect(await stateAfter(endMatch("good2"), 34)).toEqual(["Complete", "good"]);
    expect(games).toEqual(["good", "good2", "good"]);
  });

  test.each([
    ["Ready", true],
    ["loading", true],
    ["Ready", false],
    ["loading", false],
  ])("beside a server that is %s (safeguards %s)", { tags: "main" }, async (state, safeguards) => {
    const { world, traffic, games, patch, stateAfter, release, setState } = await opened();
    await patch({ metadata: { annotations: { "stadion.dev/safeguards": `${safeguards}` } } });
    traffic.hangsNext = state === "loading";
    if (traffic.hangsNext) expect(await stateAfter(setState("good", "Shutdown"), 10)).toEqual(["Complete"]);
    expect(await stateAfter(release("good2"), 34)).toEqual(["Complete", "good2"]);
    const restart = restartRollout(world.api.client, await traffic.fleet(), world.clock.now());
    expect(await stateAfter(restart, 34)).toEqual(["Complete", "good2"]);
    expect(await stateAfter(release("good"), 34)).toEqual(["Complete", "good"]);
    expect(games).toEqual(["good", "good2", "good"]);
  });
});

test("a release does not wait for the exit of a game on an unreachable node", async () => {
  const { world, stateAfter, release } = await opened({ stopMs: Infinity });
  await world.nodes.add("node-2");
  expect(await stateAfter(release("good2"), 10)).toEqual(["Progressing"]);
  const taints = [{ key: "node.kubernetes.io/unreachable", effect: "NoExecute" }];
  await world.api.client.patch(NODES, "", "node-1", { type: "merge", patch: { spec: { taints } } });
  expect(await stateAfter(undefined, 10)).toContain("good2");
});

test("a release waits for a game that does not exit only for its grace period and 30 seconds", async () => {
  const { games, stateAfter, release } = await opened({ stopMs: Infinity });
  await stateAfter(release("good2"), 56);
  expect(games).toEqual(["good"]);
  expect(await stateAfter(undefined, 16)).toContain("good2");
});

describe("a rollout that began beside the old server, as one of 0.13.0 may have", () => {
  async function begun(version: string) {
    const arena = await opened({ source: { emptyDir: {} } });
    arena.traffic.hangsNext = true;
    await arena.stateAfter(arena.release(version), 4);
    const persist = () => arena.patch({ metadata: { annotations: { "stadion.dev/always-wait-for-exit": "true" } } });
    return { ...arena, persist };
  }

  test("keeps the old server until the one that it has started is Ready", async () => {
    const { world, traffic, stateAfter, persist } = await begun("good2");
    const [starting] = traffic.hung;
    expect(await stateAfter(persist(), 20)).toEqual(["Progressing", "good"]);
    expect(await stateAfter(traffic.hung.clear(), 34)).toEqual(["Complete", "good2"]);
    expect((await world.servers()).map(({ metadata }) => metadata.uid)).toEqual([starting]);
  });

  test("stops that server if the old one has been allocated", async () => {
    const { traffic, games, stateAfter, setState, persist } = await begun("good2");
    await traffic.request();
    expect(await stateAfter(persist())).toEqual(["Complete"]);
    expect(await stateAfter(setState("good", "Shutdown"), 34)).toEqual(["Complete", "good2"]);
    expect(games).toEqual(["good", "good+good2", "good", "good2"]);
  });

  test("keeps the old server if the release is blocked", async () => {
    const { world, stateAfter, persist } = await begun("hangs");
    expect(await stateAfter(undefined, 140, 10_000)).toEqual(["Blocked", "good"]);
    const serving = (await world.servers()).filter((server) => versionOf(server) === "good");
    expect(await stateAfter(persist())).toEqual(["Blocked", "good"]);
    expect(await world.servers()).toEqual(serving);
  });
});

test.each([
  ["exits", 60, TURN_MS],
  ["hangs", 700, 10_000],
])("a Ready old build returns if the new one %s", async (build, seconds, turnMs) => {
  const { games, stateAfter, release } = await opened();
  expect(await stateAfter(release(build), seconds, turnMs)).toEqual(["Blocked", "good"]);
  expect(games).toEqual(["good", build, "good"]);
});

test("with Recreate, a release says that it waits for the match", async () => {
  const { traffic, stateAfter, endMatch } = await waiting("good2", { spec: { strategy: { type: "Recreate" } } });
  expect((await traffic.rollout()).reason).toBe("ServerInUse");
  expect(await stateAfter(endMatch())).toEqual(["Complete", "good2"]);
  expect((await traffic.rollout()).reason).toBe("Complete");
});

describe("the old build returns after the new game has exited, and stays alone", () => {
  test.each([
    ["exits", 60, TURN_MS],
    ["dies", 60, TURN_MS],
    ["hangs", 700, 10_000],
  ])("if the new one %s", async (build, seconds, turnMs) => {
    const { traffic, games, stateAfter, release, endMatch, restartController } = await waiting(build);
    expect(await stateAfter(endMatch(), seconds, turnMs)).toEqual(["Blocked", "good"]);
    expect((await traffic.rollout()).message).not.toContain("retrying");
    expect(await stateAfter(restartController(), 700, 50_000)).toEqual(["Blocked", "good"]);
    await stateAfter(traffic.request());
    expect(await stateAfter(endMatch())).toEqual(["Blocked", "good"]);
    await traffic.request();
    expect(await stateAfter(release("good2"))).toEqual(["Complete"]);
    expect(await stateAfter(endMatch(), 34)).toEqual(["Complete", "good2"]);
    expect(games).toEqual(["good", build, "good", "good2"]);
  });

  test("if the first new server crashes, and the next hangs", async () => {
    const { world, traffic, games, stateAfter, endMatch } = await waiting("hangs");
    await stateAfter(endMatch());
    for (const server of await world.servers()) await traffic.crash(server);
    expect(await stateAfter(undefined, 800, 10_000)).toEqual(["Blocked", "good"]);
    expect(games).toEqual(["good", "hangs", "good"]);
  });

  test("after an abort, until the release is promoted", async () => {
    const { traffic, games, stateAfter, endMatch } = await waiting("good2");
    await stateAfter(traffic.ask("abort"), 4);
    expect(await stateAfter(endMatch())).toEqual(["Aborted", "good"]);
    expect(await stateAfter(traffic.ask("promote"), 34)).toEqual(["Complete", "good2"]);
    expect(games).toEqual(["good", "good2"]);
  });

  test("after an abort during the new build's first match", async () => {
    const { traffic, games, stateAfter, release, setState } = await opened({ spec: { minReadySeconds: 60 } });
    await stateAfter(release("good2"), 16);
    await setState("good2", "Reserved");
    await stateAfter(undefined);
    games.length = 0;
    expect(await stateAfter(traffic.ask("abort"))).toEqual(["Aborted"]);
    expect(await stateAfter(setState("good2", "Shutdown"))).toEqual(["Aborted", "good"]);
    expect(games).toEqual(["good2", "good"]);
  });

  test("after a pause, until the release is resumed", async () => {
    const { games, patch, stateAfter, endMatch } = await waiting("good2");
    expect(await stateAfter(patch({ spec: { paused: true } }), 4)).toEqual(["Paused"]);
    expect(await stateAfter(endMatch())).toEqual(["Paused", "good"]);
    expect(await stateAfter(patch({ spec: { paused: false } }), 34)).toEqual(["Complete", "good2"]);
    expect(games).toEqual(["good", "good2"]);
  });
});

test("a build that needs five minutes to load is not given up", async () => {
  const { traffic, games, stateAfter, endMatch } = await waiting("good2");
  traffic.hangsNext = true;
  expect(await stateAfter(endMatch(), 300, 10_000)).toEqual(["Progressing"]);
  expect(await stateAfter(traffic.hung.clear())).toEqual(["Complete", "good2"]);
  expect(games).toEqual(["good", "good2"]);
});

test("a fix for a build that hangs starts after that has exited", async () => {
  const { games, stateAfter, release, endMatch } = await waiting("hangs");
  await stateAfter(endMatch());
  expect(await stateAfter(release("good2"), 34)).toEqual(["Complete", "good2"]);
  expect(games).toEqual(["good", "hangs", "good2"]);
});

test("a restart for changed files stops an idle game first, and keeps trying a broken build", async () => {
  const { world, traffic, games, patch, stateAfter } = await opened();
  const now = world.clock.now();
  traffic.behavesAs = (server) => (server.status?.state === "Scheduled" ? "exits" : undefined);
  const digest = digestOf(restarted((await traffic.fleet()).spec.template, now));
  const metadata = { annotations: { [REPLACED_FILES_ANNOTATION]: digest } };
  expect(await stateAfter(patch({ ...restartPatch(now), metadata }), 40)).toEqual(["Blocked"]);
  traffic.behavesAs = () => undefined;
  expect(await stateAfter(undefined, 30)).toEqual(["Complete", "good"]);
  expect(games).toEqual(["good"]);
});

test("without safeguards, a release waits for a match but not for counted players, and has no fallback", async () => {
  const { traffic, games, patch, stateAfter, release, setState, countPlayers } = await opened();
  await patch({ metadata: { annotations: { "stadion.dev/safeguards": "false" } } });
  await countPlayers(2);
  expect(await stateAfter(release("good2"))).toEqual(["Complete", "good2"]);
  await traffic.request();
  games.length = 0;
  expect(await stateAfter(release("exits"))).toEqual(["Complete"]);
  expect(await stateAfter(setState("good2", "Shutdown"), 60)).toEqual(["Blocked"]);
  expect(games).toEqual(["good2", "exits"]);
});

describe("a new server still starts beside the match", () => {
  test.each<[string, Parameters<typeof opened>[0]]>([
    ["if nothing persists", { source: { emptyDir: {} } }],
    ["in a fleet of two", { replicas: 2 }],
    ["with a canary", { spec: { strategy: { canary: { steps: [{ weight: 50 }] } } } }],
  ])("%s", async (_, options) => {
    const { traffic, stateAfter, release } = await opened(options);
    await traffic.request();
    expect(await stateAfter(release("good2"), 6)).toContain("good2");
  });

  test("if an autoscaler may grow the fleet", async () => {
    const { world, traffic, stateAfter, release } = await opened();
    await world.api.client.create(FLEETAUTOSCALERS, {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: "arena", namespace: "default" },
      spec: { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 1, maxReplicas: 4 } } },
    } as never);
    await stateAfter(undefined, 2);
    await traffic.request();
    expect(await stateAfter(release("good2"), 6)).toContain("good2");
  });
});

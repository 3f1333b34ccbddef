/** Games whose second start differs from their first, and callers whose values do not load. */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, assertPlaying, send, untilReady } from "../pod-cluster/games.ts";
import { loadNativeGame, nativeFleet } from "../pod-cluster/native-game.ts";
import { daemonPod, NODE_SDK_VALUES } from "../pod-cluster/node-sdk.ts";

const cluster = await PodCluster.connect();
const allocate = apiAllocator(cluster);
const LOCKS = { env: [{ name: "LOCK_FILE", value: "/dev/shm/lock" }] };

beforeAll(async () => {
  await loadNativeGame(cluster.sandbox);
  await cluster.reset();
  await cluster.install(NODE_SDK_VALUES);
  await daemonPod(cluster.sandbox);
});
afterAll(() => cluster.reset());

describe.concurrent.for(["sidecar", "node"] as const)("with the %s SDK server", (sdkServer) => {
  async function play(fleet: string) {
    const match = await retry(() => allocate(fleet), 120_000);
    await retry(() => assertPlaying(cluster, match));
    return { ...match, run: runOf(await cluster.client.get(GAMESERVERS, "default", match.gameServerName)) };
  }

  test("a fleet whose second run hangs keeps serving", async () => {
    const name = `hangs-${sdkServer}`;
    const spec = { health: { disabled: true } };
    await retry(() => cluster.apply(nativeFleet(name, 1, { sdkServer, maxMatches: 100, spec, game: LOCKS })));
    for (let matches = 0; matches < 3; matches++) {
      const match = await play(name);
      expect(match.run).toBe(1);
      await send(match, "SHUTDOWN");
    }
  });

  test.for([
    ["hangs", LOCKS, [1, 1, 1]],
    ["works", {}, [1, 2, 3]],
  ] as const)("a launched game whose second start %s serves every match", async ([how, game, expected]) => {
    const name = `relaunch-${how}-${sdkServer}`;
    const spec = { launch: { when: "Allocated" } };
    await retry(() => cluster.apply(nativeFleet(name, 1, { sdkServer, maxMatches: 100, spec, game })));
    for (const run of expected) {
      const match = await play(name);
      expect(match.run).toBe(run);
      await send(match, "SHUTDOWN");
    }
  });

  test.for([
    ["by-game", "/saves", [{ name: "MOUNT_FOLDER", value: "/saves" }], [1, 1, 1]],
    // Admission refuses the plain path, but another webhook or the image can put a volume there.
    ["by-pod", "/tmp/../stadion-runner/tmp/saves", [], [1, 1, 1]],
    ["elsewhere", "/saves", [], [1, 2, 3]],
  ] as const)("a volume that is mounted in TMPDIR keeps its files: %s", async ([how, mountPath, env, expected]) => {
    const name = `mount-${how}-${sdkServer}`;
    const saves = cluster.sandbox.path(name);
    mkdirSync(saves);
    writeFileSync(join(saves, "level"), "");
    const pod = { volumes: [{ name: "saves", hostPath: { path: saves, type: "Directory" } }] };
    const securityContext = { capabilities: { add: ["SYS_ADMIN"] } };
    const game = { env: [...env], securityContext, volumeMounts: [{ name: "saves", mountPath }] };
    await retry(() => cluster.apply(nativeFleet(name, 1, { sdkServer, maxMatches: 100, pod, game })));
    for (const run of expected) {
      const match = await play(name);
      expect(match.run).toBe(run);
      await send(match, "SHUTDOWN");
    }
    await play(name);
    expect(readdirSync(saves)).toEqual(["level"]);
  });

  test("a game with its own liveness probe needs no pings in its second match", async () => {
    const name = `probe-${sdkServer}`;
    const livenessProbe = { exec: { command: ["/game", "probe"] }, timeoutSeconds: 10 };
    const game = { livenessProbe, env: [{ name: "NO_PINGS", value: "1" }] };
    const spec = { health: { initialDelaySeconds: 1, periodSeconds: 2, failureThreshold: 2 } };
    await retry(() => cluster.apply(nativeFleet(name, 1, { sdkServer, maxMatches: 100, spec, game })));
    await send(await play(name), "SHUTDOWN");
    const second = await play(name);
    expect(second.run).toBe(2);
    await sleep(25_000);
    await assertPlaying(cluster, second);
  });

  test("a match finds no file of the test run, and a missing map does not fail the build", async () => {
    const name = `launch-${sdkServer}`;
    const spec = { launch: { when: "Allocated", parameters: [{ name: "MAP", default: "harbor" }] } };
    const launch = (MAP: string) => allocate(name, { parameters: { MAP }, loadSeconds: 25 });
    await retry(() => cluster.apply(nativeFleet(name, 2, { sdkServer, spec, game: LOCKS })));
    await untilReady(cluster, name, 2);
    const match = await launch("dunes");
    await retry(() => assertPlaying(cluster, match));
    await send(match, "SHUTDOWN");
    for (let requests = 0; requests < 2; requests++) {
      await untilReady(cluster, name, 2);
      await expect(launch("missing")).rejects.toThrow("may not accept the parameters MAP");
    }
    await untilReady(cluster, name, 2);
    const { status } = await cluster.client.get(FLEETS, "default", name);
    expect(status?.rollout?.matches).toEqual({ completed: 1, failed: 0, failedStops: 0 });
  });
});

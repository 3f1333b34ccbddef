/** A fleet of one with the default strategy, whose world is on a persistent volume. */
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, fleet, type Match, send, serversOf } from "../pod-cluster/games.ts";
import { loadScriptGames, scriptGames } from "../pod-cluster/script-games.ts";

const cluster = await PodCluster.connect();
const saves = mkdtempSync(cluster.sandbox.path("saves-"));

beforeAll(async () => {
  await cluster.reset();
  await Promise.all([
    cluster.install("agones.ping.install=false,agones.allocator.install=false"),
    loadScriptGames(cluster.sandbox, [], []),
  ]);
  const [metadata, storage] = [{ name: "world" }, { storage: "1Mi" }];
  const common = { accessModes: ["ReadWriteOnce"], storageClassName: "" };
  const volume = { ...common, capacity: storage, hostPath: { path: saves } };
  const claim = { ...common, resources: { requests: storage }, volumeName: "world" };
  await cluster.apply(
    { apiVersion: "v1", kind: "PersistentVolume", metadata, spec: volume },
    { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec: claim },
  );
});
afterAll(async () => {
  await cluster.reset();
  await cluster.kubectl("delete", "--ignore-not-found", "pvc/world", "pv/world");
});

/** Each datagram is a turn. It saves three seconds after SIGTERM. The build `hangs` loads the save, and never listens. */
const GAME = `
  const { BUILD } = process.env;
  let turns = fs.existsSync("/saves/world") ? Number(fs.readFileSync("/saves/world", "utf8")) : 0;
  const log = (what) => fs.appendFileSync("/saves/log", [BUILD, what, turns].join(" ") + "\\n");
  log("loads");
  process.on("SIGTERM", () => setTimeout(() => process.exit(void (fs.writeFileSync("/saves/world", String(turns)), log("saves"))), 3000));
  const socket = dgram.createSocket("udp4", (turn, { port, address }) => {
    turns = Math.max(turns, Number(turn));
    socket.send(BUILD + " " + turns, port, address);
  });
  BUILD === "hangs" ? setInterval(() => {}, 1000) : socket.bind(7654);`;

function release(build: string) {
  const game = {
    name: "game",
    image: scriptGames(cluster.sandbox).imageOf({} as never),
    command: [
      "/usr/local/bin/node",
      "/app/wrap.mjs",
      "--ready-on-port=7654",
      "--",
      "/usr/local/bin/node",
      "--eval",
      GAME,
    ],
    env: [{ name: "BUILD", value: build }],
    volumeMounts: [{ name: "saves", mountPath: "/saves" }],
  };
  const volumes = [{ name: "saves", persistentVolumeClaim: { claimName: "world" } }];
  const lifetime = build === "hangs" ? { lifetime: { maxStartingSeconds: 30 } } : {};
  return cluster.apply(fleet("world", 1, { ...lifetime, template: { spec: { containers: [game], volumes } } }));
}

const open = (): Promise<Match> => retry(() => apiAllocator(cluster)("world"));
const untilRollout = (expected: object) =>
  retry(async () =>
    expect((await cluster.client.get(FLEETS, "default", "world")).status?.rollout).toMatchObject(expected),
  );

/** Plays on to `turn` after the release, and then ends the match. */
async function releaseDuring(match: Match, build: string, turn: number): Promise<void> {
  await release(build);
  const status = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} rollout status world --timeout 1m`;
  expect(await startCommand(status).ended).toMatchObject({ code: 0, out: expect.stringContaining("waits") });
  await send(match, `${turn}`);
  expect((await serversOf(cluster, "world")).map(({ metadata }) => metadata.name)).toEqual([match.gameServerName]);
  await cluster.kubectl("delete", "gameserver", match.gameServerName, "--wait=false");
}

test("a world keeps its save through a good release, and through one that hangs after loading", async () => {
  await release("one");
  await releaseDuring(await open(), "two", 5);
  const second = await open();
  expect(await send(second, "0")).toBe("two 5");
  await untilRollout({ phase: "Complete", stableRevision: 2 });

  await releaseDuring(second, "hangs", 10);
  expect(await send(await open(), "0")).toBe("two 10");
  await untilRollout({ phase: "Blocked", stableRevision: 2, updatedReplicas: 0 });
  expect(readFileSync(join(saves, "log"), "utf8")).toMatch(
    /^one loads 0\none saves 5\ntwo loads 5\ntwo saves 10\n(hangs loads 10\nhangs saves 10\n)+two loads 10\n$/,
  );
}, 600_000);

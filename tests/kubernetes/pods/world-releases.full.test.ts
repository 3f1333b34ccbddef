/** A fleet of one with the default strategy, whose world is on a persistent volume. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, fleet, type Match, send, serversOf, untilReady } from "../pod-cluster/games.ts";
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

/**
 * Each datagram is a turn. It saves three seconds after SIGTERM. The build `hangs` loads the save and never listens, and so does
 * one that finds a file of its name. The build `crashes` exits after loading.
 */
const GAME = `
  const { BUILD } = process.env;
  let turns = fs.existsSync("/saves/world") ? Number(fs.readFileSync("/saves/world", "utf8")) : 0;
  const log = (what) => fs.appendFileSync("/saves/log", [BUILD, what, turns].join(" ") + "\\n");
  log("loads");
  if (BUILD === "crashes") log("exits"), process.exit(1);
  process.on("SIGTERM", () => setTimeout(() => process.exit(void (fs.writeFileSync("/saves/world", String(turns)), log("saves"))), 3000));
  const socket = dgram.createSocket("udp4", (turn, { port, address }) => {
    turns = Math.max(turns, Number(turn));
    socket.send(BUILD + " " + turns, port, address);
  });
  BUILD === "hangs" || fs.existsSync("/saves/" + BUILD) ? setInterval(() => {}, 1000) : socket.bind(7654);`;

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
  const health = { disabled: true };
  return cluster.apply(fleet("world", 1, { ...lifetime, health, template: { spec: { containers: [game], volumes } } }));
}

const open = (): Promise<Match> => retry(() => apiAllocator(cluster)("world"));
const untilRollout = (expected: object) =>
  retry(async () =>
    expect((await cluster.client.get(FLEETS, "default", "world")).status?.rollout).toMatchObject(expected),
  );

const logged = (): string[] => readFileSync(join(saves, "log"), "utf8").trimEnd().split("\n");
const end = (name: string | undefined) => cluster.kubectl("delete", "gameserver", name ?? "", "--wait=false");

async function readyServer(): Promise<Match> {
  const [server] = await untilReady(cluster, "world", 1);
  return { ...server?.status, gameServerName: server?.metadata.name } as Match;
}

/** Each releases `build` while the old server is in that state. Its game has then played up to `turn`. */
const RELEASE_WHILE = {
  async loading(old: string, build: string, turn: number): Promise<void> {
    const server = await readyServer();
    await send(server, `${turn}`);
    writeFileSync(join(saves, old), "");
    await end(server.gameServerName);
    await retry(() => expect(logged().at(-1)).toBe(`${old} loads ${turn}`));
    rmSync(join(saves, old));
    await release(build);
  },
  async Ready(_old: string, build: string, turn: number): Promise<void> {
    await send(await readyServer(), `${turn}`);
    await release(build);
  },
  async Allocated(_old: string, build: string, turn: number): Promise<void> {
    const match = await open();
    await release(build);
    const status = `--kubeconfig ${cluster.sandbox.path("kubeconfig")} rollout status world --timeout 1m`;
    expect(await startCommand(status).ended).toMatchObject({ code: 0, out: expect.stringContaining("waits") });
    await send(match, `${turn}`);
    expect((await serversOf(cluster, "world")).map(({ metadata }) => metadata.name)).toEqual([match.gameServerName]);
    await end(match.gameServerName);
  },
};

describe("a world keeps its save", () => {
  let [stable, revision] = ["first", 1];
  beforeAll(async () => {
    await release(stable);
    await untilRollout({ phase: "Complete", stableRevision: revision });
  });

  const states = Object.keys(RELEASE_WHILE) as (keyof typeof RELEASE_WHILE)[];
  const cases = states.flatMap((state) =>
    ["crashes", "hangs", `good-${state}`].map((build) => [build, state] as const),
  );
  test.for(cases)("through the release %s while its server is %s", { timeout: 600_000 }, async ([build, state]) => {
    const turn = ++revision;
    await RELEASE_WHILE[state](stable, build, turn);
    const isGood = build.startsWith("good");
    await untilRollout({
      revision,
      ...(isGood ? { stableRevision: revision } : { phase: "Blocked", updatedReplicas: 0 }),
    });
    if (isGood) stable = build;
    expect(await send(await readyServer(), "0")).toBe(`${stable} ${turn}`);
    // No game has loaded before the last one had ended.
    expect(`${logged().join("\n")}\n`).toMatch(/^((\S+) loads \d+\n\2 (saves|exits) \d+\n)*\S+ loads \d+\n$/);
  });
});

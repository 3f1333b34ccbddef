/** A world that saves slowly, and whose players connect without an allocation. */
import { mkdtempSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { countedPlayers, playerWaitOf } from "#rules/gameserver/player-wait.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { fleet, send, serversOf, untilReady } from "../pod-cluster/games.ts";
import { NODE_NAME } from "../pod-cluster/sandbox.ts";
import { loadScriptGames, scriptGames } from "../pod-cluster/script-games.ts";

const cluster = await PodCluster.connect();
beforeAll(async () => {
  await cluster.reset();
  await Promise.all([cluster.install("agones.ping.install=false"), loadScriptGames(cluster.sandbox, [], [])]);
});
afterAll(() => cluster.reset());

/** Replies with the save that it has loaded, and takes a number for its players. Its save takes ten seconds. */
const GAME = `
  const loaded = fs.existsSync("/saves/world") ? Number(fs.readFileSync("/saves/world", "utf8")) : 0;
  process.on("SIGTERM", () => setTimeout(() => process.exit(fs.writeFileSync("/saves/world", String(loaded + 1))), 10_000));
  fs.writeFileSync("/players", "0");
  const socket = dgram.createSocket("udp4", (data, { port, address }) => {
    if (Number(data) >= 0) fs.writeFileSync("/players", data);
    socket.send(String(loaded), port, address);
  }).bind(7654);`;

function world(name: string, saves: string, build: string, type = "RollingUpdate") {
  const { imageOf } = scriptGames(cluster.sandbox);
  const wrapper = ["/app/wrap.mjs", "--ready-on-port=7654", "--players-command=/bin/cat /players"];
  const game = {
    name: "game",
    image: imageOf({} as never),
    command: ["/usr/local/bin/node", ...wrapper, "--", "/usr/local/bin/node", "--eval", GAME],
    env: [{ name: "BUILD", value: build }],
    volumeMounts: [{ name: "saves", mountPath: "/saves" }],
  };
  const volumes = [{ name: "saves", hostPath: { path: saves } }];
  const { spec, ...rest } = fleet(name, 1, { template: { spec: { containers: [game], volumes } } });
  return { ...rest, spec: { ...(spec as object), strategy: { type } } };
}

const stadion = (command: string) =>
  startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${command}`).ended;

const tell = (server: GameServer | undefined, message: string): Promise<string> =>
  send({ address: server?.status?.address ?? "", ports: server?.status?.ports ?? [] }, message);

test("a default fleet of one loads the last save, also after it was deleted and applied again", async () => {
  const manifest = world("saved", mkdtempSync(cluster.sandbox.path("saves-")), "1");
  const loaded = async () => tell((await untilReady(cluster, "saved", 1))[0], "save?");
  await cluster.apply(manifest);
  expect(await loaded()).toBe("0");

  await cluster.kubectl("delete", "gameservers", "--selector=agones.dev/fleet=saved", "--wait=false");
  await retry(async () => expect((await stadion("status")).out).toContain("to save and exit"), 10_000);
  expect(await loaded()).toBe("1");

  const [old] = await serversOf(cluster, "saved");
  await cluster.kubectl("delete", "fleet", "saved");
  await cluster.apply(manifest);
  await cluster.kubectl("wait", `gameserver/${old?.metadata.name}`, "--for=delete", "--timeout=120s");
  expect(await loaded()).toBe("2");
  await cluster.kubectl("delete", "fleet", "saved");
}, 600_000);

test("a release and a drain wait for counted players, through a restart of the controller", async () => {
  const saves = mkdtempSync(cluster.sandbox.path("saves-"));
  await cluster.apply(world("played", saves, "1", "Recreate"));
  const [server] = await untilReady(cluster, "played", 1);
  const name = server?.metadata.name ?? "";
  const only = async () => {
    const servers = await serversOf(cluster, "played");
    expect(servers.map(({ metadata }) => metadata.name)).toEqual([name]);
    return servers[0] as GameServer;
  };
  await tell(server, "2");
  await retry(async () => expect(countedPlayers(await only())).toBe(2));

  try {
    await stadion(`drain ${NODE_NAME} --refuse-allocations --timeout 1s`);
    await retry(async () => expect(playerWaitOf(await only())).toBeDefined());
    expect(await stadion(`drain ${NODE_NAME} --timeout 1s`)).toMatchObject({
      code: 5,
      out: expect.stringMatching(new RegExp(`${name} +played +2 +(9|10)m`)),
    });
  } finally {
    await stadion(`drain ${NODE_NAME} --undo`);
  }
  await retry(async () => expect(playerWaitOf(await only())).toBeUndefined());

  await cluster.apply(world("played", saves, "2", "Recreate"));
  expect(await stadion("rollout status played --timeout 1m")).toMatchObject({
    code: 0,
    out: expect.stringContaining(`${name} has 2 players`),
  });
  const wait = playerWaitOf(await only());
  for (const { metadata } of await cluster.podsOf("controller"))
    await cluster.kubectl("delete", "pod", metadata.name ?? "", `--namespace=${SYSTEM}`);
  await cluster.untilServing();
  await tell(server, "1");
  await retry(async () => expect(countedPlayers(await only())).toBe(1));
  expect(playerWaitOf(await only())).toEqual(wait);

  await tell(server, "0");
  await cluster.kubectl("wait", `gameserver/${name}`, "--for=delete", "--timeout=120s");
  expect(await tell((await untilReady(cluster, "played", 1))[0], "save?")).toBe("1");
}, 600_000);

/**
 * A new user's likely mistakes, and the guides' recipes for a game that runs from a folder.
 * @module-tag slow
 * @module-tag full
 */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Node } from "#api/core/node.ts";
import { ROOT, STADION, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { run } from "#tests/process-harness/program.ts";

const cluster = useCluster("--no-quick-start");

/** Responds over TCP with its settings file, or else with the asset beside it. */
const GAME = `#!${process.execPath}
const [, , , port, flag, path] = process.argv;
const file = flag === "--config" ? path : __dirname + "/asset";
require("node:http")
  .createServer((_, response) => response.end(require("node:fs").readFileSync(file)))
  .listen(Number(port), "127.0.0.1", () => console.log("up"));
`;

function gameFolder(path: string): string {
  const folder = join(cluster.home, path);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "MyServer"), GAME, { mode: 0o755 });
  return folder;
}

/** The first shell block under a heading. */
function recipe(guide: string, heading: string): string {
  const text = readFileSync(join(ROOT, "docs/guides", guide), "utf8");
  return /```sh\n(.*?)```/s.exec(text.slice(text.indexOf(`# ${heading}`)))![1]!;
}

async function allocate(words: string): Promise<string> {
  const { status } = JSON.parse(await cluster.stadion(`allocate ${words} --wait 20 -o json`));
  return `http://${status.address}:${status.ports[0].port}`;
}
const play = async (url: string): Promise<string> => (await fetch(url)).text();

test.concurrent("with the guide's start script, two matches have their own settings files", async () => {
  const cwd = gameFolder("settings");
  writeFileSync(join(cwd, "start.sh"), recipe("match-settings.md", "Write a settings file"), { mode: 0o755 });
  const command = "run --name maps --replicas 2 --parameter MAP=harbor --protocol TCP --ready-on-port -- ./start.sh";
  expect((await cluster.tryStadion(command, { cwd })).err).toContain("share the folder");
  expect((await cluster.tryStadion(command, { cwd })).err).not.toMatch(/share the folder|Warning/);
  const matches = await Promise.all(["dunes", "keep"].map((map) => allocate(`maps --parameter MAP=${map} --load 20`)));
  expect(await Promise.all(matches.map(play))).toEqual(["map=dunes\n", "map=keep\n"]);
});

test.concurrent("with the guide's copied builds, an undo brings back the old assets", async () => {
  const build = gameFolder("project/build");
  const stadion = `"${process.execPath}" "${STADION}" --data-dir "${cluster.dataDir}"`;
  const script = recipe("running-locally.md", "Make a release that you can roll back").replace(
    "stadion run",
    `${stadion} run --protocol TCP --ready-on-port`,
  );
  for (const number of ["41", "42"]) {
    writeFileSync(join(build, "asset"), number);
    const result = await run("sh", ["-ec", script], {
      cwd: join(build, ".."),
    });
    expect(result).toMatchObject({ code: 0, err: expect.not.stringContaining("Warning") });
  }
  expect(await cluster.tryStadion("rollout undo my-game")).toMatchObject({
    code: 0,
    err: expect.not.stringMatching(/restore|gone/),
  });
  await cluster.stadion("rollout status my-game");
  expect(await play(await allocate("my-game"))).toBe("41");
});

test.concurrent.for([
  ["fixed", "--protocol TCP --ready-on-port FIXED", "FIXED", /nothing listens at .* on TCP port \d+\. --ready-on-port/],
  ["forgotten", "--ready-on-log up", "$(PORT)", /nothing listens at .* --protocol TCP/],
  ["webrtc", "--protocol TCPUDP --ready-on-log up", "$(PORT)", /^(?!.*Warning)/s],
] as const)("run checks the address that it prints: %s", async ([name, flags, port, message]) => {
  const command = `run --name ${name} ${flags} -- ./MyServer --port ${port}`.replaceAll(
    "FIXED",
    String(await freePort()),
  );
  expect(await cluster.tryStadion(command, { cwd: gameFolder(name) })).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^NAME .*\n.*\n$/),
    err: expect.stringMatching(message),
  });
});

test.concurrent.for([
  ["UDP", "add --protocol TCP"],
  ["TCPUDP", "use --ready-on-log"],
] as const)("while run waits for a TCP game's %s port, it names the flag", async ([protocol, advice]) => {
  const cwd = gameFolder(protocol);
  const command = `run --name ${protocol.toLowerCase()} --timeout 1 --protocol ${protocol} --ready-on-port -- ./MyServer --port $(PORT)`;
  await eventually(async () =>
    expect(await cluster.tryStadion(command, { cwd })).toMatchObject({ code: 5, err: expect.stringContaining(advice) }),
  );
});

test.concurrent("a stop target on a wrapped fleet of run is accepted with a warning", async () => {
  await cluster.stadion("run --name wrapped --replicas 0 --ready-on-port -- sh");
  const { apiVersion, kind, spec } = await cluster.fleet("wrapped");
  const template = { spec: { ...spec.template.spec, launch: { stopTarget: "Game" } } };
  const input = JSON.stringify({ apiVersion, kind, metadata: { name: "wrapped" }, spec: { ...spec, template } });
  expect(await cluster.tryStadion("apply -f -", { input })).toMatchObject({
    code: 0,
    err: expect.stringContaining("--stop-target Game"),
  });
});

test.concurrent("a manifest with a fixed port is not called a broken build", { tags: "full" }, async () => {
  const [cwd, port] = [gameFolder("pinned"), await freePort()];
  const init = `init pinned --replicas 2 --protocol TCP --ready-on-port ${port} -- ./MyServer --port ${port}`;
  await cluster.stadion(init, { cwd });
  await cluster.stadion("apply -f fleet.yaml", { cwd });
  for (const command of ["why pinned", "allocate pinned", "status"])
    await eventually(async () => {
      const { out, err } = await cluster.tryStadion(command);
      expect(out + err).toMatch(new RegExp(`Fixed port.*hostPort: ${port}`, "s"));
    });
  await cluster.stadion("delete fleet pinned");
});

test.concurrent("why and status report a wrapped game that has exited below its launcher", {
  tags: "full",
}, async () => {
  const cwd = gameFolder("orphan");
  const launcher = `const game = require("node:child_process").spawn("./MyServer", ["--port", process.env.PORT]);
require("node:fs").writeFileSync("pid", String(game.pid));
setInterval(() => {}, 60_000);`;
  writeFileSync(join(cwd, "launcher.cjs"), launcher);
  await cluster.stadion(`run --name orphan --protocol TCP --ready-on-port -- ${process.execPath} launcher.cjs`, {
    cwd,
  });
  await allocate("orphan");
  process.kill(Number(readFileSync(join(cwd, "pid"), "utf8")), "SIGKILL");
  for (const command of ["why orphan", "status"])
    await eventually(async () => expect(await cluster.stadion(command)).toMatch(/orphan-\S+ The game exited/));
});

test.concurrent("below a cluster's folder, init's commands work, and no other command chooses that cluster", async () => {
  const cwd = gameFolder("top/game");
  // The image's architecture must not matter here.
  const nodes = await cluster.get<{ items: Node[] }>("/api/v1/nodes");
  const metadata = { name: nodes.items[0]?.metadata.name, labels: { "kubernetes.io/arch": "arm64" } };
  await cluster.stadion("apply -f -", { input: JSON.stringify({ apiVersion: "v1", kind: "Node", metadata }) });
  symlinkSync(cluster.dataDir, join(cwd, "../.stadion"));
  const stadion = (words: string) => run(process.execPath, [STADION, ...words.split(" ")], { cwd });
  expect(await stadion("get fleets")).toMatchObject({ code: 3, err: expect.stringContaining("top/.stadion") });
  const { out } = await stadion("init below --replicas 1 --protocol TCP --ready-on-port -- ./MyServer --port $(PORT)");
  const commands = /local cluster:\n(.*?)\n\n/s.exec(out)![1]!;
  // This folder has no installation for npx to find.
  expect(commands).not.toContain("npx");
  expect(await run("sh", ["-ec", commands], { cwd })).toMatchObject({ code: 0, err: "" });
  await cluster.servers("below", 1, ["Allocated"]);
  expect(existsSync(join(cwd, ".stadion"))).toBe(false);
});

/** @module-tag extra */
import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { podSpecOf } from "#api/agones/gameserver/containers.ts";
import type { Node } from "#api/core/node.ts";
import { nodeMatches } from "#api/core/node-affinity.ts";
import { expandVariables } from "#api/core/variables.ts";
import { mappedCommand } from "#api/stadion/image-map.ts";
import { trimNode } from "#kube/caches/cache-transforms.ts";
import { loadImages } from "#operations/images.ts";
import { readManifests } from "#operations/manifests.ts";
import { openCommandLine, startCommand } from "#tests/cli-harness/command-line.ts";
import { planImage } from "./game-image.ts";

const elf = (machine: number): string => `${"\x7fELF".padEnd(18, "\0")}${String.fromCharCode(machine)}\0`;

async function inGameFolder() {
  const cli = await openCommandLine();
  const [before, folder] = [process.cwd(), join(cli.dataDir, "my game")];
  mkdirSync(folder);
  process.chdir(folder);
  onTestFinished(() => process.chdir(before));
  writeFileSync("game", elf(62), { mode: 0o755 });
  return { ...cli, folder };
}

async function writtenCommand(): Promise<readonly string[] | undefined> {
  const [fleet] = await readManifests("fleet.yaml");
  return (fleet as Fleet).spec.template.spec.template.spec?.containers[0]?.command?.map((word) =>
    expandVariables(word, {}),
  );
}

test("arguments keep their text, and paths in the folder become relative", { tags: "main" }, async () => {
  const { run, folder } = await inGameFolder();
  const words = ["$(PORT)", "no", "010", "", "a: b #c", "pa$$", "two\nlines", "/Game/Maps/A", "--", "it's"];
  const paths = [`${folder}/game`, `--log=${folder}/new.log`, `${folder}/maps/`];
  expect(await run(["init", "--image=a:1", "--", ...paths, ...words])).toMatchObject({ code: 0, err: "" });
  expect(await writtenCommand()).toEqual(["./game", "--log=./new.log", "./maps/", ...words]);
});

test.skipIf(process.platform === "win32")(
  "the Dockerfile copies a folder whatever its name is",
  { tags: "main" },
  async () => {
    const { run } = await inGameFolder();
    const name = `Bob's "$x" [a]*?`;
    mkdirSync(name);
    renameSync("game", join(name, "game"));
    expect((await run(["init", "a", `--copy=${name}`, "--", "./game"])).code).toBe(0);
    const [source] = JSON.parse(/^COPY .*?(\[.*)/m.exec(readFileSync("Dockerfile", "utf8"))?.[1] ?? "");
    expect(source).toBe(String.raw`./Bob\'s \"\$x\" [[]a][*][?]`);
  },
);

test("init says what would not run in the image", async () => {
  const { run } = await inGameFolder();
  const notes = async (command: string) => (await run(`init a --image a:1 -f - -- ${command} $(PORT)`)).err;
  for (const [content, note] of [
    ["MZ", "for Windows"],
    ["\xcf\xfa\xed\xfe", "for macOS"],
    [elf(183), "arm64"],
    [elf(3), "32-bit"],
    ["#!/bin/sh\r\n", "CRLF"],
    ["\xef\xbb\xbf#!/bin/sh\n", "byte order mark"],
    ["#!/usr/bin/env -S python3 -u\n", "python:3"],
    ["#!/usr/bin/python3\n", "#!/usr/bin/env python3"],
    ["", "no #! line"],
  ] as const) {
    writeFileSync("game", content, "latin1");
    expect(await notes("./game")).toContain(note);
  }
  writeFileSync("start.sh", "./game\r\n");
  symlinkSync("/bin/true", "link");
  symlinkSync("/bin/true", "python");
  for (const [command, note] of [
    ["./start.sh", "chmod +x"],
    ["sh start.sh", "CRLF"],
    ["./link", "with a copy"],
    ["true", "/bin/true is outside"],
    ["./python game.py", "first in its PATH"],
    ["mono game.exe", "needs mono"],
    ["./game --config=/etc/passwd", "will not have"],
    ["./game 127.0.0.1", "0.0.0.0"],
  ] as const)
    expect(await notes(command)).toContain(note);
});

test("no path of this machine reaches the manifest unnoticed", async () => {
  const { run, folder } = await inGameFolder();
  const { err } = await run(["init", "a", `--env=LIBS=/lib:${folder}/lib`, "--env=MAPS=./maps", "--", "npm", "start"]);
  expect(await writtenCommand()).toEqual(["npm", "start"]);
  expect(readFileSync("Dockerfile", "utf8")).toMatch(/^FROM \S+node:/);
  expect(err.match(/\w+(?= names a path)/g)).toEqual(["LIBS"]);
});

test("what the folder's ignore file excludes stays out, and its exceptions let no data folder in", {
  tags: "main",
}, async () => {
  const { run } = await inGameFolder();
  writeFileSync(".dockerignore", "\ufeffsteam.key\n!.*");
  expect((await run("init a -- ./game")).err).toContain("rules of .dockerignore");
  const rules = readFileSync("a.Dockerfile.dockerignore", "utf8").match(/^[^#\n].*/gm);
  expect(rules?.slice(0, 3)).toEqual(["steam.key", "!.*", "**/.stadion"]);
});

test("another image's files are kept, and every data folder is ignored", { tags: "main" }, async () => {
  await inGameFolder();
  writeFileSync(".dockerignore", "mine");
  mkdirSync("old [1]");
  writeFileSync("old [1]/kubeconfig", "");
  expect((await startCommand("--data-dir var/data init a -- ./game").ended).out).toContain("-f a.Dockerfile");
  expect(readFileSync(".dockerignore", "utf8")).toBe("mine");
  expect(readFileSync("a.Dockerfile.dockerignore", "utf8").split("\n")).toEqual(
    expect.arrayContaining(["**/.stadion", "var/data", "old \\[1\\]", "fleet.yaml"]),
  );
});

test("from the sources, init copies the wrapper's bundle", async () => {
  const { dataDir } = await inGameFolder();
  const wrapper = join(dataDir, "src/bin/wrap.ts");
  const init = () => startCommand("init --ready-on-log up -- ./game", undefined, { wrapper }).ended;
  expect((await init()).err).toContain("npm run build");
  mkdirSync(join(dataDir, "dist"));
  writeFileSync(join(dataDir, "dist/wrap.mjs"), "bundle");
  await init();
  expect(readFileSync("stadion-wrap.mjs", "utf8")).toBe("bundle");
});

test("init names the settings files that the image will lack", async () => {
  const { run } = await inGameFolder();
  writeFileSync(".env.production", "MODE=ranked");
  expect((await run("init -- ./game")).err).toContain(".env.production");
});

test("a refusal leaves no file", async () => {
  const { run, folder } = await inGameFolder();
  for (const file of ["Dockerfile", "taken.Dockerfile.dockerignore", "../outside"]) writeFileSync(file, "");
  const before = readdirSync(".");
  const flags = ["taken", "a --name b", "--parameter PATH=a", "--parameter PORT=1", "--parameter A=1 --env A=2"];
  for (const words of [...flags.map((each) => `${each} -- ./game`), "-- ./missing", "-- ../outside", "--reuse"])
    expect((await run(`init ${words}`)).code, words).toBeGreaterThan(0);
  vi.stubEnv("HOME", folder);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await run("init -- ./game")).code).toBe(2);
  expect(readdirSync(".")).toEqual(before);
});

test("the name comes from the operand, the flag or the program", async () => {
  const { run } = await inGameFolder();
  for (const words of ["game", "-- game", "-- ./game", "--name game -- true", "game -- true", "game true"])
    expect((await run(`init -f - ${words}`)).out, words).toContain("fleetName: game\n");
});

test("apply maps the image to the game's folder, follows a move, and yields to the user's mapping", async () => {
  const { run, client, folder, dataDir } = await inGameFolder();
  const mapped = async () => mappedCommand(await loadImages(client), "a:1")?.cwd;
  const apply = (at: string, ...flags: string[]) => run(["apply", "-f", join(at, "deploy"), ...flags]);
  mkdirSync("deploy");
  await run("init --image a:1 -f deploy/fleet.yaml -- ./game");
  const text = readFileSync("deploy/fleet.yaml", "utf8");
  writeFileSync("deploy/bad", text.replace("protocol: UDP", "protocl: UDP"));
  expect((await run("apply -f deploy/bad")).err).toContain("did you mean protocol");
  process.chdir(dataDir);
  writeFileSync("copy.yaml", text);
  expect((await run("apply -f copy.yaml")).err).toContain("/game does not exist");
  expect(await apply(folder, "--dry-run")).toMatchObject({ code: 0, err: "" });
  expect(await mapped()).toBeUndefined();

  await apply(folder);
  expect(await mapped()).toBe(folder);
  renameSync(folder, "moved");
  await apply("moved");
  expect(await mapped()).toBe(join(dataDir, "moved"));
  await run("images add a -- /bin/true");
  await apply("moved");
  expect(await mapped()).toBe(dataDir);
});

test.each([
  ["", "Game", false],
  [" --ready-on-port", "Game", false],
  [" --ready-on-log=up", "Command", true],
])("--stop-target Game%s gives the fleet the target %s", { tags: "linux" }, async (flags, target, isWrapped) => {
  const { run } = await inGameFolder();
  writeFileSync("fleet.yaml", (await run(`init --image a:1 -f - --stop-target Game${flags} -- ./game`)).out);
  const [fleet] = await readManifests("fleet.yaml");
  expect((fleet as Fleet).spec.template.spec.launch?.stopTarget).toBe(target);
  expect((await writtenCommand())?.includes("--stop-target=Game")).toBe(isWrapped);
});

test("init and apply warn about the sidecar's port, and still succeed", async () => {
  const { run } = await inGameFolder();
  for (const command of ["init --protocol TCP --ready-on-port 8080 -- ./game", "apply -f fleet.yaml"])
    expect(await run(command)).toMatchObject({ code: 0, err: expect.stringMatching(/sidecar .* 8080/) });
  expect((await run("init -f - --ready-on-port 8080 -- ./game")).err).not.toContain("sidecar");
});

test.for([
  [62, "amd64"],
  [183, "arm64"],
] as const)("a program for machine %i fits %s nodes, and any local node", async ([machine, architecture]) => {
  const { run } = await inGameFolder();
  writeFileSync("game", elf(machine), "latin1");
  await run("init -- ./game");
  const spec = podSpecOf(((await readManifests("fleet.yaml"))[0] as Fleet).spec.template.spec);
  const fitting = (containerRuntimeVersion: string) =>
    ["amd64", "arm64"].filter((arch) => {
      const metadata = { labels: { "kubernetes.io/arch": arch } };
      const node: Node = {
        apiVersion: "v1",
        kind: "Node",
        metadata,
        status: { nodeInfo: { containerRuntimeVersion } },
      };
      return nodeMatches({ spec }, trimNode(node));
    });
  expect([fitting("containerd://2"), fitting("process://1")]).toEqual([[architecture], ["amd64", "arm64"]]);
});

test("init names an active Python environment", async () => {
  const { folder } = await inGameFolder();
  const path = join(folder, "env/bin");
  mkdirSync(path, { recursive: true });
  symlinkSync("/bin/true", "env/bin/python3");
  writeFileSync("game", "#!/usr/bin/env python3\n");
  const notes = async (program: string) =>
    (await planImage({ command: [program], folder, path, needsWrapper: false })).notes.join();
  expect(await notes("python3")).not.toContain(path);
  writeFileSync("env/pyvenv.cfg", "");
  for (const program of ["python3", "env/bin/python3", "./game"]) expect(await notes(program)).toContain(path);
});

test("init warns of what loses the save of one world, and still writes its autoscaler", async () => {
  const { run } = await inGameFolder();
  const init = (flags: string) => run(`init a --image a:1 -f - ${flags} -- ./game $(PORT)`);
  expect(await init("--strategy Recreate")).toMatchObject({
    out: expect.stringContaining("kind: FleetAutoscaler"),
    err: expect.stringMatching(/overwrite each other's save.*\n.*no volume/),
  });
  expect((await init("--strategy Recreate --replicas 1")).err).toMatch(/^Warning: the manifest has no volume.*$/);
  expect((await init("--strategy Recreate --replicas 3")).err).toBe("");
});

test("the wrapper of another version stays, and the new fleet gets its own", async () => {
  await inGameFolder();
  writeFileSync("bundle.mjs", "newer");
  writeFileSync("stadion-wrap.mjs", "older");
  expect(
    await startCommand("init a --ready-on-log up -- ./game", undefined, { wrapper: "bundle.mjs" }).ended,
  ).toMatchObject({ code: 0 });
  const [, wrapper = ""] = (await writtenCommand()) ?? [];
  expect([wrapper, "stadion-wrap.mjs"].map((file) => readFileSync(file, "utf8"))).toEqual(["newer", "older"]);
});

test("--public declares a parameter as not private, and refuses another name", async () => {
  const { run } = await inGameFolder();
  const init = (name: string) =>
    run(["init", "-f-", "--parameter=MAP=a", "--parameter=KEY=b", `--public=${name}`, "--", "./game"]);
  expect(await init("MOP")).toMatchObject({ code: 2, err: expect.stringContaining('"MOP"') });
  writeFileSync("fleet.yaml", (await init("MAP")).out);
  expect(((await readManifests("fleet.yaml"))[0] as Fleet).spec.template.spec.launch?.parameters).toEqual([
    { name: "KEY", default: "b" },
    { name: "MAP", default: "a", private: false },
  ]);
});

test("--players-command adds the wrapper and the counter, and takes no parameter as code", async () => {
  const { run } = await inGameFolder();
  const init = (query: string) =>
    run(["init", "-f-", "--parameter=MAP=a", "--ready-on-port", `--players-command=${query}`, "--", "./game"]);
  expect(await init("ask $(MAP)")).toMatchObject({ code: 2, err: expect.stringContaining('Write "$MAP"') });
  const { out, err } = await init('ask "$MAP" $$');
  expect(err).toContain("every program that --players-command runs");
  writeFileSync("fleet.yaml", out);
  expect(await writtenCommand()).toContain('--players-command=ask "$MAP" $$');
  const { counters, launch } = ((await readManifests("fleet.yaml"))[0] as Fleet).spec.template.spec;
  expect([Object.keys(counters ?? {}), launch?.readyOnPort]).toEqual([["players"], undefined]);
});

/**
 * Games that mount their saves in a folder that Stadion deletes. The cluster runs in a mount namespace of its own.
 * @module-tag slow
 * @module-tag full
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster, ownPorts, STADION } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { Program } from "#tests/process-harness/program.ts";

const canMount = spawnSync("unshare", ["--mount", "true"]).status === 0;

const GAME = `#!/bin/sh -e
mkdir -p "$2/a b/world"
touch "$2/a b/other" "$2/file"
mount --bind "$1" "$2/a b/world"
mount --bind "$1/level" "$2/file"
realpath "$2" >>"$1/folders"
echo ready
exec sleep 600
`;

test.runIf(canMount)("a mount point in a copy or in TMPDIR keeps its files, and its server is replaced", async () => {
  const cluster = new Cluster();
  const { home: cwd, dataDir } = cluster;
  onTestFinished(async () => void (await cluster.end()));
  const start = [STADION, "--data-dir", dataDir, "start", "--api-port=0", "--no-quick-start", ...ownPorts()];
  const supervisor = new Program("unshare", ["--mount", process.execPath, ...start]);
  await supervisor.prints(/Ctrl-C stops it/);
  const saves = join(cwd, "saves");
  for (const folder of [saves, join(cwd, "build")]) mkdirSync(folder);
  writeFileSync(join(saves, "level"), "day 1");
  writeFileSync(join(cwd, "build/game"), GAME, { mode: 0o755 });

  for (const [fleet, flag, folder] of [
    ["copied", "--copy=build", "."],
    ["reused", "--reuse", "$(TMPDIR)"],
  ] as const) {
    const run = ["run", `--name=${fleet}`, flag, "--ready-on-log=ready", "--", "build/game", saves, folder];
    await cluster.stadion(run, { cwd });
    const names = new Set<string>();
    for (const match of ["a", "b", "c"]) {
      const allocation = await cluster.stadion(`allocate ${fleet} --match-id ${fleet}-${match} --wait 30 -o json`);
      names.add(JSON.parse(allocation).status.gameServerName);
      await cluster.stadion(`match end ${fleet}-${match}`);
    }
    expect(names.size).toBe(3);
    await cluster.stadion(`delete fleet ${fleet} --yes`);
  }

  const folders = () => readFileSync(join(saves, "folders"), "utf8").trim().split("\n");
  await eventually(async () => expect(await cluster.get("/api/v1/pods")).toMatchObject({ items: [] }));
  supervisor.ctrlC();
  await supervisor.ended;
  expect(readFileSync(join(saves, "level"), "utf8")).toBe("day 1");
  const log = readFileSync(join(dataDir, "logs/node-agent.log"), "utf8").split("\n");
  for (const folder of folders()) {
    expect(readdirSync(folder, { recursive: true }).sort()).toEqual(["a b", "a b/world", "file"]);
    expect(log.filter((line) => line.includes(`${folder}/a b/world`))).toHaveLength(1);
  }

  // The mounts have ended with their namespace.
  await cluster.start("--no-quick-start");
  await eventually(() => expect(folders().filter(existsSync)).toEqual([]));
});

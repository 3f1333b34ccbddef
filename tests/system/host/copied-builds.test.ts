/**
 * `--copy` on a real local cluster.
 * @module-tag slow
 * @module-tag full
 */
import { existsSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const cluster = useCluster("--no-quick-start");
const cwd = cluster.home;
// As in a clone. The game is CommonJS.
writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
const GAME = `const fs = require("fs");
fs.accessSync("version");
fs.writeFileSync("settings", process.env.HOSTNAME);
fs.appendFileSync("runs", "x");
const read = (file) => fs.readFileSync(file, "utf8");
require("http").createServer((_, response) => {
  fs.appendFileSync("saves/world", "x");
  response.end(JSON.stringify({ version: read("version"), settings: read("settings"), runs: read("runs"), folder: process.cwd() }));
}).listen(process.env.PORT, "127.0.0.1");`;

function build(name: string): string[] {
  for (const folder of [name, `${name}-saves`]) mkdirSync(join(cwd, folder));
  symlinkSync(`../${name}-saves`, join(cwd, name, "saves"));
  writeFileSync(join(cwd, name, "game.js"), GAME);
  writeFileSync(join(cwd, name, "version"), "one");
  return ["--name", name, "--copy", name, "--protocol=TCP", "--ready-on-port", "--", "node", `${name}/game.js`];
}

async function play(fleet: string, id: string) {
  const { status } = JSON.parse(await cluster.stadion(`allocate ${fleet} --match-id ${id} --wait 30 -o json`));
  const seen = (await (await fetch(`http://${status.address}:${status.ports[0].port}`)).json()) as { folder: string };
  return { ...seen, name: status.gameServerName };
}

test("each server has its own files, and an undo restores them after a broken rebuild in place", async () => {
  const args = ["--replicas=2", "--strategy=Recreate", ...build("arena")];
  expect(await cluster.tryStadion(["run", ...args], { cwd })).toMatchObject({
    code: 0,
    err: expect.stringMatching(/next server does not get.*arena-saves/s),
  });
  const matches = await Promise.all([play("arena", "a"), play("arena", "b")]);
  for (const match of matches) expect(match).toMatchObject({ version: "one", settings: match.name });
  expect(existsSync(join(cwd, "arena/settings"))).toBe(false);

  renameSync(join(cwd, "arena/version"), join(cwd, "arena/misnamed"));
  expect((await cluster.tryStadion(["run", "--timeout=0", ...args], { cwd })).err).toContain(
    "its servers are replaced",
  );
  await cluster.stadion("match end a");
  await eventually(() => expect(existsSync(matches[0].folder)).toBe(false));
  expect(await cluster.tryStadion("rollout undo arena")).toMatchObject({ code: 0, err: "" });
  expect(await play("arena", "c")).toMatchObject({ version: "one", runs: "x" });
  expect(readFileSync(join(cwd, "arena-saves/world"), "utf8")).toBe("xxx");
});

test("a manifest's server waits for a missing snapshot, and keeps its copy when it is reused", {
  tags: "slow",
}, async () => {
  await cluster.stadion(["init", "--replicas=0", "--reuse", ...build("lobby")], { cwd });
  await cluster.stadion("apply -f fleet.yaml", { cwd });
  writeFileSync(join(cwd, "lobby/version"), "two");
  const snapshots = join(cluster.dataDir, "build-snapshots");
  renameSync(snapshots, `${snapshots}.away`);
  await cluster.stadion("scale fleet lobby --replicas 1");
  await eventually(async () =>
    expect(await cluster.stadion("why lobby")).toContain("snapshot of its build is missing"),
  );
  renameSync(`${snapshots}.away`, snapshots);
  const first = await play("lobby", "d");
  await cluster.stadion("match end d");
  expect(await play("lobby", "e")).toEqual({ ...first, version: "one", runs: "xx" });
});

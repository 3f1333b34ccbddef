/**
 * Releases of a default fleet of one whose game saves a world, on a real local cluster.
 * @module-tag slow
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster } from "#tests/process-harness/cluster.ts";

const cluster = useCluster("--no-quick-start");

/** Each request is a turn. It saves half a second after SIGTERM. */
const GAME = `const fs = require("fs"), build = require("./rules.cjs"), saves = process.argv[2];
let turns = Number(fs.readFileSync(saves + "/world", "utf8"));
const log = (what) => fs.appendFileSync(saves + "/log", [build, what, turns].join(" ") + "\\n");
log("loads");
if (build === "broken") process.exit(1);
process.on("SIGTERM", () => setTimeout(() => (fs.writeFileSync(saves + "/world", String(turns)), log("saves"), process.exit(0)), 500));
require("http").createServer((_, response) => response.end(build + " " + ++turns)).listen(process.env.PORT, "127.0.0.1");`;

function world(name: string, ...flags: string[]) {
  const [cwd, saves] = [join(cluster.home, name), join(cluster.home, `${name}-saves`)];
  for (const folder of [cwd, saves]) mkdirSync(folder);
  writeFileSync(join(cwd, "game.cjs"), GAME);
  writeFileSync(join(saves, "world"), "0");
  const game = ["--name", name, "--protocol=TCP", "--ready-on-port", ...flags, "--", "node", "game.cjs", saves];
  const write = (build: string) => writeFileSync(join(cwd, "rules.cjs"), `module.exports = "${build}";`);
  return {
    game,
    cwd,
    write,
    release(build: string) {
      write(build);
      return cluster.tryStadion(["run", ...game], { cwd });
    },
    async play() {
      const { status } = JSON.parse(await cluster.stadion(`allocate ${name} --world ${name} --wait 50 -o json`));
      return (await fetch(`http://${status.address}:${status.ports[0].port}`)).text();
    },
    end: () => cluster.stadion(`delete gameserver -l agones.dev/fleet=${name} --yes`),
    log: () => readFileSync(join(saves, "log"), "utf8").trim().split("\n"),
  };
}

const WAITS = { code: 0, err: expect.stringContaining("waits until") };

test("a copied world keeps its save through a broken release and a good one", { timeout: 120_000 }, async () => {
  const { release, play, end, log } = world("copied", "--copy=.");
  await release("one");
  await play();
  expect(await release("broken")).toMatchObject(WAITS);
  expect(await cluster.stadion("rollout status copied")).toContain("waits until");
  expect(await play()).toBe("one 2");
  await end();
  expect(await play()).toBe("one 3");
  expect(await cluster.tryStadion("rollout status copied --watch=false")).toMatchObject({
    code: 7,
    err: expect.stringContaining("rollout restart copied"),
  });
  expect(await release("two")).toMatchObject(WAITS);
  await end();
  expect(await play()).toBe("two 4");
  expect(log().join()).toMatch(/^one loads 0,one saves 2,(broken loads 2,)+one loads 2,one saves 3,two loads 3$/);
});

test("apply says that its release waits", async () => {
  const { game, cwd, write, play } = world("applied");
  write("one");
  await cluster.stadion(["init", "--replicas=1", ...game], { cwd });
  await cluster.stadion("apply -f fleet.yaml", { cwd });
  await play();
  const manifest = join(cwd, "fleet.yaml");
  writeFileSync(manifest, readFileSync(manifest, "utf8").replace("applied:1", "applied:2"));
  expect(await cluster.tryStadion("apply -f fleet.yaml", { cwd })).toMatchObject(WAITS);
  expect(await play()).toBe("one 2");
});

test("run releases a changed module of a world in place, one game at a time", { timeout: 120_000 }, async () => {
  const { release, play, end, log } = world("plain");
  await release("one");
  expect(await release("two")).toMatchObject({ code: 0, err: expect.stringContaining("rules.cjs has changed") });
  expect(await play()).toBe("two 1");
  expect(await release("three")).toMatchObject(WAITS);
  expect(await play()).toBe("two 2");
  await end();
  expect(await play()).toBe("three 3");
  expect(log()).toEqual(["one loads 0", "one saves 0", "two loads 0", "two saves 2", "three loads 2"]);
});

test("an undo after a restart brings back the previous copied build", { timeout: 120_000 }, async () => {
  const { release, play } = world("undone", "--copy=.", "--strategy=Recreate");
  for (const build of ["good", "bad"]) await release(build);
  for (const command of ["restart", "status", "undo", "status"]) await cluster.stadion(`rollout ${command} undone`);
  expect(await play()).toBe("good 1");
});

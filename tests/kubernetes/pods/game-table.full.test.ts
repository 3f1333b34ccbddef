/** The table of games, and Debian's games below a script, on real Pods. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FREECIV, MINETEST, playDebianGames, uploadBelowLaunchers } from "#tests/game-table/debian-games.ts";
import { allocate, applyFleet, inCluster, stadionOn } from "#tests/game-table/in-cluster.ts";
import { playLostExitCodes } from "#tests/game-table/lost-exit-code.ts";
import { runTable, writeFiles } from "#tests/game-table/run-table.ts";
import { playScriptStops } from "#tests/game-table/script-stops.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { loadScriptGames, scriptGames } from "../pod-cluster/script-games.ts";

const cluster = await PodCluster.connect();
const options = scriptGames(cluster.sandbox);

beforeAll(async () => {
  await cluster.reset();
  await cluster.install();
  const data = ["minetest/{builtin,games/devtest}", "freeciv"].map((folder) => `/usr/share/games/${folder}/**`);
  await loadScriptGames(cluster.sandbox, [MINETEST, FREECIV], [...data, "/usr/lib/*/gconv/{gconv-modules,UTF-32.so}"]);
});
afterAll(() => cluster.reset());

describe("Debian's games", () => {
  playDebianGames(options);
  uploadBelowLaunchers(options);
});
describe("a stop below a script", () => playScriptStops(options, ["/usr/local/bin/node", "/app/wrap.mjs"]));
describe("a lost exit code", () => playLostExitCodes(options, ["/usr/local/bin/node", "/app/wrap.mjs"]));
describe("a Pod", () => runTable("Pod", inCluster(options)));

test.concurrent.for([
  ["trap exit TERM\n./game", /Warning: .*trap and its game.*stop target Game/],
  ["./game --hang", /Warning: .*test run.*SIGKILL.*check the stop target/],
] as const)("why suggests a stopTarget after a test run of %j", async ([script, warning]) => {
  await using cleanup = new AsyncDisposableStack();
  const folder = writeFiles({ script }, cleanup);
  const spec = { reuse: undefined, launch: { when: "Allocated", readyOnPort: "game" } };
  const game = { name: "", script, folder, command: [`${folder}/start`], graceSeconds: 5, spec };
  const fleet = await applyFleet(options, game, cleanup);
  await allocate(options, fleet, "a");
  await eventually(async () => expect(await stadionOn(options, `why ${fleet}`)).toMatch(warning));
});

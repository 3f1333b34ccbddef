/** The table of games, and Debian's games below a script, on real Pods. */
import { afterAll, beforeAll, describe } from "vitest";
import { FREECIV, MINETEST, playDebianGames } from "#tests/game-table/debian-games.ts";
import { inCluster } from "#tests/game-table/in-cluster.ts";
import { runTable } from "#tests/game-table/run-table.ts";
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

describe("Debian's games", () => playDebianGames(options));
describe("a Pod", () => runTable("Pod", inCluster(options)));

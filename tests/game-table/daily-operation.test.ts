/**
 * @module-tag slow
 * @module-tag full
 */
import { join } from "node:path";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { operateGames } from "./daily-operation.ts";

const cluster = useCluster("--no-quick-start");

operateGames({
  flags: `--data-dir ${cluster.dataDir}`,
  operatorFlags: `--data-dir ${cluster.dataDir}`,
  imageOf: () => IMAGE,
  env: { GAME_HOST: "127.0.0.1" },
  wrapper: [process.execPath, join(ROOT, "dist", "wrap.mjs")],
  kubectl: (...words) => cluster.kubectl(words),
});

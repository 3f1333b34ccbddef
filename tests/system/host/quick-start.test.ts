/** @module-tag slow */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster, ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { Program } from "#tests/process-harness/program.ts";

test("a start creates the fleet that an interrupted first start left pending", { tags: "slow" }, async () => {
  const cluster = new Cluster();
  onTestFinished(async () => expect(await cluster.end()).toEqual([]));
  mkdirSync(join(cluster.dataDir, "store"), { recursive: true });
  for (const marker of ["store/served", "quick-start"]) writeFileSync(join(cluster.dataDir, marker), "");
  await cluster.start();
  expect(await cluster.gameServers("simple-game-server")).toHaveLength(3);
  expect(existsSync(join(cluster.dataDir, "quick-start"))).toBe(false);
});

test("control-plane --quick-start creates the fleet of a manifest", async () => {
  const cluster = new Cluster();
  await using _ = new Program(process.execPath, [
    join(ROOT, "dist/control-plane.mjs"),
    `--data-dir=${cluster.dataDir}`,
    "--api-port=0",
    `--quick-start=${join(ROOT, "examples/simple-game-server/fleet.yaml")}`,
  ]);
  expect((await eventually(() => cluster.fleet("simple-game-server"))).spec.replicas).toBe(3);
});

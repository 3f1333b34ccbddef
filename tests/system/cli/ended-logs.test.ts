/**
 * The logs of ended servers, with real processes.
 * @module-tag slow
 * @module-tag full
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { askSocket } from "#tests/process-harness/api.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { writeProgram } from "#tests/process-harness/games.ts";

const cluster = useCluster("--no-quick-start");

test("the log of a crashed match outlives its server and a restart of every process", async () => {
  await cluster.stadion(["run", "--name", "arena", "--", writeProgram(join(cluster.home, "game.mjs"))]);
  const name = (await cluster.stadion("allocate arena -o name")).trim().replace("gameservers/", "");
  const log = await cluster.stadion(`logs ${name}`);
  expect(log).toMatch(/^my game listens on \d+\n$/);
  process.kill(await cluster.pid(name), "SIGKILL");
  const path = `/api/v1/namespaces/default/pods/${name}/log`;
  await eventually(async () => expect((await cluster.ask({ path })).code).toBe(404));

  await cluster.stop();
  await cluster.start();

  expect(await cluster.stadion(`logs ${name}`)).toContain(log);
  expect(await cluster.stadion("logs fleet/arena")).toContain(`[${name}] ${log}`);
  expect((await askSocket(join(cluster.dataDir, "agent.sock"), { path: "/ended" })).body).toContainEqual(
    expect.objectContaining({ name, fleet: "arena", kind: "failedMatch" }),
  );
});

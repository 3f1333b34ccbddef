/** @module-tag extra */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { testApply } from "#tests/cli-harness/apply-cases.ts";
import { fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";

testApply(async () => {
  const { run } = await openCommandLine();
  await run("images add game -- /bin/sh");
  return run;
});

test("warns about a fleet's image unless it is mapped or built in", { tags: "main" }, async () => {
  const { run, dataDir } = await openCommandLine();
  const file = join(dataDir, "fleet.json");
  const apply = (image: string) => {
    writeFileSync(file, JSON.stringify(fleetManifest("arena", 1)).replace("game:1", image));
    return run(`apply -f ${file}`);
  };
  expect(await apply("game:1")).toEqual({
    code: 0,
    out: "fleets/arena created",
    err: expect.stringMatching(/^Warning: .* npx stadion --data-dir \S+ images add game:1 -- COMMAND…$/),
  });
  expect((await apply("gcr.io/agones-images/simple-game-server:0.1")).err).toBe("");
  await run("images add game -- /bin/sh");
  expect((await apply("game:1")).err).toBe("");
});

test("the limit of a canary's steps is reported before the errors in them", async () => {
  const { run, dataDir } = await openCommandLine();
  const { spec, ...fleet } = fleetManifest("arena", 1);
  const strategy = { canary: { steps: Array.from({ length: 5000 }, () => ({ weight: 0 })) } };
  const file = join(dataDir, "fleet.json");
  writeFileSync(file, JSON.stringify({ ...fleet, spec: { ...spec, strategy } }));
  const [first] = (await run(["apply", "-f", file])).err.split("\n");
  expect(first).toContain("spec.strategy.canary.steps: Too many: 5000: must have at most 20 items");
});

test("removes a GameServer's launch only if the last manifest had it", { tags: "main" }, async () => {
  const { run, client, dataDir } = await openCommandLine();
  const launched = (name: string) => ({ ...gameServer(name), spec: { ...gameServer(name).spec, launch: {} } });
  const apply = async (manifest: object) => {
    writeFileSync(join(dataDir, "server.json"), JSON.stringify(manifest));
    return JSON.parse((await run(`apply -f ${dataDir}/server.json -o json`)).out).spec;
  };
  expect(await apply(launched("applied"))).toHaveProperty("launch");
  expect(await apply(gameServer("applied"))).not.toHaveProperty("launch");
  await client.create(GAMESERVERS, launched("created"));
  expect(await apply(gameServer("created"))).toHaveProperty("launch");
});

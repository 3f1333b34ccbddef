/**
 * What the commands tell someone who hosts one world.
 * @module-tag extra
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FLEET_LABEL, GAMESERVERSET_LABEL, WORLD_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { Reader } from "#kube/client.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";
import { followRollout } from "./rollout/status.ts";

/** Releases the tags 1 and 2. */
async function setUp({ type = "Recreate", portPolicy = "Static" } = {}) {
  const cli = await openCommandLine();
  const { run, client, dataDir } = cli;
  const fleet = () => client.get(FLEETS, "default", "arena");
  mkdirSync(join(dataDir, "build"));
  const apply = (tag: number, build = `build ${tag}`) => {
    writeFileSync(join(dataDir, "build/game"), build, { mode: 0o755 });
    const ports = [{ portPolicy, containerPort: 8211, ...(portPolicy === "Static" && { hostPort: 8211 }) }];
    const containers = [{ name: "game", image: `arena:${tag}`, command: ["./game"] }];
    const annotations = { "stadion.dev/local-folder": "build", "stadion.dev/local-copy": "true" };
    const spec = { replicas: 1, strategy: { type }, template: { spec: { ports, template: { spec: { containers } } } } };
    const manifest = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name: "arena", annotations }, spec };
    writeFileSync(join(dataDir, "fleet.json"), JSON.stringify(manifest));
    return run(["apply", "-f", join(dataDir, "fleet.json")]);
  };
  for (const tag of [1, 2]) {
    await apply(tag);
    await recordRevision(client, await fleet(), tag);
  }
  const earlierRevisions = [{ revision: 1, outcome: "Stable" }] as const;
  const report = (status: RolloutStatus) =>
    reportRollout(client, { revision: 2, gameServerSet: "second", earlierRevisions, ...status });
  return { ...cli, fleet, apply, report };
}

test.for([
  ["Recreate", 1],
  ["RollingUpdate", 0],
] as const)("with %s, status prints each cause once, and suggests %i undo", { tags: "main" }, async ([type, hints]) => {
  const { report } = await setUp({ type });
  const states: Fleet[] = [];
  for (const message of ["12:00:01 no map in /pods/4f-ab", "12:00:09 no map in /pods/cd-7e", "12:00:30 no licence"])
    states.push(await report({ phase: "Blocked", reason: "NewServersNotReady", message }));
  states.push(await report({ phase: "Complete" }));
  const [out, err, clock] = [[] as string[], [] as string[], new FakeClock()];
  const terminal = { out: (line: string) => void out.push(line), err: (line: string) => void err.push(line) };
  const client = { get: async () => states.shift(), list: async () => ({ items: [] }) } as unknown as Reader;
  const context = { client, clock, terminal, signal: new AbortController().signal };
  await Promise.all([followRollout(context, states.shift() as Fleet, { output: "table" }), clock.advance(10_000)]);
  expect(out).toEqual(["12:00:01", "no licence", "Complete"].map((text) => expect.stringContaining(text)));
  expect(err.filter((line) => line.endsWith("rollout undo arena"))).toHaveLength(hints);
});

test.for([
  ["Recreate", "second", {}, true],
  ["Recreate", "first", {}, false],
  ["RollingUpdate", "second", { [WORLD_LABEL]: "main" }, true],
  ["RollingUpdate", "second", {}, false],
] as const)("with %s, undo names a server of the %s set with %j: %s", async ([type, set, world, isNamed]) => {
  const { run, client, report } = await setUp({ type });
  await report({ phase: "Complete" });
  const server = gameServer("host");
  const labels = { [FLEET_LABEL]: "arena", [GAMESERVERSET_LABEL]: set, ...world };
  const created = await client.create(GAMESERVERS, { ...server, metadata: { ...server.metadata, labels } });
  await client.update(GAMESERVERS, { ...created, status: { ...created.status, state: "Allocated" } });
  const { code, err } = await run("rollout undo arena");
  expect([code, err.includes("delete gameserver host")]).toEqual([0, isNamed]);
});

test.for([
  ["Recreate", "Static", 1, 3, true],
  ["Recreate", "Static", 1, 2, false],
  ["Recreate", "Static", 0, 3, false],
  ["Recreate", "Dynamic", 1, 3, false],
  ["RollingUpdate", "Static", 1, 3, false],
] as const)(
  "with %s, a %s port and %i Ready server, applying tag %i warns that it stops: %s",
  async ([type, portPolicy, readyReplicas, tag, warns]) => {
    const { apply, client, fleet } = await setUp({ type, portPolicy });
    await client.updateStatus(FLEETS, { ...(await fleet()), status: { readyReplicas } });
    const { code, err } = await apply(tag);
    expect([code, err.includes("stops it at once")]).toEqual([0, warns]);
  },
);

test("apply says that a tag still stands for the snapshot that failed", async () => {
  const { run, apply, report } = await setUp();
  await run("rollout undo arena");
  const earlierRevisions = [
    { revision: 1, outcome: "Stable" },
    { revision: 2, outcome: "Blocked" },
  ] as const;
  await report({ phase: "Complete", revision: 3, earlierRevisions });
  expect((await apply(1, "fixed")).err).not.toContain("blocked");
  expect(await apply(2, "fixed")).toMatchObject({ code: 0, err: expect.stringContaining("revision 2 was blocked") });
  expect(await apply(3, "fixed")).toMatchObject({ code: 0, err: "" });
});

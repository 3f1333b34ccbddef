import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { DeletionWait } from "./deletion-wait.ts";

async function withWorld() {
  const cli = await openCommandLine();
  const file = join(cli.dataDir, "world.json");
  const { status: _, ...world } = gameServer("world", {});
  writeFileSync(file, JSON.stringify(world));
  await cli.run(`apply -f ${file}`);
  const change = (patch: object) =>
    cli.client.patch(GAMESERVERS, "default", "world", { type: "merge", patch: { ...patch } });
  return { ...cli, change, command: `apply -f ${file}` };
}

test.each(["deleted", "shut down"])("apply creates a server that was %s once it is gone", async (how) => {
  const { client, start, change, command } = await withWorld();
  if (how === "deleted") await client.delete(GAMESERVERS, "default", "world");
  else await change({ status: { state: "Shutdown" } });
  const applying = start(command);
  await vi.waitUntil(() => applying.err.join().includes("35 seconds"), { timeout: 5000 });
  if (how !== "deleted") await client.delete(GAMESERVERS, "default", "world");
  await change({ metadata: { finalizers: null } });
  expect(await applying.ended).toMatchObject({ code: 0, out: "gameservers/world created" });
  expect((await client.get(GAMESERVERS, "default", "world")).metadata.deletionTimestamp).toBeUndefined();
});

test.each(["Unhealthy", "Error"])("apply says that a standalone server is %s", async (state) => {
  const { run, change, command } = await withWorld();
  expect((await run(command)).err).toBe("");
  await change({ status: { state } });
  expect(await run(command)).toMatchObject({ code: 0, err: expect.stringContaining(`is ${state}`) });
});

test("the objects of a command share the time limit, and then fail with the reason", async () => {
  const clock = new FakeClock();
  vi.spyOn(clock, "sleep").mockImplementation(async (ms) => void (await clock.advance(ms)));
  const [wait, start] = [new DeletionWait({ clock }), clock.monotonic()];
  const metadata = { name: "rules", deletionTimestamp: "2027-01-01T00:00:00Z", finalizers: ["example.com/keep"] };
  for (const _ of ["first", "second"])
    await expect(wait.read(async () => ({ apiVersion: "v1", kind: "ConfigMap", metadata }))).rejects.toThrow(
      /"rules" is still being deleted.*example.com\/keep/,
    );
  expect(clock.monotonic() - start).toBe(35_000);
});

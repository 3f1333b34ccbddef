/**
 * What one `apply` remembers between its manifests, and what it must not.
 * @module-tag extra
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { connect } from "#local/connection.ts";
import { applyManifest } from "#operations/apply.ts";
import { fleetMapping, loadImages } from "#operations/images.ts";
import { PlannedApply } from "#operations/planned-apply.ts";
import { snapshotFolder } from "#operations/snapshots/store.ts";
import { folderWith, limitRoom } from "#operations/snapshots/testing/folders.ts";
import { systemClock } from "#runtime/clock.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";

async function setUp(copy: boolean) {
  const { dataDir, run } = await openCommandLine();
  const connection = connect(dataDir, systemClock);
  onTestFinished(() => connection.close());
  const { client, transport } = connection;
  const home = folderWith({});
  const build = (folder: string, text = folder) => {
    mkdirSync(join(home, folder), { recursive: true });
    writeFileSync(join(home, folder, "game"), text, { mode: 0o755 });
  };
  for (const folder of ["one", "two"]) build(folder);
  const fleet = (name: string, folder?: string, tag = 1): KubeObject => {
    const annotations = folder && {
      "stadion.dev/local-folder": join(home, folder),
      "stadion.dev/local-copy": `${copy}`,
    };
    const containers = [{ name: "game", image: `arena:${tag}`, command: ["./game"] }];
    const spec = { template: { spec: { template: { spec: { containers } } } } };
    return {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name, ...(annotations && { annotations }) },
      spec,
    } as KubeObject;
  };
  const warnings: string[] = [];
  /** Starts a command. Each call of the result applies its next manifest. */
  const command = (batch: KubeObject[], dryRun = false) => {
    const options = { namespace: "default", warned: (text: string) => warnings.push(text), dryRun };
    const plan = new PlannedApply(connection, batch, options);
    const left = [...plan.manifests];
    return async (): Promise<void> => {
      const manifest = left.shift() as KubeObject;
      await plan.next(() => applyManifest(transport, manifest, "default", undefined, options));
    };
  };
  const runs = async (name: string): Promise<string> => {
    const { snapshot, cwd = "" } =
      fleetMapping(await loadImages(client), await client.get(FLEETS, "default", name)) ?? {};
    return readFileSync(join(snapshot ? snapshotFolder(dataDir, snapshot) : cwd, "game"), "utf8");
  };
  return { client, transport, run, home, build, fleet, command, runs, warnings };
}

test("a manifest sees the fleets that earlier ones have created or changed", { tags: "main" }, async () => {
  const { fleet, command, runs, warnings } = await setUp(false);
  await command([fleet("changed", undefined, 2)])();
  const batch = [fleet("a", "one"), fleet("new"), fleet("changed"), fleet("b", "two")];
  const apply = command(batch);
  for (const _ of batch) await apply();
  expect(warnings).toEqual([expect.stringMatching(/fleet default\/\w+, default\/\w+ start in .*two too/)]);
  expect([await runs("a"), await runs("b"), await runs("new")]).toEqual(["one", "two", "two"]);
});

test("a fleet that was deleted during the command leaves its tag free", { tags: "main" }, async () => {
  const { client, build, fleet, command, runs } = await setUp(true);
  await command([fleet("a", "one")])();
  const apply = command([fleet("b", "two", 2), fleet("a", "one")]);
  await apply();
  await client.delete(FLEETS, "default", "a");
  build("one", "rebuilt");
  await apply();
  expect(await runs("a")).toBe("rebuilt");
});

test("a fleet that another program applies during the command keeps its build", async () => {
  const { client, transport, fleet, command, runs } = await setUp(true);
  await command([fleet("gone", "one")])();
  await client.delete(FLEETS, "default", "gone");
  const apply = command([fleet("a", "one", 2), fleet("b", "two")]);
  await apply();
  await applyManifest(transport, fleet("theirs"), "default");
  await apply();
  expect([await runs("theirs"), await runs("b")]).toEqual(["one", "two"]);
});

test("a command sees the folder that another command has mapped meanwhile", async () => {
  const { fleet, command, warnings } = await setUp(true);
  const apply = command([fleet("a", "one", 2), fleet("b", "one")]);
  await apply();
  await command([fleet("theirs", "two")])();
  await expect(apply()).rejects.toThrow(/stands for the build in .*two/);
  expect(warnings).toEqual([]);
});

test("a command's fleets get the files that it hashed, and the next command gets the new ones", async () => {
  const { build, fleet, command, runs } = await setUp(true);
  const apply = command([fleet("a", "one"), fleet("b", "one", 2)]);
  await apply();
  build("one", "rebuilt");
  await apply();
  await command([fleet("c", "one", 3)])();
  expect([await runs("a"), await runs("b"), await runs("c")]).toEqual(["one", "one", "rebuilt"]);
});

test("a build that has changed since the command hashed it is not stored", async () => {
  const { build, fleet, command } = await setUp(true);
  const refused = fleet("a", "one");
  const apply = command([refused, fleet("b", "one")]);
  Object.assign((refused as Fleet).spec.template.spec.template.spec?.containers[0] ?? {}, { args: ["../saves"] });
  await expect(apply()).rejects.toThrow("leads out");
  build("one", "rebuilt");
  await expect(apply()).rejects.toThrow("game changed meanwhile");
});

test.for([false, true])("the requests for a manifest do not grow with the command (dry run: %s)", async (dryRun) => {
  const { client, transport, fleet, command } = await setUp(true);
  await command([fleet("first", "one")])();
  const batch = [..."abcdefgh"].map((name) => fleet(name, "one", 2));
  const [apply, list, exchange] = [command(batch, dryRun), vi.spyOn(client, "list"), vi.spyOn(transport, "exchange")];
  for (const _ of batch) await apply();
  expect(list.mock.calls.filter(([type]) => type === FLEETS)).toHaveLength(1);
  expect(exchange.mock.calls.length).toBeLessThan(14 * batch.length);
});

test("a fleet is not promoted to a build that the command has failed to store", async () => {
  const { fleet, command, runs } = await setUp(true);
  await command([fleet("live", "one")])();
  const apply = command([fleet("staging", "two", 2), fleet("live", undefined, 2)]);
  limitRoom(() => 0);
  await expect(apply()).rejects.toThrow("the disk is too full");
  await expect(apply()).rejects.toThrow("no fleet has image arena:2 yet");
  expect(await runs("live")).toBe("one");
});

test("a dry run checks the folder of a fleet whose namespace the command creates", async () => {
  const { run, home, fleet } = await setUp(true);
  const broken = fleet("a", "missing");
  const items = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "new" } },
    { ...broken, metadata: { ...broken.metadata, namespace: "new" } },
  ];
  writeFileSync(join(home, "all.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  for (const flags of [["--dry-run"], []])
    expect(await run(["apply", "-f", join(home, "all.json"), ...flags])).toMatchObject({
      code: 1,
      err: expect.stringContaining("cannot copy the build"),
    });
});

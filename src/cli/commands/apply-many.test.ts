/** What one `apply` remembers between its manifests, and what it must not. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { connect } from "#local/connection.ts";
import { applyManifest } from "#operations/apply.ts";
import { fleetMapping, loadImages } from "#operations/images.ts";
import { folderMapper } from "#operations/local-folder.ts";
import { snapshotFolder } from "#operations/snapshots/store.ts";
import { folderWith } from "#operations/snapshots/testing/folders.ts";
import { systemClock } from "#runtime/clock.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";

async function setUp(copy: boolean) {
  const { dataDir } = await openCommandLine();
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
  /** Starts a command, whose manifests the test applies one by one. */
  const command = (options: { batch?: KubeObject[]; dryRun?: boolean } = {}) => {
    const mapFolder = folderMapper(connection, {
      namespace: "default",
      warned: (text) => warnings.push(text),
      ...options,
    });
    return async (manifest: KubeObject): Promise<void> => {
      await mapFolder(manifest);
      await applyManifest(transport, manifest, "default", undefined, options);
    };
  };
  const runs = async (name: string): Promise<string> => {
    const { snapshot, cwd = "" } =
      fleetMapping(await loadImages(client), await client.get(FLEETS, "default", name)) ?? {};
    return readFileSync(join(snapshot ? snapshotFolder(dataDir, snapshot) : cwd, "game"), "utf8");
  };
  return { client, transport, build, fleet, command, runs, warnings };
}

test("a manifest sees the fleets that earlier ones have created or changed", async () => {
  const { fleet, command, runs, warnings } = await setUp(false);
  await command()(fleet("changed", undefined, 2));
  const apply = command();
  for (const manifest of [fleet("a", "one"), fleet("new"), fleet("changed"), fleet("b", "two")]) await apply(manifest);
  expect(warnings).toEqual([expect.stringMatching(/fleet default\/\w+, default\/\w+ start in .*two too/)]);
  expect([await runs("a"), await runs("b"), await runs("new")]).toEqual(["one", "two", "two"]);
});

test("a fleet that was deleted during the command leaves its tag free", async () => {
  const { client, build, fleet, command, runs } = await setUp(true);
  await command()(fleet("a", "one"));
  const apply = command();
  await apply(fleet("b", "two", 2));
  await client.delete(FLEETS, "default", "a");
  build("one", "rebuilt");
  await apply(fleet("a", "one"));
  expect(await runs("a")).toBe("rebuilt");
});

test("a fleet that another program applies during the command keeps its build", async () => {
  const { client, transport, fleet, command, runs } = await setUp(true);
  await command()(fleet("gone", "one"));
  await client.delete(FLEETS, "default", "gone");
  const apply = command();
  await apply(fleet("a", "one", 2));
  await applyManifest(transport, fleet("theirs"), "default");
  await apply(fleet("b", "two"));
  expect([await runs("theirs"), await runs("b")]).toEqual(["one", "two"]);
});

test("a command sees the folder that another command has mapped meanwhile", async () => {
  const { fleet, command, warnings } = await setUp(true);
  const apply = command();
  await apply(fleet("a", "one", 2));
  await command()(fleet("theirs", "two"));
  await expect(apply(fleet("b", "one"))).rejects.toThrow(/stands for the build in .*two/);
  expect(warnings).toEqual([]);
});

test("a command's fleets get the files that it hashed, and the next command gets the new ones", async () => {
  const { build, fleet, command, runs } = await setUp(true);
  const apply = command();
  await apply(fleet("a", "one"));
  build("one", "rebuilt");
  await apply(fleet("b", "one", 2));
  await command()(fleet("c", "one", 3));
  expect([await runs("a"), await runs("b"), await runs("c")]).toEqual(["one", "one", "rebuilt"]);
});

test("a build that has changed since the command hashed it is not stored", async () => {
  const { build, fleet, command } = await setUp(true);
  const apply = command();
  const refused = fleet("a", "one");
  Object.assign((refused as Fleet).spec.template.spec.template.spec?.containers[0] ?? {}, { args: ["../saves"] });
  await expect(apply(refused)).rejects.toThrow("leads out");
  build("one", "rebuilt");
  await expect(apply(fleet("b", "one"))).rejects.toThrow("game changed meanwhile");
});

test.for([false, true])("the requests for a manifest do not grow with the command (dry run: %s)", async (dryRun) => {
  const { client, transport, fleet, command } = await setUp(true);
  const clock = vi.spyOn(systemClock, "monotonic").mockReturnValue(systemClock.monotonic());
  onTestFinished(() => clock.mockRestore());
  await command()(fleet("first", "one"));
  const batch = [..."abcdefgh"].map((name) => fleet(name, "one", 2));
  const [apply, list, exchange] = [
    command({ batch, dryRun }),
    vi.spyOn(client, "list"),
    vi.spyOn(transport, "exchange"),
  ];
  for (const manifest of batch) await apply(manifest);
  expect(list.mock.calls.filter(([type]) => type === FLEETS)).toHaveLength(1);
  expect(exchange.mock.calls.length).toBeLessThan(14 * batch.length);
});

/** @module-tag extra */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { FLEETS } from "#api/agones/resources.ts";
import { type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { listRevisions } from "#operations/rollout.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";
import { recordRevision } from "#tests/cli-harness/rollouts.ts";
import { RUN_SETTINGS_ANNOTATION } from "./settings.ts";

useEmptyFolder();

const ALL_FLAGS = "--env A=1 --parameter MAP=harbor --reuse --protocol TCP --stop-target Game --ready-on-log up";

async function setUp(keepsRecord = true) {
  const { run, client, dataDir } = await openCommandLine();
  const stored = () => client.get(FLEETS, "default", "arena");
  const patch = (change: JsonObject) => client.patch(FLEETS, "default", "arena", { type: "merge", patch: change });
  let builds = 0;
  return {
    run,
    stored,
    async release(flags = "") {
      const result = await run(`run --name arena --replicas 0 ${flags} -- /bin/sh ${builds++}`.split(/ +/));
      if (result.code !== 0) return result;
      const fleet = await stored();
      await recordRevision(client, fleet, (await listRevisions(client, fleet)).length + 1);
      if (!keepsRecord) await patch({ metadata: { annotations: { [RUN_SETTINGS_ANNOTATION]: null } } });
      return result;
    },
    /** Sets a field of the server's spec, as `kubectl patch` does. */
    set: (path: string, value: JsonObject[string]) =>
      client.patch(FLEETS, "default", "arena", {
        type: "json",
        operations: [{ op: "add", path: `/spec/template/spec/${path}`, value: value ?? null }],
      }),
    /** Applies the output of `get`, with changed text. */
    async edit(from: string, to: string) {
      const file = join(dataDir, "fleet.json");
      const { apiVersion, kind, metadata, spec } = await stored();
      const manifest = { apiVersion, kind, metadata: { name: "arena", annotations: metadata.annotations }, spec };
      writeFileSync(file, stringifyJson(manifest).replace(from, to));
      expect((await run(`apply -f ${file}`)).code).toBe(0);
    },
  };
}

describe.each([
  ["with a record", true],
  ["from a release without records", false],
])("a fleet %s", (_, keepsRecord) => {
  test.each([
    ["template/spec/containers/0/env", [{ name: "SAVES", value: "/srv" }], "env[SAVES].value"],
    ["template/spec/containers/0/resources", { limits: { memory: "1Gi" } }, "resources.limits.memory"],
    ["ports/1", { name: "query", containerPort: 27015 }, "ports[query].containerPort"],
    ["ports/0/protocol", "TCP", "ports[default].protocol"],
    ["ports/0/containerPort", 7777, "ports[default].containerPort"],
  ])("keeps a patch of %s, which run names", async (path, value, name) => {
    const { release, set, stored } = await setUp(keepsRecord);
    await release();
    const edited = await set(path, value);
    expect(await release()).toMatchObject({ code: 1, err: expect.stringContaining(name) });
    expect(await stored()).toEqual(edited);
  });

  test("keeps a grace period, which run refuses to drop only if apply added it", async () => {
    const { release, set, edit, stored } = await setUp(keepsRecord);
    await release("--env A=1");
    await set("template/spec/terminationGracePeriodSeconds", 200);
    expect((await release("--env A=1")).code).toBe(0);
    await edit('"terminationGracePeriodSeconds":200', '"terminationGracePeriodSeconds":300');
    const { code, err } = await release();
    expect([code, err.match(/^ +spec.*/gm)]).toEqual([1, [expect.stringContaining("terminationGracePeriodSeconds")]]);
    expect((await stored()).spec.template.spec.template.spec?.terminationGracePeriodSeconds).toBe(300);
  });

  test("loses the flags that run leaves out, also after scale, restart, an undo and an empty edit", async () => {
    const { release, run, edit, stored } = await setUp(keepsRecord);
    await release(`${ALL_FLAGS} --players-command true`);
    expect((await release("--env B=2")).code).toBe(0);
    for (const command of [
      "scale fleet arena --replicas 2",
      "rollout undo arena --to-revision 1",
      "rollout restart arena",
    ])
      expect((await run(command)).code, command).toBe(0);
    await edit("", "");
    expect((await release("--strategy Recreate")).code).toBe(0);
    expect(stringifyJson((await stored()).spec)).not.toMatch(/"(env|TCP)"/);
  });
});

test("an edited value is replaced only by a flag that sets it", async () => {
  const { release, edit, set } = await setUp();
  await release("--env A=1 --reuse");
  await edit('"value":"1"', '"value":"2"');
  expect((await release("--reuse")).err).toContain("env[A].value");
  await set("ports/0/protocol", "TCP");
  expect((await release("--env A=3 --reuse --protocol UDP")).code).toBe(0);
  await set("reuse/maxMatches", 5);
  expect((await release("--reuse")).err).toContain("reuse.maxMatches");
});

test.each([
  ["--strategy Recreate --min-ready-seconds 7", { replicas: 1, strategy: { type: "Recreate" }, minReadySeconds: 7 }],
  ["", { replicas: 1, strategy: { type: "RollingUpdate" } }],
])("a refusal names the flags with which init keeps a fleet from run %s", async (flags, spec) => {
  const { run, release, set } = await setUp();
  await release(flags);
  await run("scale fleet arena --replicas 1");
  await set("ports/0/containerPort", 7777);
  const { err } = await run("run --name arena -- /bin/sh");
  const { out } = await run(`init --name arena -f - ${err.match(/init((?: --\S+ \S+)*)/)?.[1]} -- /bin/sh`.split(/ +/));
  expect(parseAllDocuments(out).map((each) => each.toJS())).toMatchObject([{ kind: "Fleet", spec }]);
});

test("a fleet that began with Recreate can change its strategy again and again, and keeps its surge", async () => {
  const { run, client } = await openCommandLine();
  const release = async (flags: string) => {
    const { code, err } = await run(`run --name arena --replicas 0 ${flags} -- /bin/sh`.split(/ +/));
    expect(code, err).toBe(0);
    const fleet = await client.get(FLEETS, "default", "arena");
    // Only a fleet without a status gets defaults at every update.
    return (await client.updateStatus(FLEETS, { ...fleet, status: { replicas: 0 } })).spec.strategy;
  };
  const rolling = (maxSurge: string) => ({ type: "RollingUpdate", rollingUpdate: { maxSurge, maxUnavailable: "25%" } });
  expect(await release("--strategy Recreate")).toEqual({ type: "Recreate" });
  for (const flags of ["--strategy RollingUpdate", "--strategy RollingUpdate", ""])
    expect(await release(flags)).toEqual(rolling("25%"));
  await client.patch(FLEETS, "default", "arena", { type: "merge", patch: { spec: { strategy: rolling("50%") } } });
  expect(await release("--strategy RollingUpdate")).toEqual(rolling("50%"));
  expect(await release("--strategy Recreate")).toMatchObject({ type: "Recreate" });
  expect(await release("--strategy RollingUpdate")).toEqual(rolling("50%"));
});

test("--console sets stdin, and a release without the flag removes only what run has set", {
  tags: "main",
}, async () => {
  const { release, set, stored } = await setUp();
  const stdinAfter = async (flags: string) => {
    expect((await release(flags)).code).toBe(0);
    return (await stored()).spec.template.spec?.template.spec?.containers?.[0]?.stdin;
  };
  expect([await stdinAfter("--console"), await stdinAfter("")]).toEqual([true, undefined]);
  await set("template/spec/containers/0/stdin", false);
  expect(await stdinAfter("--console")).toBe(true);
});

test("--public can be added and left out again", async () => {
  const { release, stored } = await setUp();
  for (const [flags, expected] of [
    ["", undefined],
    ["--public MAP", false],
    ["", undefined],
  ] as const) {
    expect((await release(`--parameter MAP=harbor ${flags}`)).code).toBe(0);
    expect((await stored()).spec.template.spec.launch?.parameters?.[0]?.private).toBe(expected);
  }
});

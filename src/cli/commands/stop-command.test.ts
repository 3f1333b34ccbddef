/**
 * A stop command that stands for a signal is refused only if it is new.
 * @module-tag extra
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FLEET_LABEL, SDK_VERSION_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { changeImages } from "#operations/images.ts";
import { digestOf } from "#rules/fleet/restarts.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";

useEmptyFolder();

const FORMS = {
  launch: (stopCommand: string[]) => ({ launch: { stopCommand }, command: ["game"] }),
  wrapper: (lines: string[]) => ({
    launch: undefined,
    command: [
      "node",
      "wrap.mjs",
      "--ready-on-port",
      ...lines.flatMap((line) => ["--stop-command", line]),
      "--",
      "game",
    ],
  }),
};

function fleetWith(form: keyof typeof FORMS, lines: string[], metadata = {}, image = "game:1"): Fleet {
  const { launch, command } = FORMS[form](lines);
  const template = { spec: { launch, template: { spec: { containers: [{ name: "game", image, command }] } } } };
  const fleet = { apiVersion: "agones.dev/v1", kind: "Fleet", spec: { replicas: 1, template } };
  return { ...fleet, metadata: { name: "arena", namespace: "default", ...metadata } } as Fleet;
}

test.each(["^C", "^^C", "^c", "^SIGINT", "Ctrl-C", "ctrl+c"])(
  "run and init refuse %s",
  { tags: "main" },
  async (line) => {
    const { run, client, dataDir } = await openCommandLine();
    const file = join(dataDir, "fleet.yaml");
    for (const words of [["run"], ["init", "-f", file]]) {
      const result = await run([...words, "--ready-on-log=up", `--stop-command=${line}`, "--", "/bin/sh"]);
      expect(result).toMatchObject({ code: 2, err: expect.stringContaining("--stop-signal SIGINT") });
    }
    expect([(await client.list(FLEETS)).items, existsSync(file)]).toEqual([[], false]);
  },
);

test("run releases a fleet that has such a command already, with a warning", async () => {
  const { run, client } = await openCommandLine();
  const release = (line: string, argument: string) =>
    run(["run", "--timeout=0", "--ready-on-log=up", `--stop-command=${line}`, "--", "/bin/sh", argument]);
  await release("say ^1bye", "one");
  await changeImages(client, (map) => JSON.parse(JSON.stringify(map).replace("say ^1bye", "^C")));
  expect((await release("^C", "two")).err).toMatch(/^Warning: .*--stop-signal.*\nFleet sh configured/);
  expect((await release("^D", "two")).code).toBe(2);
});

test.each(["launch", "wrapper"] as const)("admission refuses it only as a new %s command", async (form) => {
  const { run, client } = await openCommandLine();
  const spec = { replicas: 1, template: fleetWith(form, ["^C", "quit"]).spec.template };
  const metadata = { name: "arena", namespace: "default" };
  const set = { apiVersion: "agones.dev/v1", kind: "GameServerSet", metadata, spec } as const;
  const server = { apiVersion: "agones.dev/v1", kind: "GameServer", metadata, spec: spec.template.spec } as const;
  await expect(client.create(FLEETS, fleetWith(form, ["^C", "quit"]))).rejects.toThrow(/stop signal/);
  await expect(client.create(GAMESERVERSETS, set)).rejects.toThrow(/stop signal/);
  await expect(client.create(GAMESERVERS, server)).rejects.toThrow(/stop signal/);

  // A fleet from a backup, and what its controllers create.
  await client.create(FLEETS, fleetWith(form, ["^C", "quit"], { annotations: { [SDK_VERSION_ANNOTATION]: "0.11.0" } }));
  const owned = { ...metadata, labels: { [FLEET_LABEL]: "arena" } };
  await client.create(GAMESERVERSETS, { ...set, metadata: owned });
  await client.create(GAMESERVERS, { ...server, metadata: owned });
  const change = (lines: string[], image: string) =>
    client.patch(FLEETS, "default", "arena", {
      type: "merge",
      patch: JSON.parse(JSON.stringify({ spec: { ...fleetWith(form, lines, {}, image).spec, replicas: 3 } })),
    });
  const stored = await change(["^C", "quit"], "game:2");
  await expect(change(["^C"], "game:2")).rejects.toThrow(/stop signal/);
  await recordRevision(client, stored, 1);

  await recordRevision(client, await change(["quit"], "game:3"), 2);
  const earlierRevisions = [
    { revision: 1, outcome: "Stable" as const, templateDigest: digestOf(stored.spec.template) },
  ];
  await reportRollout(client, { revision: 2, earlierRevisions });
  await expect(change(["^C", "quit"], "game:4")).rejects.toThrow(/stop signal/);
  expect(await run("rollout undo arena")).toMatchObject({ code: 0, err: expect.stringContaining("stop signal") });
});

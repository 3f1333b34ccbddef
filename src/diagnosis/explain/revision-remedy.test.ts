import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { type Ending, GAMESERVERRECORDS } from "#api/endings/record.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";

async function setUp() {
  const { run, client, dataDir } = await openCommandLine();
  const script = join(dataDir, "game.sh");
  let revision = 0;
  return {
    client,
    why: async (name: string) => (await run(`why ${name}`)).out,
    async release(build: string, ...flags: string[]) {
      writeFileSync(script, build);
      await run(["run", "--name=arena", "--replicas=0", "--ready-on-log=up", ...flags, "--", "/bin/sh", script]);
      await recordRevision(client, await client.get(FLEETS, "default", "arena"), ++revision);
    },
    record(name: string, more: Partial<Ending>) {
      const labels = { "agones.dev/gameserver": name, "agones.dev/fleet": "arena" };
      const spec = { gameServerName: name, gameServerUID: name, fleetName: "arena", endedAt: "2030-01-01T00:00:00Z" };
      return client.create(GAMESERVERRECORDS, {
        apiVersion: "stadion.dev/v1",
        kind: "GameServerRecord",
        metadata: { namespace: "default", name: `${name}-0123abcd`, labels },
        spec: { ...spec, reason: "Crashed", inMatch: true, ...more },
      });
    },
  };
}

test("why names the stop command that a killed game got, which is that of its own revision", async () => {
  const { release, record, why } = await setUp();
  await release("one", "--stop-command=save", "--stop-command=halt");
  await release("one");
  await record("old", { reason: "Deleted", stopFailure: "Killed", revision: 1 });
  for (const name of ["old", "arena"]) expect(await why(name)).toContain('stop command "save", "halt"');
  await record("new", { reason: "Deleted", stopFailure: "Killed", revision: 2 });
  expect(await why("new")).toContain("exits on SIGTERM");
});

test.each([
  ["one", true],
  ["two", false],
])("after a release of build %s over build one, why suggests an undo: %s", async (build, isSuggested) => {
  const { client, release, record, why } = await setUp();
  await release("one");
  await release(build, "--env=MODE=duel");
  await reportRollout(client, { revision: 2, gameServerSet: "new", stableRevision: 1 });
  await record("new", { gameServerSetName: "new" });
  for (const name of ["new", "arena"]) expect((await why(name)).includes("rollout undo")).toBe(isSuggested);
});

/** @module-tag extra */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { RolloutStatus } from "#api/agones/fleet/fleet-rollout.ts";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { type Ending, GAMESERVERRECORDS } from "#api/endings/record.ts";
import { controllerReference } from "#api/meta/object.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";

useEmptyFolder();

async function setUp() {
  const { run, client, dataDir } = await openCommandLine();
  const script = join(dataDir, "game.sh");
  let revision = 0;
  return {
    run,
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

describe.each([
  ["one", true],
  ["two", false],
])("after a release of build %s over build one, an undo is suggested: %s", (build, isSuggested) => {
  async function released(rollout: RolloutStatus) {
    const cluster = await setUp();
    await cluster.release("one", "--strategy=Recreate");
    await cluster.release(build, "--env=MODE=duel");
    await cluster.run("scale fleet arena --replicas 1");
    const fleet = await reportRollout(cluster.client, {
      revision: 2,
      gameServerSet: "new",
      stableRevision: 1,
      ...rollout,
    });
    const expectAdvice = async (command: string, subject: string, undo: string) => {
      const { out, err } = await cluster.run(command);
      expect(out + err).toContain(subject);
      expect((out + err).includes(undo), out + err).toBe(isSuggested);
    };
    return { ...cluster, fleet, expectAdvice };
  }

  test("for servers that do not start", async () => {
    const { run, client, fleet, expectAdvice } = await released({ phase: "Blocked" });
    const set = await client.create(GAMESERVERSETS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServerSet",
      metadata: {
        namespace: "default",
        name: "new",
        labels: { "agones.dev/fleet": "arena" },
        ownerReferences: [controllerReference(fleet)],
      },
      spec: { replicas: 1, template: fleet.spec.template },
    });
    const startProblems = [{ reason: "StartsFail" as const, detail: "no map" }];
    await client.updateStatus(GAMESERVERSETS, { ...set, status: { startProblems } });
    await expectAdvice("status -o json", "BrokenBuild", "rollout undo");
    await expectAdvice("why arena -o json", "BrokenBuild", "rollout undo");
    await expectAdvice("rollout status arena --watch=false", "no other revision", "rollout undo");
    expect((await run("rollout undo arena")).code).toBe(isSuggested ? 0 : 1);
  });

  test("for matches that fail", async () => {
    const matches = { completed: 0, failed: 6, failing: true };
    const { record, expectAdvice } = await released({ phase: "Complete", matches });
    const ending = {
      gameServerSetName: "new",
      endedAt: new Date().toISOString(),
      recentMatches: { total: 6, failed: 6 },
    };
    for (const name of "abcdef") await record(name, ending);
    await expectAdvice("status -o json", "MatchesFail", "rollout undo");
    await expectAdvice("rollout status arena", "failed in", "Undo it");
  });
});

/**
 * The history of matches on the local cluster. With `UPGRADE_FROM`, the path of the last release's clone, that release runs in between.
 * @module-tag slow
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { agentSocket } from "#local/connection.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { Cluster, STADION } from "#tests/process-harness/cluster.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { endedIn, expectThreeEnds, playThreeEnds } from "#tests/process-harness/match-history.ts";
import { soon, TALKING_GAME } from "#tests/process-harness/match-logs.ts";

const { UPGRADE_FROM } = process.env;

function open() {
  const cluster = new Cluster();
  onTestFinished(async () => expect(await cluster.end()).toEqual([]));
  return {
    cluster,
    start: (words: string[]) =>
      startCommand(["--data-dir", cluster.dataDir, ...words], createAgentClient(agentSocket(cluster.dataDir))),
    restart: async (program = STADION, ...flags: string[]) => {
      await cluster.stadion("stop --keep-servers");
      await cluster.supervisor.ended;
      cluster.program = program;
      await cluster.start("--no-quick-start", ...flags);
    },
  };
}

test("ends outlive a restart, a rollback and a restore, until the history is turned off", async () => {
  const { cluster, start, restart } = open();
  await cluster.start("--no-quick-start");
  await cluster.stadion(["images", "add", "talking", "--", process.execPath, TALKING_GAME]);
  await cluster.stadion("apply -f -", { input: fleet("arena", { image: "talking", health: { disabled: true } }) });
  await playThreeEnds(start, "arena");
  expect(await cluster.stadion("get matchhistories -o json")).not.toContain("secret");

  if (UPGRADE_FROM) await restart(join(UPGRADE_FROM, "tools/stadion.mjs"));
  await restart();
  await expectThreeEnds(start, "arena");
  await soon(async () => expect((await endedIn(start, "arena")).gaps).toHaveLength(2));

  const archive = join(cluster.home, "backup.tar.gz");
  await cluster.stadion(["backup", archive]);
  const other = open();
  await other.cluster.stadion(["restore", archive]);
  await other.cluster.start("--no-quick-start");
  await expectThreeEnds(other.start, "arena");

  await restart(STADION, "--match-history-limit=0");
  await soon(async () =>
    expect(await endedIn(start, "arena")).toMatchObject({ matches: [], totals: { atLeast: true } }),
  );
}, 120_000);

test("the stored sample is listed whole", async () => {
  const { cluster, start } = open();
  await cluster.start("--no-quick-start");
  const sample = readFileSync(join(import.meta.dirname, "../stored-data/match-history.json"), "utf8");
  // The history deletes pages after 30 days.
  const day = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  await cluster.stadion("apply -f -", { input: sample.replaceAll("2027-01-08", day) });
  const list = (...flags: string[]) => start(["match", "list", "--ended", "--since", "900000h", ...flags]).ended;
  const { out, err } = await list();
  expect(
    out
      .split("\n")
      .slice(1, 4)
      .map((line) => line.split(/ {2,}/)),
  ).toEqual([
    ["duel-1", "arena-x7k2p-4fq9d", "3", `${day}T02:14:07Z`, "14m2s", "Completed", "Completed", "Failed: Crashed"],
    ["duel-2", "arena-x7k2p-m2w8s", "3", `${day}T03:40:51Z`, "6m40s", "Failed", "Crashed", "None"],
    ["<none>", "solo", "<none>", "<none>", "<none>", "Completed", "Completed", "Unknown"],
  ]);
  expect(out).toMatch(/At least 3 matches.*2 Completed, 1 Failed/);
  expect(err).toContain(`${day}T04:00:00`);
  expect(JSON.parse((await list("--outcome", "Failed", "-o", "json")).out).matches).toMatchObject([
    { matchId: "duel-2", fleet: "arena", endReason: "Unhealthy", endedAtExact: false },
  ]);
  expect(await start(["match", "list", "--outcome", "Failed"]).ended).toMatchObject({ code: 2, out: "" });
});

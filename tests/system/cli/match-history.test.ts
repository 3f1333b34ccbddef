/**
 * The history of matches on the local cluster. With `UPGRADE_FROM`, the path of the last release's clone, that release runs in between.
 * @module-tag slow
 * @module-tag full
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { agentSocket } from "#local/connection.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { Cluster, STADION } from "#tests/process-harness/cluster.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { endedIn, expectThreeEnds, playThreeEnds } from "#tests/process-harness/match-history.ts";
import { MatchTools, soon, TALKING_GAME } from "#tests/process-harness/match-logs.ts";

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
  // A clean restart leaves no gap besides the history's beginning, unless the earlier release has run in between.
  await soon(async () => expect((await endedIn(start, "arena")).gaps).toHaveLength(UPGRADE_FROM ? 2 : 1));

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

test("the totals say at least while a game is saving", async () => {
  const { cluster, start } = open();
  await cluster.start("--no-quick-start");
  const saved = join(cluster.home, "saved");
  const script = `trap 'kill $!; until [ -e "$2" ]; do sleep 0.1; done; exit 0' TERM; "$0" "$1" & wait`;
  await cluster.stadion(["images", "add", "slow", "--", "sh", "-c", script, process.execPath, TALKING_GAME, saved]);
  await cluster.stadion("apply -f -", { input: fleet("arena", { image: "slow", health: { disabled: true } }) });
  const tools = new MatchTools(start, "arena");
  // The period begins after the history does, so it has no gap.
  await sleep(1500);
  const from = Date.now();
  const totals = async () =>
    (await endedIn(start, "arena", `--since=${Math.ceil((Date.now() - from) / 1000)}s`)).totals;
  const play = async (matchId: string) => tools.play(matchId).then(() => tools.end(matchId));
  writeFileSync(saved, "");
  await play("first");
  await soon(async () => expect(await totals()).toMatchObject({ matches: 1, atLeast: false }));
  rmSync(saved);
  await play("second");
  expect(await totals()).toMatchObject({ matches: 1, atLeast: true });
  writeFileSync(saved, "");
  await soon(async () => expect(await totals()).toMatchObject({ matches: 2, atLeast: false }));
});

test("the stored samples are listed whole", async () => {
  const { cluster, start } = open();
  await cluster.start("--no-quick-start");
  // The history deletes pages after 30 days.
  const day = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  const apply = (file: string) => {
    const sample = readFileSync(join(import.meta.dirname, "../stored-data", file), "utf8");
    return cluster.stadion("apply -f -", { input: sample.replaceAll("2027-01-08", day) });
  };
  await apply("match-history.json");
  const list = (...flags: string[]) => start(["match", "list", "--ended", "--since", "900000h", ...flags]).ended;
  const { out, err } = await list();
  expect(
    out
      .split("\n")
      .slice(1, 4)
      .map((line) => line.split(/ {2,}/).toSpliced(4, 2)),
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
  expect(out).not.toContain("median");

  await apply("match-history-times.json");
  const later = (await list()).out;
  expect(later).toMatch(/^duel-1 .*Z +<none> +<none> +14m2s/m);
  expect(later).toMatch(/^duel-3 .*Z +9\.7s +8\.1s +12m30s/m);
  expect(later).toMatch(/^duel-4 .*Z +0\.0s\+ +<none> +9m59s/m);
  expect(JSON.parse((await list("-o", "json")).out).totals).toMatchObject({
    wait: { matches: 2, medianMs: 40, p95Ms: 9700, atLeast: true },
    load: { matches: 1, medianMs: 8100, p95Ms: 8100, atLeast: false },
  });
  const why = JSON.parse((await start(["why", "--match-id", "duel-3", "-o", "json"]).ended).out);
  expect(why.times.traceId).toBe("4bf92f3577b34da6a3ce929d0e0e4736");
  expect(why.timeline.map(({ step, time }: Record<string, string>) => `${step} ${time?.slice(11)}`)).toEqual([
    "Requested 04:41:00.000Z",
    "Allocated 04:41:09.700Z",
    "Loaded 04:41:17.800Z",
    "Confirmed 04:41:18.100Z",
    "Ended 04:53:39.700Z",
    "Stopped 04:53:42.000Z",
  ]);
  expect(await start(["match", "list", "--outcome", "Failed"]).ended).toMatchObject({ code: 2, out: "" });
});

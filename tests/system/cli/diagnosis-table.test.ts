/**
 * The table of ends and problems on a local cluster, and the rows that need a restart.
 * @module-tag slow
 * @module-tag full
 */
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { MatchesView, MatchLog } from "#dashboard/match-protocol.ts";
import type { FleetView } from "#dashboard/protocol.ts";
import {
  allocate,
  applyFleet,
  checkEnd,
  checkProblem,
  ENDS,
  type End,
  jsonOf,
  PROBLEMS,
  play,
  type Rig,
  viewOf,
} from "#tests/diagnosis-table/table.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { askDashboard, runDashboard } from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

vi.setConfig({ testTimeout: 120_000 });

const cluster = useCluster("--no-quick-start");
let rig: Rig;
let browser: Browser | undefined;

beforeAll(async () => {
  await cluster.stadion(["images", "add", "failing", "--", process.execPath]);
  browser = hasChromium ? await startChromium() : undefined;
  rig = {
    page: await browser?.newPage(),
    stadion: (command) => cluster.tryStadion(command),
    apply: (manifest) => cluster.stadion("apply -f -", { input: JSON.stringify(manifest) }),
    dashboard: await runDashboard("--data-dir", cluster.dataDir),
    container: { image: "failing" },
  };
});
afterAll(() => Promise.all([browser?.close(), rig.dashboard[Symbol.asyncDispose]()]));

const remove = (fleet: string) => cluster.stadion(`delete fleet ${fleet}`);

async function restart(flags: string, meanwhile?: () => Promise<unknown>): Promise<void> {
  await cluster.stadion(`stop${flags}`);
  await cluster.supervisor.ended;
  await meanwhile?.();
  await cluster.start("--no-quick-start");
}

test("a working fleet is healthy everywhere, also while all its servers are in use", async () => {
  await applyFleet(rig, "well");
  await allocate(rig, "well", "");
  await eventually(async () => {
    const page = await viewOf<FleetView>(rig, "view=fleet&namespace=default&name=well");
    expect(page).toMatchObject({ fleet: { status: "Healthy" }, problems: { total: 0 } });
  });
  expect(await jsonOf(rig, "status")).toMatchObject({ warnings: [], unchecked: [] });
  expect(await jsonOf(rig, "why well")).toMatchObject({ causes: [], problems: [], unchecked: [] });
  await remove("well");
});

test.each(ENDS)("the end $name", async (end) => {
  await play(rig, end);
  await checkEnd(rig, end);
  await remove(end.name);
});

test("the end of a match that the wrapper finds empty", async () => {
  const file = join(cluster.home, "players");
  const game = `trap 'rm "$0"; exit 0' TERM; echo 0 > "$0"; echo up; while :; do sleep 0.2; done`;
  const flags = ["--ready-on-log=up", `--players-command=cat ${file}`, "--max-empty-seconds=10"];
  await cluster.stadion(["run", "--name=empty", ...flags, "--", "sh", "-c", game, file]);
  await allocate(rig, "empty", " --match-id empty");
  const summary = /no players for 10 seconds/;
  await checkEnd(rig, { name: "empty", steps: [], outcome: "Completed", endCause: "Completed", summary });
  await remove("empty");
});

test.each(PROBLEMS)("the problem $name", async (problem) => {
  await problem.arrange(rig);
  await checkProblem(rig, problem);
  await remove(problem.name);
});

async function logsOf(fleet: string, ...states: string[]): Promise<MatchLog[]> {
  const { items } = (await viewOf<MatchesView>(rig, `view=matches&fleet=${fleet}`)).matches;
  expect(items.map(({ state }) => state)).toEqual(states);
  const answers = items.map(({ server, uid }) => askDashboard(rig.dashboard, "/api/match-log", { ...server, uid }));
  return Promise.all(answers.map(async (answer) => (await (await answer).json()) as MatchLog));
}

test("an ended match without an ID has its log in the dashboard", async () => {
  await applyFleet(rig, "nameless");
  await askUdp(await allocate(rig, "nameless", ""), "shutdown");
  await eventually(async () =>
    expect(await logsOf("nameless", "Completed")).toEqual([
      { text: expect.stringContaining("about to shutdown"), reach: "Now" },
    ]),
  );
  await remove("nameless");
});

test.each([
  ["reused", { reuse: { maxMatches: 10 } }, "shutdown", expect.stringMatching(/^about to exit.*$/)],
  ["same-process", {}, "ready", ""],
])("a match without an ID never gets the lines of another match on a %s server", async (name, spec, end, last) => {
  await applyFleet(rig, name, spec);
  const first = await allocate(rig, name, "");
  for (const step of ["save-on-stop", end]) await askUdp(first, step);
  const next = await allocate(rig, name, "");
  expect(next.server).toBe(first.server);
  await askUdp(next, "exit");
  await eventually(async () =>
    expect(await logsOf(name, "Failed", "Completed")).toMatchObject([
      { text: last },
      { text: "", problem: expect.stringContaining("it has no ID") },
    ]),
  );
  await remove(name);
});

test("a drain is the cause everywhere, and its refusal is never blamed on the buffer", async () => {
  await applyFleet(rig, "drained");
  await cluster.servers("drained", 1);
  await cluster.stadion("drain");
  expect((await rig.stadion("allocate drained")).code).not.toBe(0);
  await checkProblem(rig, { name: "drained", text: /This host is draining/ });
  await cluster.stadion("drain --undo");
  await cluster.servers("drained", 1);
  await eventually(async () => expect(await cluster.stadion("status")).toMatch(/drained had no server/));
  await allocate(rig, "drained", " --match-id drained");
  await cluster.stadion("match end drained");
  await cluster.stadion("scale fleet drained --replicas 0");
  // The text has room for only four causes, and the earlier tests have left that many.
  await eventually(async () =>
    expect((await jsonOf(rig, "status")).allocations.causes).toContainEqual(
      expect.objectContaining({ title: "No server", message: expect.stringMatching(/drained had no server/) }),
    ),
  );
  expect(await cluster.stadion("status")).not.toContain("Empty buffer");
  await remove("drained");
});

test("a match that finishes while the cluster is stopped is Completed, at its real time", async () => {
  const end: End = { name: "meanwhile", steps: [], outcome: "Completed", endCause: "Completed", summary: /finished/ };
  await applyFleet(rig, end.name);
  const match = await allocate(rig, end.name, ` --match-id ${end.name}`);
  let startedAgainAt = 0;
  await restart(" --keep-servers", async () => {
    await askUdp(match, "shutdown");
    // The call reaches the SDK server just after the reply.
    await askUdp(match, "save-on-stop");
    await new Promise((resolve) => setTimeout(resolve, 1000));
    startedAgainAt = Date.now();
  });
  await checkEnd(rig, end);
  const { endedAt, endedAtExact } = await jsonOf(rig, `why --match-id ${end.name}`);
  expect([Date.parse(endedAt) < startedAgainAt, endedAtExact]).toEqual([true, true]);
  await remove(end.name);
});

test("after a restart, match get names a recorded crash, and why still has its outcome", async () => {
  await restart(" --keep-servers");
  const { outcome, endCause, gameServerName } = await jsonOf(rig, "why --match-id crashed");
  expect([outcome, endCause]).toEqual(["Failed", "Crashed"]);
  const { code, err } = await rig.stadion("match get crashed");
  expect(code).toBe(1);
  expect(err).toMatch(new RegExp(`${gameServerName} at \\d{4}-.*crashed.*why --match-id crashed`, "s"));
});

test("a match that the cluster's stop ends is Disrupted, and is no failed match", async () => {
  const end: End = { name: "stopped", steps: [], outcome: "Disrupted", endCause: "ClusterStopped", summary: /stopped/ };
  await play(rig, end);
  await restart("");
  await checkEnd(rig, end);
});

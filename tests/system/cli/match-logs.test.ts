/**
 * `why --match-id` and `logs --match-id` on the local cluster.
 * @module-tag slow
 * @module-tag full
 */
import { existsSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { agentSocket } from "#local/connection.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import {
  MatchTools,
  separatesMatchesOfOneProcess,
  separatesRuns,
  soon,
  TALKING_GAME,
} from "#tests/process-harness/match-logs.ts";
import { killAll } from "#tests/process-harness/processes.ts";

const cluster = useCluster("--no-quick-start");
const start = (words: string[]) =>
  startCommand(["--data-dir", cluster.dataDir, ...words], createAgentClient(agentSocket(cluster.dataDir)));
const reuse = { maxMatches: 100 };

beforeAll(() => cluster.stadion(["images", "add", "talking", "--", process.execPath, TALKING_GAME]));

async function open(name: string, spec = {}): Promise<MatchTools> {
  const manifest = JSON.parse(fleet(name, { image: "talking", health: { disabled: true } }));
  Object.assign(manifest.spec.template.spec, spec);
  await cluster.stadion("apply -f -", { input: JSON.stringify(manifest) });
  return new MatchTools(start, name);
}

test("each match of a reused server has its own log", async () => separatesRuns(await open("reused", { reuse })));

test("so has each match of a launched game", async () =>
  separatesRuns(await open("launched", { reuse, launch: { when: "Allocated" } }), "--load", "30s"));

test("so has each match of one process", async () => separatesMatchesOfOneProcess(await open("again")));

test("an ID that gets another server names the new match, and mentions the failure", async () => {
  const tools = await open("replaced");
  await (await tools.play("m"))("old", "crash");
  const failed = tools.server;
  await tools.expectWhy("m", { endReason: "Crashed" });
  await cluster.stadion("delete allocationkeys --all");
  const say = await tools.play("m");
  await say("new");
  await tools.expectLog("m", ["started", "new"]);
  await say("shutdown");
  await tools.expectLog("m", ["started", "new", "saved"]);
  expect((await tools.start("why", "m").ended).out).toMatch(
    new RegExp(`^Match m: The match finished.*Earlier: ${failed} \\(Crashed\\)`, "s"),
  );
});

test("an ID that two fleets have used says which match it shows", async () => {
  const [duel, royale] = [await open("duel"), await open("royale")];
  await (await duel.play("twice"))("of duel", "shutdown");
  await duel.expectLog("twice", ["started", "of duel", "saved"]);
  await (await royale.play("twice"))("of royale");
  const logs = (...flags: string[]) => start(["logs", "--match-id", "twice", ...flags]).ended;
  await soon(async () =>
    expect(await logs()).toEqual({
      code: 0,
      out: "started\nof royale",
      err: expect.stringMatching(/fleet royale.*--fleet duel/),
    }),
  );
  expect(await logs("--fleet", "duel")).toEqual({ code: 0, out: "started\nof duel\nsaved", err: "" });
});

test("matches that share a server have no log of their own", async () => {
  const tools = await open("rooms", { lists: { players: { capacity: 4 } } });
  await tools.play("a");
  const following = await tools.follow("a", "started");
  await (await tools.play("b", "--backfill", "--seat", "p"))("of b");
  const refusal = { code: 1, err: expect.stringContaining(`logs ${tools.server}`) };
  expect(await following.ended).toEqual({ ...refusal, out: "started" });
  for (const id of ["a", "b"]) expect(await tools.start("logs", id).ended).toEqual({ ...refusal, out: "" });
});

test("a match's log survives a rotation, a killed agent and a restart of the cluster", async () => {
  const tools = await open("lasting", { reuse });
  await (await tools.play("loud"))("flood", "end", "ready");
  const say = await tools.play("quiet");
  await say("before");
  const following = await tools.follow("quiet", "before");
  const { logFile } = (await cluster.containers()).get(tools.server) ?? {};
  await soon(() => expect(existsSync(`${logFile}.1`)).toBe(true));
  killAll([cluster.part("node-agent")]);
  await tools.expectLog("quiet", ["before"]);
  await say("after", "shutdown");
  expect((await following.ended).out).toBe("before\nafter\nsaved");
  await cluster.stop();
  await cluster.start("--no-quick-start");
  await tools.expectLog("quiet", ["before", "after", "saved"]);
  await tools.expectWhy("quiet", { endReason: "Completed", run: 1 });
  expect((await tools.start("logs", "loud").ended).out).toMatch(/^\(earlier output was not kept\)\n[x\n]+end$/);
});

test.each([
  ["why --match-id typo", "found no match typo"],
  ["logs arena --match-id m", "specify"],
  ["logs --match-id m --previous", "leave out"],
  ["why --fleet arena", "fleet/arena"],
])("%s is refused", async (command, message) => {
  expect(await start(command.split(" ")).ended).toMatchObject({ out: "", err: expect.stringContaining(message) });
});

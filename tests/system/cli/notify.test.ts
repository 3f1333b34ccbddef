/**
 * `notify` on the local cluster.
 * @module-tag slow
 */
import { expect, test } from "vitest";
import { agentSocket } from "#local/connection.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { TALKING_GAME } from "#tests/process-harness/match-logs.ts";
import { GAME_SECRET, startNotify, tellsOfFailedMatch } from "#tests/process-harness/notify.ts";

const cluster = useCluster("--no-quick-start");
const start = (words: string[]) =>
  startCommand(["--data-dir", cluster.dataDir, ...words], createAgentClient(agentSocket(cluster.dataDir)));

async function release(name: string, image: string, ...command: string[]): Promise<void> {
  await cluster.stadion(["images", "add", image, "--", ...command]);
  await cluster.stadion("apply -f -", { input: fleet(name, { image, health: { disabled: true } }) });
}

test("tells of a failed match, without its output", async () => {
  await release("arena", "talking", process.execPath, TALKING_GAME);
  await tellsOfFailedMatch(start, "arena");
}, 150_000);

test("tells of a stopped release without its output, of refused players, and of an outage", {
  tags: "full",
  timeout: 400_000,
}, async () => {
  const { told, words } = await startNotify(start);
  await release("duel", "good", process.execPath, TALKING_GAME);
  await cluster.servers("duel", 1);
  await release("duel", "broken", "sh", "-c", `echo "${GAME_SECRET}"; exit 1`);
  await told(/^The release of fleet duel is (blocked|aborted)/);
  expect(await cluster.stadion("status")).toContain(GAME_SECRET);

  await cluster.stadion("scale fleet duel --replicas 0");
  await cluster.servers("duel", 0);
  for (let call = 0; call < 5; call++) await start(["allocate", "duel"]).ended;
  await told(/^Players are being refused by fleet duel: \d+ of \d+ calls/);

  await cluster.stadion("stop --keep-servers");
  await told(/^The cluster cannot be reached/);
  await cluster.start("--no-quick-start");
  await told(/^The cluster can be reached again/);
  // A second process does not know when the first last posted, and Discord allows one message in two seconds.
  await new Promise((resolve) => setTimeout(resolve, 2000));
  expect(await start([...words, "--test"]).ended).toMatchObject({ code: 0 });
});

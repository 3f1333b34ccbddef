/** `real-nakama.ts SCENARIO FOLDER MODULES [AGONES_GAME]`: the steps of `real-nakama.test.ts`, which runs them in their own namespaces. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { processesOf } from "#tests/process-harness/processes.ts";
import { NAKAMA_EXAMPLE } from "./nakama.ts";
import { NakamaCluster } from "./nakama-cluster.ts";
import { playThroughFaults } from "./nakama-faults.ts";
import { playSnippets } from "./nakama-guide.ts";
import { BAD_LOG_LINE, playWithDefaults, playWithSeats } from "./nakama-matches.ts";
import { launchNakama, settings } from "./nakama-programs.ts";
import { ROOT } from "./workspace.ts";

const [scenario, parent = "", modules = "", agonesGame] = process.argv.slice(2);
const cluster = new NakamaCluster(parent);

async function withSeats(): Promise<void> {
  const config = ["--config", join(NAKAMA_EXAMPLE, "nakama.yml")];
  const withoutSecret = await launchNakama(cluster.folder, modules, ...config).ended;
  assert.notEqual(withoutSecret.code, 0);
  assert.match(withoutSecret.out, /STADION_SEATS needs a STADION_TICKET_SECRET/);

  await cluster.startLobby(0);
  const secret = `STADION_TICKET_SECRET=${randomBytes(32).toString("hex")}`;
  await using nakama = await cluster.startNakama(modules, ...config, ...settings(secret, "STADION_WAIT_SECONDS=120"));
  await playWithSeats(() => cluster.stadion("scale", "fleet", "lobby", "--replicas", "2"));
  assert.doesNotMatch(nakama.out, BAD_LOG_LINE);
}

async function withDefaults(): Promise<void> {
  const image = "us-docker.pkg.dev/agones-images/examples/simple-game-server";
  if (agonesGame) await cluster.stadion("images", "add", image, "--", agonesGame);
  await cluster.stadion("apply", "-f", join(ROOT, "examples/simple-game-server/fleet.yaml"));
  const required = settings("STADION_URL=http://127.0.0.1:8743", "STADION_FLEET=simple-game-server");
  await using nakama = await cluster.startNakama(modules, ...required, "--matchmaker.interval_sec", "1");
  await playWithDefaults();
  if (agonesGame) assert(processesOf(cluster.dataDir).some(({ command }) => command[0] === agonesGame));
  assert.doesNotMatch(nakama.out, BAD_LOG_LINE);
}

if (scenario === "faults") await playThroughFaults(cluster, modules);
else if (scenario === "guide") await playSnippets(cluster, modules);
else {
  await cluster.start();
  await withSeats();
  await withDefaults();
}
console.log("All steps passed");
process.exit();

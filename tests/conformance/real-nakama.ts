/** `real-nakama.ts FOLDER MODULES [AGONES_GAME]`: the steps of `real-nakama.test.ts`, which runs them in their own namespaces. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { NAKAMA_EXAMPLE } from "./nakama.ts";
import { BAD_LOG_LINE, playWithDefaults, playWithSeats } from "./nakama-matches.ts";
import { eventually, launchNakama, prints, settings, startPostgres, succeed } from "./nakama-programs.ts";
import { ROOT } from "./workspace.ts";

// Nakama and Agones' game listen on every interface.
assert.deepEqual(Object.keys(networkInterfaces()), ["lo"]);

const [parent = "", modules = "", agonesGame] = process.argv.slice(2);
const folder = mkdtempSync(join(parent, "n-"));
const DATA_DIR = join(folder, "d");
const STADION = [join(ROOT, "tools/stadion.mjs"), "--data-dir", DATA_DIR];

const stadion = (...args: readonly string[]): Promise<string> => succeed(process.execPath, [...STADION, ...args]);

async function untilReady(fleet: string, count: number): Promise<void> {
  await eventually(async () => {
    const { status } = JSON.parse(await stadion("get", "fleet", fleet, "-o", "json"));
    assert.equal(status?.readyReplicas ?? 0, count);
  });
}

async function withSeats(): Promise<void> {
  const config = ["--config", join(NAKAMA_EXAMPLE, "nakama.yml")];
  const withoutSecret = await launchNakama(folder, modules, ...config).ended;
  assert.notEqual(withoutSecret.code, 0);
  assert.match(withoutSecret.out, /STADION_SEATS needs a STADION_TICKET_SECRET/);

  const game = [process.execPath, join(ROOT, "examples/lobby/game.ts")];
  await stadion("images", "add", "example.com/lobby-game", "--", ...game);
  await stadion("apply", "-f", join(ROOT, "examples/lobby/fleet.yaml"));
  await stadion("scale", "fleet", "lobby", "--replicas", "0");
  await untilReady("lobby", 0);
  const secret = `STADION_TICKET_SECRET=${randomBytes(32).toString("hex")}`;
  await using nakama = launchNakama(folder, modules, ...config, ...settings(secret, "STADION_WAIT_SECONDS=120"));
  await prints(nakama, /Startup done/);
  await playWithSeats(() => stadion("scale", "fleet", "lobby", "--replicas", "2"));
  assert.doesNotMatch(nakama.out, BAD_LOG_LINE);
}

async function withDefaults(): Promise<void> {
  const image = "us-docker.pkg.dev/agones-images/examples/simple-game-server";
  if (agonesGame) await stadion("images", "add", image, "--", agonesGame);
  await stadion("apply", "-f", join(ROOT, "examples/simple-game-server/fleet.yaml"));
  const required = settings("STADION_URL=http://127.0.0.1:8743", "STADION_FLEET=simple-game-server");
  await using nakama = launchNakama(folder, modules, ...required, "--matchmaker.interval_sec", "1");
  await prints(nakama, /Startup done/);
  await playWithDefaults();
  if (agonesGame) assert(processesOf(DATA_DIR).some(({ command }) => command[0] === agonesGame));
  assert.doesNotMatch(nakama.out, BAD_LOG_LINE);
}

await prints(new Program(process.execPath, [...STADION, "start", "--no-quick-start"]), /Ctrl-C stops it/);
await startPostgres(folder);
await withSeats();
await withDefaults();
console.log("All steps passed");
process.exit();

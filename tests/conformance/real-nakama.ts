/** `real-nakama.ts FOLDER NAKAMA MODULES [AGONES_GAME]`: the steps of `real-nakama.test.ts`, which runs them in their own namespaces. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { chmodSync, globSync, mkdirSync, mkdtempSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { onPath } from "#tests/process-harness/on-path.ts";
import { processesOf } from "#tests/process-harness/processes.ts";
import { Program, run } from "#tests/process-harness/program.ts";
import { NAKAMA_EXAMPLE } from "./nakama.ts";
import { ROOT } from "./workspace.ts";

// Nakama and Agones' game listen on every interface.
assert.deepEqual(Object.keys(networkInterfaces()), ["lo"]);

const [parent = "", nakamaBinary = "", modules = "", agonesGame] = process.argv.slice(2);
const folder = mkdtempSync(join(parent, "n-"));
const DATA_DIR = join(folder, "d");
const STADION = [join(ROOT, "tools/stadion.mjs"), "--data-dir", DATA_DIR];
const DATABASE = ["--database.address", "nakama@127.0.0.1:5432/postgres"];
const NO_TELEMETRY = { env: { NAKAMA_TELEMETRY: "0" }, cwd: folder };

/** The harness's own version works only inside Vitest. */
async function eventually(check: () => unknown): Promise<unknown> {
  for (const end = Date.now() + 120_000; ; await sleep(100)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

const prints = (program: Program, pattern: RegExp) =>
  eventually(() => assert.match(program.out + program.err, pattern));

async function succeed(...command: Parameters<typeof run>): Promise<string> {
  const { code, out, err } = await run(...command);
  assert.equal(code, 0, out + err);
  return out;
}

const stadion = (...args: readonly string[]): Promise<string> => succeed(process.execPath, [...STADION, ...args]);

async function untilReady(fleet: string, count: number): Promise<void> {
  await eventually(async () => {
    const { status } = JSON.parse(await stadion("get", "fleet", fleet, "-o", "json"));
    assert.equal(status?.readyReplicas ?? 0, count);
  });
}

async function startPostgres(): Promise<void> {
  const initdb = onPath("initdb") ?? globSync("/usr/lib/postgresql/*/bin/initdb")[0];
  assert(initdb, "PostgreSQL's initdb was not found");
  const data = join(folder, "postgres", "data");
  mkdirSync(join(data, ".."));
  // PostgreSQL refuses to run as root.
  for (const each of [parent, folder]) chmodSync(each, 0o711);
  await succeed("chown", ["nobody", join(data, "..")]);
  const asNobody = ["--reuid=nobody", "--regid=nogroup", "--clear-groups"];
  await succeed("setpriv", [...asNobody, initdb, "--username=nakama", "--auth=trust", "--no-sync", data], { cwd: "/" });
  const postgres = [join(initdb, "..", "postgres"), "-D", data, "-k", "", "-h", "127.0.0.1"];
  await prints(new Program("setpriv", [...asNobody, ...postgres], { cwd: "/" }), /ready to accept connections/);
  await succeed(nakamaBinary, ["migrate", "up", ...DATABASE], NO_TELEMETRY);
}

function launchNakama(...flags: readonly string[]): Program {
  const addresses = ["--socket.address", "127.0.0.1", "--console.address", "127.0.0.1"];
  return new Program(nakamaBinary, [...DATABASE, ...addresses, "--runtime.path", modules, ...flags], NO_TELEMETRY);
}

const settings = (...entries: readonly string[]): string[] => entries.flatMap((entry) => ["--runtime.env", entry]);

/** The example's client, whose input stays open. */
class Player {
  output = "";
  readonly #child;

  constructor(...args: readonly string[]) {
    this.#child = spawn(process.execPath, [join(NAKAMA_EXAMPLE, "client.ts"), ...args]);
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream.on("data", (text) => (this.output += text));
  }

  say(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  async reads(pattern: RegExp): Promise<string> {
    await eventually(() => assert.match(this.output, pattern));
    return pattern.exec(this.output)?.[0] ?? "";
  }
}

const pair = (): [Player, Player] => [new Player(), new Player()];
const allRead = (players: readonly Player[], pattern: RegExp): Promise<string[]> =>
  Promise.all(players.map((player) => player.reads(pattern)));

async function playWithSeats(): Promise<void> {
  const config = ["--config", join(NAKAMA_EXAMPLE, "nakama.yml")];
  const withoutSecret = await launchNakama(...config).ended;
  assert.notEqual(withoutSecret.code, 0);
  assert.match(withoutSecret.out, /STADION_SEATS needs a STADION_TICKET_SECRET/);

  await stadion(
    "images",
    "add",
    "example.com/lobby-game",
    "--",
    process.execPath,
    join(ROOT, "examples/lobby/game.ts"),
  );
  await stadion("apply", "-f", join(ROOT, "examples/lobby/fleet.yaml"));
  await stadion("scale", "fleet", "lobby", "--replicas", "0");
  await untilReady("lobby", 0);
  const secret = `STADION_TICKET_SECRET=${randomBytes(32).toString("hex")}`;
  await using nakama = launchNakama(...config, ...settings(secret, "STADION_WAIT_SECONDS=120"));
  await prints(nakama, /Startup done/);

  const first = pair();
  await allRead(first, /Waiting for a server/);
  const second = pair();
  await allRead(second, /Waiting for a server/);
  for (const { output } of first) assert.doesNotMatch(output, /Match|No server/);
  console.log("The fleet is empty, and a second pair was matched while the first waits");

  await stadion("scale", "fleet", "lobby", "--replicas", "2");
  const players = [...first, ...second];
  const greetings = await allRead(players, /Welcome to \S+\n/);
  assert.deepEqual(
    greetings.map((each) => greetings.indexOf(each)),
    [0, 0, 2, 2],
  );
  first[0].say("hello");
  await first[1].reads(/hello/);
  console.log("Each pair plays on its own server");

  const third = new Player("join");
  const greeting = await third.reads(/Welcome to \S+\n/);
  third.say("may I join?");
  await allRead(
    players.filter(({ output }) => output.includes(greeting)),
    /may I join\?/,
  );
  console.log(`A third player joined from the list:\n${third.output}`);
  assert.doesNotMatch(nakama.out, /"level":"error"|[\da-f-]{36}\.[\da-f]{32}/);
}

async function playWithDefaults(): Promise<void> {
  const image = "us-docker.pkg.dev/agones-images/examples/simple-game-server";
  if (agonesGame) await stadion("images", "add", image, "--", agonesGame);
  await stadion("apply", "-f", join(ROOT, "examples/simple-game-server/fleet.yaml"));
  const required = settings("STADION_URL=http://127.0.0.1:8743", "STADION_FLEET=simple-game-server");
  await using nakama = launchNakama(...required, "--matchmaker.interval_sec", "1");
  await prints(nakama, /Startup done/);
  const invitations = await allRead(pair(), /Match \w+ is at \S+\n/);
  invitations.push(await new Player("join", "").reads(/Match \w+ is at \S+\n/));
  assert.equal(new Set(invitations).size, 1);
  for (const [player, invitation] of invitations.entries()) {
    const [, address, port] = /at (\S+):(\d+)/.exec(invitation) ?? [];
    await using socket = createSocket("udp4");
    socket.send(`player ${player}`, Number(port), address);
    const [reply] = await once(socket, "message", { signal: AbortSignal.timeout(30_000) });
    assert.equal(String(reply), `ACK: player ${player}\n`);
  }
  if (agonesGame) assert(processesOf(DATA_DIR).some(({ command }) => command[0] === agonesGame));
  console.log(`With the defaults, ${agonesGame ?? "the built-in game"} replied to three players:\n${invitations[0]}`);
  assert.doesNotMatch(nakama.out, /"level":"error"/);
}

await prints(new Program(process.execPath, [...STADION, "start", "--no-quick-start"]), /Ctrl-C stops it/);
await startPostgres();
await playWithSeats();
await playWithDefaults();
console.log("All steps passed");
process.exit();

/** A real Nakama with its PostgreSQL, and the example's players. They need root, and a network namespace with no route to the outside. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, globSync, mkdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { onPath } from "#tests/process-harness/on-path.ts";
import { Program, run } from "#tests/process-harness/program.ts";
import { NAKAMA_EXAMPLE, NAKAMA_ID } from "./nakama.ts";
import { Workspace } from "./workspace.ts";

/** The path of a Nakama 3.40 binary, or an empty string. */
export const NAKAMA: string = process.env.NAKAMA ? resolve(process.env.NAKAMA) : "";

const DATABASE = ["--database.address", "nakama@127.0.0.1:5432/postgres"];
/** Nakama's default ports are among the default ports of game servers. */
const PORT = Number(process.env.NAKAMA_PORT ?? 17350);
export const NAKAMA_URL: string = `http://127.0.0.1:${PORT}`;

/** The harness's own version works only inside Vitest. */
export async function eventually(check: () => unknown): Promise<unknown> {
  for (const end = Date.now() + 120_000; ; await sleep(100)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

export const prints = (program: Program, pattern: RegExp): Promise<unknown> =>
  eventually(() => assert.match(program.out + program.err, pattern));

export async function succeed(...command: Parameters<typeof run>): Promise<string> {
  const { code, out, err } = await run(...command);
  assert.equal(code, 0, out + err);
  return out;
}

/** Builds a plugin, and returns its folder. Calls `skip` if Nakama could not load it. */
export async function buildPlugin(skip: (reason: string) => void, source: string = NAKAMA_EXAMPLE): Promise<string> {
  const workspace = new Workspace(NAKAMA_ID);
  const builtWith = /go\d\S+/.exec(await workspace.run(["go", "version", NAKAMA]))?.[0];
  const installed = (await workspace.run(["go", "env", "GOVERSION"], { cwd: NAKAMA_EXAMPLE })).trim();
  if (builtWith !== installed) skip(`Nakama was built with ${builtWith}, so it cannot load a plugin of ${installed}`);
  const plugin = workspace.path("plugins", basename(source), "stadion.so");
  await workspace.run(["go", "build", "-trimpath", "-buildmode=plugin", "-o", plugin], { cwd: source });
  return dirname(plugin);
}

const withoutTelemetry = (cwd: string) => ({ env: { NAKAMA_TELEMETRY: "0" }, cwd });

export function postgresProgram(name: string): string {
  const path = onPath(name) ?? globSync(`/usr/lib/postgresql/*/bin/${name}`)[0];
  assert(path, `PostgreSQL's ${name} was not found`);
  return path;
}

/** Starts PostgreSQL with Nakama's schema. `folder` and its parent become searchable by all users. */
export async function startPostgres(folder: string): Promise<Program> {
  const initdb = postgresProgram("initdb");
  const data = join(folder, "postgres", "data");
  mkdirSync(dirname(data));
  // PostgreSQL refuses to run as root.
  for (const each of [dirname(folder), folder]) chmodSync(each, 0o711);
  await succeed("chown", ["nobody", dirname(data)]);
  const asNobody = ["--reuid=nobody", "--regid=nogroup", "--clear-groups"];
  await succeed("setpriv", [...asNobody, initdb, "--username=nakama", "--auth=trust", "--no-sync", data], { cwd: "/" });
  const command = [join(dirname(initdb), "postgres"), "-D", data, "-k", "", "-h", "127.0.0.1"];
  const postgres = new Program("setpriv", [...asNobody, ...command], { cwd: "/" });
  await prints(postgres, /ready to accept connections/);
  await succeed(NAKAMA, ["migrate", "up", ...DATABASE], withoutTelemetry(folder));
  return postgres;
}

/** `modules` is the plugin's folder. */
export function launchNakama(folder: string, modules: string, ...flags: readonly string[]): Program {
  const socket = ["--socket.address", "127.0.0.1", "--socket.port", `${PORT}`];
  const admin = ["--console.address", "127.0.0.1", "--console.port", `${PORT + 1}`];
  const args = [...DATABASE, ...socket, ...admin, "--runtime.path", modules, ...flags];
  return new Program(NAKAMA, args, withoutTelemetry(folder));
}

export const settings = (...entries: readonly string[]): string[] =>
  entries.flatMap((entry) => ["--runtime.env", entry]);

/** The example's client, whose input stays open. */
export class Player {
  output = "";
  readonly name: string;
  readonly #child;

  constructor(args: readonly string[] = [], name: string = randomUUID()) {
    this.name = name;
    const env = { ...process.env, NAKAMA_URL, PLAYER: name };
    this.#child = spawn(process.execPath, [join(NAKAMA_EXAMPLE, "client.ts"), ...args], { env });
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream.on("data", (text) => (this.output += text));
  }

  /** Starts another client for the same user. */
  again(...args: readonly string[]): Player {
    return new Player(args, this.name);
  }

  say(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  async reads(pattern: RegExp): Promise<string> {
    await eventually(() => assert.match(this.output, pattern));
    return pattern.exec(this.output)?.[0] ?? "";
  }

  /** The game keeps the seat for a while. */
  drop(): void {
    this.#child.kill();
  }

  /** The client exits once the game has closed the connection. */
  leave(): void {
    this.#child.stdin.on("error", () => {}).end("/quit\n");
  }
}

export const pair = (): [Player, Player] => [new Player(), new Player()];
export const allRead = (players: readonly Player[], pattern: RegExp): Promise<string[]> =>
  Promise.all(players.map((player) => player.reads(pattern)));

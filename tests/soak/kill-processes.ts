/**
 * Sends SIGKILL to the control plane, the node agent or a game, at random and under write load. Fails if an acknowledged write is lost,
 * a match ends whose game was not killed, or a process is left without a GameServer. Needs Linux and bash.
 *
 * npm run test:soak -- kill-processes [--kills 1000] [--seed 1] [--dist FOLDER]. Ctrl-C skips to the final checks.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, openSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { connect } from "#local/connection.ts";
import { changeImages } from "#operations/images.ts";
import { systemClock } from "#runtime/clock.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { askSocket } from "#tests/process-harness/api.ts";
import { isAlive, killAll, processesOf, type RunningProcess } from "#tests/process-harness/processes.ts";
import { Writer } from "./checked-writer.ts";

const { values: flags } = parseArgs({
  options: {
    kills: { type: "string", default: "1000" },
    seed: { type: "string", default: "1" },
    dist: { type: "string", default: join(import.meta.dirname, "../../dist") },
  },
});
assert(/^[1-9]\d*$/.test(flags.kills), `--kills must be a positive integer, got ${flags.kills}`);

const REPLICAS = 8;
const MIN_MATCHES = 1;
const MAX_MATCHES = 4;
const AGONES = "/apis/agones.dev/v1/namespaces/default";
/** A game that is cheap to start. It has a child process, which must not outlive it. */
const GAME = String.raw`sleep 1000001 &
ready() {
  exec 3<>/dev/tcp/127.0.0.1/$AGONES_SDK_HTTP_PORT || return
  printf 'POST /ready HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}' >&3
  read -r _ code _ <&3 && [ "$code" = 200 ]
}
until (ready); do sleep 0.5; done
exec sleep 1000000`;

const home = mkdtempSync(join(tmpdir(), "stadion-kill-"));
const dataDir = join(home, "data");
const apiSocket = join(dataDir, "api.sock");
process.once("exit", (code) => {
  killAll([controlPlane, nodeAgent].filter(({ pid }) => pid && isAlive(pid)));
  killAll(processesOf(dataDir));
  if (code === 0) rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  else console.error(`Failed. Data and logs are in ${home}`);
});

/** Restarted here instead of by the supervisor, whose back-off would add 10 s to each kill. */
class Component {
  readonly #args: readonly string[];
  readonly #log: number;
  #child: ChildProcess;

  constructor(name: string, ...args: readonly string[]) {
    this.#args = [join(flags.dist, `${name}.mjs`), `--data-dir=${dataDir}`, ...args];
    this.#log = openSync(join(home, `${name}.log`), "a");
    this.#child = this.#spawn();
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  async killAndRestart(): Promise<void> {
    this.#child.kill("SIGKILL");
    await once(this.#child, "exit");
    this.#child = this.#spawn();
  }

  #spawn(): ChildProcess {
    const env = { ...process.env, NODE_COMPILE_CACHE: join(home, "cache") };
    const child = spawn(process.execPath, this.#args, { env, detached: true, stdio: ["ignore", this.#log, this.#log] });
    return child.once("exit", () => assert(child.killed, `${this.#args[0]} exited by itself`));
  }
}

async function retry<T>(attempt: () => T | Promise<T>): Promise<T> {
  for (const deadline = performance.now() + 120_000; ; await sleep(100)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

async function api<T>(path: string, method = "GET", body?: object): Promise<T> {
  const response = await askSocket(apiSocket, { path, method, body });
  assert(response.code < 300, JSON.stringify(response));
  return response.body as T;
}

const listServers = async (): Promise<GameServer[]> =>
  (await api<{ items: GameServer[] }>(`${AGONES}/gameservers`)).items;
const podProcesses = (): RunningProcess[] => processesOf(dataDir).filter(({ environment }) => environment.STADION_RUN);
const games = (): RunningProcess[] => podProcesses().filter(({ command }) => command.join(" ") === "sleep 1000000");
const serverName = ({ environment }: RunningProcess): string => environment.HOSTNAME ?? "";

const controlPlane = new Component("control-plane", "--api-port=0", "--allocator-port=0", "--metrics-port=0");
const nodeAgent = new Component("node-agent");
const random = seededRandom(Number(flags.seed));
const writers = ["a", "b"].map((name) => new Writer(apiSocket, name));
const total = (count: "acknowledged" | "interrupted"): number => writers.reduce((sum, each) => sum + each[count], 0);
/** The process of each acknowledged allocation whose game has not been killed. */
const matches = new Map<string, number>();
const kills = { controlPlane: 0, nodeAgent: 0, game: 0 };
const allocations: string[] = [];
let isStopping = false;
process.on("SIGINT", () => {
  isStopping = true;
});

async function verifyMatches(): Promise<void> {
  const servers = await retry(listServers);
  for (const [name, pid] of matches) {
    assert.equal(servers.find(({ metadata }) => metadata.name === name)?.status?.state, "Allocated", `lost ${name}`);
    assert(isAlive(pid), `the game of ${name} ended`);
  }
}

async function allocate(): Promise<void> {
  const { status } = await api<{ status: { gameServerName?: string } }>(
    "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations",
    "POST",
    { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", spec: {} },
  );
  const name = status.gameServerName;
  if (!name) return;
  const game = games().find((each) => serverName(each) === name);
  if (game) matches.set(name, game.pid);
  allocations.push(name);
}

/** One kill in four does not wait for the previous restart, so it can hit recovery. */
async function killOne(): Promise<void> {
  const target = random() * 3;
  const waits = random() < 0.75;
  await sleep(random() * 100);
  if (target < 1) {
    if (waits) {
      const enough = total("acknowledged") + 1 + random() * 10;
      await verifyMatches();
      if (matches.size < MAX_MATCHES && (await isAgentReady())) await allocate();
      await retry(() => assert(isStopping || total("acknowledged") >= enough, "writes have stalled"));
    }
    await controlPlane.killAndRestart();
    kills.controlPlane++;
  } else if (target < 2) {
    if (waits) await retry(async () => assert(await isAgentReady(), "the node agent is not ready"));
    await nodeAgent.killAndRestart();
    kills.nodeAgent++;
  } else {
    const position = random();
    const game = await retry(() => {
      const running = games();
      return running[Math.floor(position * running.length)] ?? assert.fail("no game is running");
    });
    if (matches.has(serverName(game))) await verifyMatches();
    matches.delete(serverName(game));
    killAll([game]);
    kills.game++;
  }
}

async function isAgentReady(): Promise<boolean> {
  const response = await askSocket(join(dataDir, "agent.sock"), { path: "/healthz" }).catch(() => undefined);
  return (response?.body as { ready?: boolean } | undefined)?.ready === true;
}

/** Each GameServer has exactly one game and one child, and no other game process exists. */
async function verifyProcesses(replicas: number): Promise<void> {
  const servers = await listServers();
  assert.equal(servers.length, replicas);
  for (const { status } of servers) assert.match(status?.state ?? "", /^(Ready|Allocated)$/);
  const names = servers.map(({ metadata }) => metadata.name);
  const running = podProcesses();
  assert.deepEqual(
    running.filter((each) => !names.includes(serverName(each))),
    [],
  );
  assert.deepEqual(
    running
      .filter(({ command }) => command[0] === "sleep")
      .map(serverName)
      .sort(),
    [...names, ...names].sort(),
  );
}

const containers = [{ name: "game", image: "soak" }];
const template = { spec: { health: { disabled: true }, template: { spec: { containers } } } };
await retry(listServers);
await changeImages(connect(dataDir, systemClock).client, () => ({ soak: { command: ["/bin/bash", "-c", GAME] } }));
await api(`${AGONES}/fleets`, "POST", {
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: { name: "soak" },
  spec: { replicas: REPLICAS, template },
});
await retry(() => verifyProcesses(REPLICAS));

const load = writers.map(async (writer, index) => {
  const stream = seededRandom(Number(flags.seed) + index + 1);
  while (!isStopping) await sleep((await writer.step(stream)) ? stream() * 40 : 100);
});
let done = 0;
const summary = (): string =>
  `${done} kills ${JSON.stringify(kills)}, ${total("acknowledged")} writes acknowledged, ${total("interrupted")} interrupted, ${allocations.length} allocations`;
while (done < Number(flags.kills) && !isStopping) {
  // Keep matches running throughout, even when kills come faster than servers become Ready.
  await retry(async () => {
    if (matches.size < MIN_MATCHES) await allocate();
    assert(matches.size >= MIN_MATCHES, "no server can be allocated");
  });
  await killOne();
  if (++done % 25 === 0) console.log(summary());
}
isStopping = true;
await Promise.all(load);
await retry(() => verifyProcesses(REPLICAS));
await verifyMatches();
assert.equal(new Set(allocations).size, allocations.length, "a server was allocated twice");
for (const writer of writers) await writer.verifyAll();
await api(`${AGONES}/fleets/soak`, "DELETE");
await retry(() => verifyProcesses(0));
console.log(`Passed with seed ${flags.seed}: ${summary()}`);
process.exit(0);

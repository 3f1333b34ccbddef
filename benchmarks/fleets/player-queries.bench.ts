/**
 * What `--players-command` and its two limits cost on a local cluster with 50 matches of a tiny game, or `--servers N`. The command
 * is `quakestat | jq`, so both must be installed. Baseline: the same fleet without the flags. The two alternate `--runs` times.
 *
 * - `player-queries-cpu`: CPU time in one minute, of the wrappers, their queries and the node agent, which serves the SDK calls.
 * - `player-queries-memory`: the mean private memory of the wrappers and their queries in that minute.
 * - `wrapper-memory`, with `--baseline FOLDER`: the same for wrappers without the flags, against those of that checkout.
 */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { attempt } from "#api/meta/attempt.ts";
import { connect } from "#local/connection.ts";
import { systemClock } from "#runtime/clock.ts";
import { childrenOf } from "#supervision/process-tree.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { processesOf } from "#tests/process-harness/processes.ts";
import { compile, inFolder, privateMemory, processorMs, ROOT, RunningCluster, START, until } from "../cluster.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, median } from "../figure.ts";

const QUERY = "quakestat -json -q3s 127.0.0.1:$PORT | jq -e '.[0].numplayers'";
const FLAGS = [`--players-command=${QUERY}`, "--max-empty-seconds=3600", "--max-silent-seconds=3600"];
/** Lets Node.js give back the memory of its start. */
const SETTLE_MS = 30_000;
const SAMPLES = 60;
const TIMEOUT_MS = 600_000;

interface Usage {
  readonly cpuMs: number;
  readonly mb: number;
}

export const benchmark: Benchmark = async (report, { servers: [servers = 50] = [], runs = 1, baseline }) => {
  if (!onPath("quakestat") || !onPath("jq")) throw new BenchmarkSkipped("needs quakestat (from qstat) and jq");
  const results: Record<"queried" | "plain" | "earlier", Usage[]> = { queried: [], plain: [], earlier: [] };
  const add = async (name: keyof typeof results, checkout: string, flags: readonly string[] = []): Promise<void> => {
    const usage = await inFolder((folder) => measure(folder, servers, [join(checkout, "dist/wrap.mjs"), ...flags]));
    results[name].push(usage);
    report(`${name}: ${usage.cpuMs.toFixed()} ms of CPU time, ${usage.mb.toFixed(1)} MB`);
  };
  for (let run = 0; run < runs; run++) {
    await add("plain", ROOT);
    await add("queried", ROOT, FLAGS);
    if (baseline) await add("earlier", baseline);
  }
  const compare = (key: keyof Usage, own: readonly Usage[], other: readonly Usage[]) => ({
    value: median(own.map((each) => each[key])),
    against: median(other.map((each) => each[key])),
  });
  const { queried, plain, earlier } = results;
  const figures: Figure[] = [
    { name: "player-queries-cpu", ...compare("cpuMs", queried, plain), unit: "ms", target: null },
    { name: "player-queries-memory", ...compare("mb", queried, plain), unit: "MB", target: null },
  ];
  if (baseline) figures.push({ name: "wrapper-memory", ...compare("mb", plain, earlier), unit: "MB", target: 1.01 });
  return figures;
};

async function measure(folder: string, replicas: number, wrapper: readonly string[]): Promise<Usage> {
  const game = compile(join(import.meta.dirname, "echo/quake.c"), folder);
  await using cluster = await RunningCluster.start([...START, "--no-quick-start"], join(folder, "data"));
  await using cleanUp = new AsyncDisposableStack();
  const { client, close } = connect(cluster.dataDir, systemClock);
  cleanUp.defer(close);
  const command = [process.execPath, ...wrapper, "--ready-on-port", "--", game];
  const stadion = [join(ROOT, "tools/stadion.mjs"), "--data-dir", cluster.dataDir];
  await promisify(execFile)(process.execPath, [...stadion, "images", "add", "game", "--", ...command]);
  const spec = {
    ports: [{ name: "default", containerPort: 7654 }],
    health: { initialDelaySeconds: TIMEOUT_MS / 1000 },
    counters: { players: { count: 0, capacity: 8 } },
    template: { spec: { containers: [{ name: "game", image: "game" }] } },
  };
  const fleet = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name: "game" } };
  await cluster.create("/apis/agones.dev/v1/namespaces/default/fleets", {
    ...fleet,
    spec: { replicas, template: { spec } },
  });
  await until(async () => (await client.get(FLEETS, "default", "game")).status?.readyReplicas === replicas, TIMEOUT_MS);
  for (let count = 0; count < replicas; count++)
    await cluster.create("/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations", {
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      spec: { selectors: [{ matchLabels: { "agones.dev/fleet": "game" } }] },
    });
  await systemClock.sleep(SETTLE_MS);

  const wrappers = processesOf(folder).flatMap(({ pid, command }) => (command[1] === wrapper[0] ? pid : []));
  const agent = cluster.pid("node-agent");
  const cpuMs = (): number => sum(wrappers.map((pid) => processorMs(pid) + childrenMs(pid))) + processorMs(agent);
  const treeOf = (pid: number): number[] => [pid, ...childrenOf(pid).flatMap(treeOf)];
  const [start, before] = [performance.now(), cpuMs()];
  const samples: number[] = [];
  while (samples.length < SAMPLES) {
    // A query's processes can exit at any moment.
    samples.push(sum(wrappers.flatMap(treeOf).map((pid) => attempt(() => privateMemory(pid)) || 0)));
    await systemClock.sleep(Math.max(0, start + samples.length * 1000 - performance.now()));
  }
  const usage = { cpuMs: ((cpuMs() - before) * 60_000) / (performance.now() - start), mb: sum(samples) / SAMPLES };
  const { items } = await client.list(GAMESERVERS, { namespace: "default" });
  const matches = items.filter(({ status }) => status?.state === "Allocated").length;
  if (matches !== replicas || wrappers.length !== replicas)
    throw new Error(`expected ${replicas} matches, found ${matches} with ${wrappers.length} wrappers`);
  return usage;
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

/** The CPU time of a process's children that have exited (proc(5), `stat`; a tick is 10 ms). */
function childrenMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /, "")
    .split(" ");
  return (Number(fields[13]) + Number(fields[14])) * 10;
}

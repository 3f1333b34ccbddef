/**
 * The CPU time of one sample of memory and CPU, against the time between two. The target is 2% of a core for 200 servers.
 * Each server is a start script with an idle game, below a real keeper and beside its reader. `sample-large-game` is the same
 * for one game of 256 MiB whose pages are all walked, as those of a game above its limit are. It uses `--servers`.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLinuxProcessHost } from "#local-kube/node/process/linux-process-host.ts";
import type { HostProcess } from "#local-kube/node/process/process-host.ts";
import { ProcessMeter } from "#local-kube/node/usage/process-meter.ts";
import { SAMPLE_MS } from "#local-kube/node/usage/usage-monitor.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type Benchmark, BenchmarkSkipped, type Figure } from "../figure.ts";

const SAMPLES = 20;
const IDLE = ["/bin/sh", "-c", "sleep 600; exit"];
const LARGE = [process.execPath, "-e", "globalThis.kept = Buffer.alloc(256 << 20, 1); setTimeout(() => {}, 600_000)"];

async function measure(name: string, command: readonly string[], count: number, isExact: boolean): Promise<Figure> {
  const [host, meter] = [createLinuxProcessHost({ clock }), new ProcessMeter(() => false)];
  const folder = await mkdtemp(join(tmpdir(), "stadion-usage-"));
  const games: HostProcess[] = [];
  // The games' handles do not keep this process alive.
  const alive = setInterval(() => {}, SAMPLE_MS);
  try {
    const environment = { PATH: process.env.PATH ?? "" };
    for (let at = 0; at < count; at++)
      games.push(await host.spawn({ runFile: join(folder, `${at}`), command, environment, workingDirectory: folder }));
    const runs = games.map(({ identity }) => ({ keeper: identity, needsExact: () => isExact }));
    const sample = async (times: number): Promise<void> => {
      for (let at = 0; at < times; at++) await Promise.all([meter.sample(runs), clock.sleep(SAMPLE_MS / 10)]);
    };
    await clock.sleep(2 * SAMPLE_MS);
    await sample(SAMPLES / 2);
    const before = process.cpuUsage();
    await sample(SAMPLES);
    const { user, system } = process.cpuUsage(before);
    return { name, value: (user + system) / 1000 / SAMPLES, unit: "ms", against: SAMPLE_MS, target: 0.02 };
  } finally {
    for (const game of games) game.kill();
    await Promise.all(games.map(({ ended }) => ended));
    clearInterval(alive);
    await rm(folder, { recursive: true, force: true });
  }
}

export const benchmark: Benchmark = async (_, { servers = [200] }) => {
  if (process.platform !== "linux") throw new BenchmarkSkipped("memory and CPU are sampled only on Linux");
  const figures: Figure[] = [];
  for (const count of servers) figures.push(await measure(`sample-${count}`, IDLE, count, false));
  return [...figures, await measure("sample-large-game", LARGE, 1, true)];
};

/**
 * The forwarder with the limits that it has beside a game with limits, 30m of CPU and 16 MiB, in front of a real node SDK server.
 * Needs Go, and root on Linux. It takes about six minutes. `--baseline` also measures another checkout's forwarder.
 *
 * In each phase of `LOADS`, a player also joins every second. After a few seconds, the node SDK server is stopped for a time.
 * - `PHASE-cpu`: CPU time for each second before the outage, against the limit.
 * - `PHASE-backlog`: time from the outage's end until the last slow call has ended, against 10 s. A slow call takes over a second.
 * - `PHASE-lost-joins`: players who are not stored 15 s after the outage, against all who have joined.
 * - `PHASE-failed`: calls that failed, against all calls. In a long outage, the oldest polls give way.
 * - `PHASE-memory`: the container's peak, in MiB, against its limit.
 *
 * Phase `ceiling` has one kind of call at a time:
 * - `KIND-cpu`: CPU time for one of a series of evenly spaced calls, against the limit for a second. The inverse ratio is the ceiling.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, mkdtempSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { type NodeWithGame, SERVER_HOST, startNodeWithGame } from "#tests/system/forwarder/node-with-game.ts";
import { compileForwarder, GO, goVersion } from "../../tools/images/runner.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, selectPhases, withBaseline } from "../figure.ts";
import { type CallKind, ForwarderGame } from "./forwarder-game.ts";
import { LimitedContainer } from "./limited-container.ts";

const MILLICORES = 30;
const MEMORY_MIB = 16;
const STEADY_MS = 5000;
const RECOVERY_MS = 15_000;
const SLOW_MS = 1000;

/** Calls a second. */
type Rates = Readonly<Partial<Record<CallKind, number>>>;

interface Load {
  readonly rates: Rates;
  readonly outageSeconds: number;
}

const LOADS: Readonly<Record<string, Load>> = {
  "pings-60": { rates: { ping: 60 }, outageSeconds: 8 },
  "pings-10": { rates: { ping: 10 }, outageSeconds: 13 },
  "polls-10": { rates: { poll: 10, ping: 1 }, outageSeconds: 13 },
  "grpc-polls-10": { rates: { grpcPoll: 10, ping: 1 }, outageSeconds: 13 },
  "labels-5": { rates: { label: 5, ping: 1 }, outageSeconds: 13 },
  "pings-and-polls": { rates: { ping: 60, poll: 10 }, outageSeconds: 20 },
};
const CEILING_RATES: Rates = { ping: 60, poll: 20, grpcPoll: 20, label: 10 };

interface Rig {
  readonly container: LimitedContainer;
  readonly node: NodeWithGame;
  readonly game: ForwarderGame;
}

export const benchmark: Benchmark = async (report, options) => {
  const phases = selectPhases([...Object.keys(LOADS), "ceiling"], options);
  if (process.platform !== "linux" || process.getuid?.() !== 0 || !goVersion())
    throw new BenchmarkSkipped(`needs ${GO}, and root on Linux`);
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-forwarder-load-"));
  const measure = async (): Promise<Figure[]> => {
    const figures: Figure[] = [];
    for (const phase of phases) {
      report(phase);
      const load = LOADS[phase];
      if (load) figures.push(...(await withRig(folder.path, (rig) => carry(rig, phase, load))));
      else
        for (const [kind, rate] of entriesOf(CEILING_RATES))
          figures.push(await withRig(folder.path, (rig) => cost(rig, kind, rate)));
    }
    return figures;
  };
  compileForwarder(folder.path);
  const own = await measure();
  if (!options.baseline) return own;
  const compile = `(await import("./tools/images/runner.ts")).compileForwarder(process.argv[1])`;
  execFileSync(process.execPath, ["--input-type=module", "--eval", compile, folder.path], { cwd: options.baseline });
  return withBaseline(own, await measure());
};

const entriesOf = (rates: Rates) => Object.entries(rates) as [CallKind, number][];

async function withRig<T>(folder: string, use: (rig: Rig) => Promise<T>): Promise<T> {
  const ports = { grpcPort: await freePort(), httpPort: await freePort() };
  const spec = { lists: { players: { capacity: 1000n, values: [] } } };
  await using node = await startNodeWithGame(mkdtempSync(join(folder, "node-")), ports, spec);
  await node.start();
  const args = [SERVER_HOST, `${ports.grpcPort}`, `${ports.httpPort}`];
  await using container = new LimitedContainer(join(folder, "forwarder"), args, MEMORY_MIB);
  await retry(() => once(connect(ports.httpPort, "127.0.0.1").end(), "close"));
  container.limitCpu(MILLICORES);
  using game = new ForwarderGame(ports);
  const result = await use({ container, node, game });
  if (!container.program.isRunning) throw new Error(`the forwarder has ended: ${container.program.err}`);
  return result;
}

async function carry({ container, node, game }: Rig, phase: string, { rates, outageSeconds }: Load): Promise<Figure[]> {
  for (const [kind, rate] of entriesOf({ ...rates, join: 1 })) game.repeat(kind, rate);
  await sleep(1000);
  const before = container.cpuMs;
  await sleep(STEADY_MS);
  const cpuMs = ((container.cpuMs - before) / STEADY_MS) * 1000;
  await node.stop("SIGTERM");
  await sleep(outageSeconds * 1000);
  await node.start();
  const backAt = performance.now();
  await sleep(RECOVERY_MS);
  game.stop();
  await sleep(2 * SLOW_MS);

  const { calls } = game;
  const slowEnds = calls.map(({ startedAt, endedAt = performance.now() }) =>
    endedAt - startedAt > SLOW_MS ? endedAt : 0,
  );
  const joins = calls.filter(({ kind }) => kind === "join").length;
  const stored = (await node.get()).status?.lists?.players?.values?.length ?? 0;
  const failed = calls.filter(({ isOk }) => isOk === false).length;
  const backlogMs = Math.max(backAt, ...slowEnds) - backAt;
  return [
    { name: `${phase}-cpu`, value: cpuMs, unit: "ms", against: MILLICORES, target: 1 },
    { name: `${phase}-backlog`, value: backlogMs, unit: "ms", against: 10_000, target: 1 },
    { name: `${phase}-lost-joins`, value: joins - stored, unit: "players", against: joins, target: 0 },
    { name: `${phase}-failed`, value: failed, unit: "requests", against: calls.length, target: null },
    { name: `${phase}-memory`, value: container.peakMib, unit: "MB", against: MEMORY_MIB, target: null },
  ];
}

async function cost({ container, game }: Rig, kind: CallKind, rate: number): Promise<Figure> {
  const done = (): number => game.calls.filter(({ isOk }) => isOk).length;
  game.repeat(kind, rate);
  await sleep(1000);
  const [cpuMs, calls] = [container.cpuMs, done()];
  await sleep(2 * STEADY_MS);
  const value = (container.cpuMs - cpuMs) / (done() - calls);
  return { name: `${kind}-cpu`, value, unit: "ms", against: MILLICORES, target: null };
}

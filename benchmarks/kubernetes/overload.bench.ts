/**
 * Allocation beyond capacity, on a real API server with the chart's settings, 2,000 Ready servers (`--servers`) and no controller.
 * Every caller cancels after one second. A server is leaked if it became Allocated and no caller received it.
 *
 * `--phases` selects from the product of these:
 * - `api-` calls the aggregated API as an administrator, so every request reaches Stadion. `account-` calls it as a service account, whose
 *   requests API Priority and Fairness may queue or refuse. `grpc-` calls the allocators with mTLS.
 * - `deadline`: 600 callers at once, which state their deadline (`?timeout=1s` or `grpc-timeout`). Leaked servers, against callers.
 * - `disconnect`: the same without stating it.
 * - `sustained`: 1, 2, 5 and 20 times the unloaded rate, which is that of 32 callers without a deadline, for up to 3 s each. Leaked
 *   servers against requests, and the time per served request against the best of the four.
 *
 * With `--baseline`, that checkout's figures follow with the prefix `baseline-`.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { listAll } from "#kube/list-all.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, selectPhases, withBaseline } from "../figure.ts";
import { atRate, Callers, type Outcome } from "./callers.ts";
import { Installation } from "./installation.ts";
import { FLEET_SELECTOR, readyServer } from "./objects.ts";
import { formatCounts, readUsage, settledUsage, usageSince } from "./usage.ts";

const BURST = 600;
const DEADLINE_MS = 1000;
const UNLOADED_CALLERS = 32;
const OVERLOAD_FACTORS = [1, 2, 5, 20];
const MAX_SUSTAINED_SECONDS = 3;
const ABANDONED_LABEL = "stadion.dev/abandoned";
const PATHS = ["api", "account", "grpc"];
const PHASES = PATHS.flatMap((path) => ["deadline", "disconnect", "sustained"].map((load) => `${path}-${load}`));

type Report = (progress: string) => void;

export const benchmark: Benchmark = async (report, options) => {
  const phases = selectPhases(PHASES, options);
  const [servers = 2000] = options.servers ?? [];
  const figures = await measure(ROOT, servers, phases, report);
  if (!options.baseline) return figures;
  const baseline = await measure(options.baseline, servers, phases, (progress) => report(`baseline: ${progress}`));
  return withBaseline(figures, baseline);
};

const measure = (checkout: string, servers: number, phases: readonly string[], report: Report): Promise<Figure[]> =>
  inFolder(async (folder) => {
    await using installation = await Installation.open(checkout, folder);
    report(`creating ${servers} Ready servers`);
    await msPerOperation(servers, 16, (index) => installation.client.create(GAMESERVERS, readyServer(index)));
    await installation.startExtensions();
    const figures: Figure[] = [];
    for (const path of PATHS) {
      const selected = phases.filter((phase) => phase.startsWith(path));
      if (selected.length === 0) continue;
      using callers = await connect(installation, path);
      const rounds = new Rounds(installation, callers, servers, report);
      await rounds.unloaded(`${path}-warm-up`, Math.min(100, servers));
      for (const phase of selected)
        figures.push(...(await (phase.endsWith("sustained") ? rounds.sustained(phase) : rounds.burst(phase))));
    }
    return figures;
  });

async function connect(installation: Installation, path: string): Promise<Callers> {
  if (path === "grpc") return Callers.grpc(installation, await installation.start("allocator"));
  const { kubeconfig } = installation.controlPlane;
  return Callers.aggregated(path === "api" ? kubeconfig : await installation.matchmakerKubeconfig());
}

/** Each round starts and ends with every server Ready. */
class Rounds {
  readonly #installation: Installation;
  readonly #callers: Callers;
  readonly #servers: number;
  readonly #report: Report;

  constructor(installation: Installation, callers: Callers, servers: number, report: Report) {
    this.#installation = installation;
    this.#callers = callers;
    this.#servers = servers;
    this.#report = report;
  }

  async burst(phase: string): Promise<Figure[]> {
    const deadline = { ms: DEADLINE_MS, sent: phase.endsWith("deadline") };
    const { leaked } = await this.#run(phase, () =>
      Promise.all(Array.from({ length: BURST }, () => this.#callers.allocate(deadline))),
    );
    return [
      {
        name: `${phase}-leaked`,
        value: leaked,
        unit: "servers",
        against: BURST,
        target: (deadline.sent ? 2 : 30) / BURST,
      },
    ];
  }

  /** Returns the milliseconds per served request. */
  async unloaded(name: string, count: number): Promise<number> {
    const { served, ms } = await this.#run(name, async () => {
      const outcomes: Outcome[] = [];
      await msPerOperation(count, UNLOADED_CALLERS, async () => outcomes.push(await this.#callers.allocate()));
      return outcomes;
    });
    return ms / served;
  }

  async sustained(phase: string): Promise<Figure[]> {
    const unloadedMs = await this.unloaded(`${phase}, unloaded`, Math.ceil(this.#servers / 5));
    const capacity = 1000 / unloadedMs;
    // Ends before the servers run out.
    const seconds = Math.min(MAX_SUSTAINED_SECONDS, (0.6 * this.#servers) / capacity);
    const rounds = [];
    for (const factor of OVERLOAD_FACTORS) {
      const name = `${phase}-${factor}x`;
      const load = () =>
        atRate(factor * capacity, seconds, () => this.#callers.allocate({ ms: DEADLINE_MS, sent: true }));
      const { requests, served, leaked } = await this.#run(name, load);
      rounds.push({ name, requests, leaked, msEach: (1000 * seconds) / Math.max(served, 1) });
    }
    const peakMs = Math.min(...rounds.map(({ msEach }) => msEach));
    return rounds.flatMap(({ name, requests, leaked, msEach }): Figure[] => [
      { name: `${name}-leaked`, value: leaked, unit: "servers", against: requests, target: 0.01 },
      { name: `${name}-per-served`, value: msEach, unit: "ms", against: peakMs, target: 1 / 0.7 },
    ]);
  }

  async #run(name: string, load: () => Promise<readonly Outcome[]>) {
    const { client } = this.#installation;
    const before = await readUsage(this.#installation);
    const closedBefore = this.#callers.closedConnections;
    const started = performance.now();
    const outcomes = await load();
    const ms = performance.now() - started;
    const { requests, conflicts, cpuMs } = usageSince(before, await settledUsage(this.#installation));
    const received = outcomes.flatMap((outcome) => (outcome.type === "served" ? [outcome.name] : []));
    const served = new Set(received);
    if (served.size < received.length) throw new Error(`${name}: a server was given to two callers`);
    const reasons = outcomes.flatMap((outcome) => (outcome.type === "refused" ? [outcome.reason] : []));
    const refusals = new Map([...Map.groupBy(reasons, String)].map(([reason, { length }]) => [reason, length]));
    const allocated = (await listAll(client, GAMESERVERS)).items.filter(({ status }) => status?.state === "Allocated");
    const leaked = allocated.filter(({ metadata }) => !served.has(metadata.name ?? ""));
    const labelled = (servers: readonly GameServer[]): number =>
      servers.filter(({ metadata }) => metadata.labels?.[ABANDONED_LABEL] !== undefined).length;
    this.#report(
      [
        `${name}: ${outcomes.length} requests in ${(ms / 1000).toFixed(1)} s`,
        `served ${served.size} (${((1000 * served.size) / ms).toFixed(0)} a second), refused ${reasons.length} (${formatCounts(refusals)}), timed out ${outcomes.length - served.size - reasons.length}`,
        `leaked ${leaked.length}, of which ${labelled(leaked)} labelled abandoned; served but labelled ${labelled(allocated) - labelled(leaked)}`,
        `closed connections ${this.#callers.closedConnections - closedBefore}; conflicts: ${formatCounts(conflicts)}`,
        `API requests: ${formatCounts(requests)}`,
        `CPU ms: ${formatCounts(cpuMs)}`,
      ].join("\n    "),
    );
    await msPerOperation(allocated.length, 16, (index) => {
      const { metadata, status, ...server } = allocated[index] as GameServer;
      return client.update(GAMESERVERS, {
        ...server,
        metadata: { ...metadata, labels: FLEET_SELECTOR },
        status: { ...status, state: "Ready" },
      });
    });
    await settledUsage(this.#installation);
    return { requests: outcomes.length, served: served.size, leaked: leaked.length, ms };
  }
}

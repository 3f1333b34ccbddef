/**
 * One fleet on a real API server with the chart's settings, and simulated nodes and games, at each size in `--servers` (default
 * 1000,10000). Request counts are those of Stadion's programs, including Events. Details by verb and resource go to standard error.
 *
 * After the fleet has scaled up, `--phases` selects from:
 * - `churn`: eight matches a second through the aggregated API, each allocated, ended and replaced. Requests against matches, and the
 *   allocation p50 against that of a GameServer PUT during the same time. The API server's CPU time includes the simulation's requests.
 * - `burst`: five times 40 gRPC calls at once, with mTLS, to two allocators. Conflicts against allocations, and the controller's CPU time for a burst.
 * - `scrape`: the controller's CPU time for each of 500 reads of its metrics.
 * - `sustained`: 32 such callers allocate half of the fleet. The time for each, against PUTs by as many callers. Then all those matches end,
 *   and the time to replace each one is the limit on matches a second. The PUTs are also timed with field tracking.
 * - `rollout`: a rolling update of the whole fleet. Requests against servers.
 * - `failover`: from `kill -9` of the leading controller until a server that ended then is replaced, against the lease duration. Without
 *   this phase there is one controller and no lease, which lets request counts be measured on a busy machine.
 * - `scale-down`: to zero. Requests against servers.
 *
 * With several sizes, each `-growth` figure compares a CPU time at the largest with that at the smallest.
 * A PUT goes to a server without field tracking, like those of a fleet. `--profile FOLDER` saves each phase's CPU profiles of the API server.
 *
 * Memory is the peak resident size of any replica. With `--baseline`, that checkout runs too. Its figures have the prefix `baseline-`, and
 * are the baseline of the figures that have no other.
 *
 * The phase `beside-agones` stands alone, and needs the real Agones (`agones-release.ts`). It installs this checkout's chart, Agones' and
 * the last release's in turn, `--runs` times, in the kind of cluster that `pod-burst` uses. Each takes 2,000 servers through the scale-up,
 * `churn`, `rollout` and `scale-down`, but the last release stops after `churn`. Agones is the baseline, and requests include those of the
 * simulation and of Kubernetes.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { realAgonesVersion } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { type Component, Installation, type Replica } from "#tests/kubernetes/rig/installation.ts";
import { readyServer } from "#tests/kubernetes/rig/objects.ts";
import { SimulatedNodes } from "#tests/kubernetes/rig/simulated-nodes.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type BenchmarkOptions, type Figure, median, selectPhases, withBaseline } from "../figure.ts";
import { profileApiServer } from "./api-server-profile.ts";
import { Callers } from "./callers.ts";
import { compareLaunches } from "./launch-comparison.ts";
import { allocate, CHURN_MATCHES, LaunchSteps, timed } from "./launch-steps.ts";
import { formatCounts, peakMemory, readUsage, settledUsage, total, usageSince } from "./usage.ts";

const PHASES = ["churn", "burst", "scrape", "sustained", "rollout", "failover", "scale-down"] as const;
const BURST = 40;
const BURSTS = 5;
const SCRAPES = 500;
const CALLERS = 32;
const LEASE_MS = 15_000;
/** How much each figure may grow from the smallest size to the largest. */
const GROWTH_TARGETS = { "scale-up-cpu-per-server": 1.3, "burst-controller-cpu": 1.5, "scrape-controller-cpu": 1.5 };

type Phase = (typeof PHASES)[number];
type Tracking = "tracked" | "untracked";

interface Run {
  readonly size: number;
  readonly profile: string | undefined;
  readonly report: (progress: string) => void;
}

export const benchmark: Benchmark = async (report, options) => {
  const selected = selectPhases([...PHASES, "beside-agones"], options);
  const phases = selected.filter((each) => each !== "beside-agones");
  const compares = selected.includes("beside-agones") && (options.phases || realAgonesVersion());
  return [
    ...(phases.length > 0 ? await atEachSize(phases, report, options) : []),
    ...(compares ? await compareLaunches(report, options) : []),
  ];
};

async function atEachSize(
  phases: readonly Phase[],
  report: Run["report"],
  options: BenchmarkOptions,
): Promise<Figure[]> {
  const sizes = options.servers ?? [1000, 10_000];
  const figures: Figure[] = [];
  for (const size of sizes) {
    const run = (checkout: string, prefix: string, profile?: string) =>
      measure(checkout, phases, {
        size,
        profile,
        report: (progress) => report(`${prefix}${size} servers: ${progress}`),
      });
    const own = await run(ROOT, "", options.profile);
    figures.push(...withBaseline(own, options.baseline ? await run(options.baseline, "baseline, ") : []));
  }
  if (sizes.length === 1) return figures;
  const growth = Object.entries(GROWTH_TARGETS).flatMap(([name, target]): Figure[] => {
    const at = (size: number) => figures.find((each) => each.name === `${name}-at-${size}`);
    const [largest, smallest] = [at(Math.max(...sizes)), at(Math.min(...sizes))];
    return largest && smallest ? [{ ...largest, name: `${name}-growth`, against: smallest.value, target }] : [];
  });
  return [...figures, ...growth];
}

const measure = (checkout: string, phases: readonly Phase[], run: Run) =>
  inFolder(async (folder) => {
    await using installation = await Installation.open(checkout, folder);
    await using nodes = await SimulatedNodes.start(installation.client, run.size);
    const launch = new Launch(installation, nodes, run);
    try {
      await launch.start(phases.includes("failover") ? 2 : 1);
      await launch.scaleUp();
      for (const phase of phases) await launch[phase === "scale-down" ? "scaleDown" : phase]();
    } catch (error) {
      run.report(installation.describeReplicas());
      throw error;
    }
    return launch.figures();
  });

class Launch {
  readonly #installation: Installation;
  readonly #nodes: SimulatedNodes;
  readonly #steps: LaunchSteps;
  readonly #size: number;
  readonly #report: Run["report"];
  readonly #profile: string | undefined;
  readonly #figures: Figure[] = [];
  readonly #peaks = new Map<Component, number>();
  /** Servers outside the fleet, one for each caller, that the baseline PUTs write to. */
  readonly #probes: Readonly<Record<Tracking, GameServer[]>> = { tracked: [], untracked: [] };
  #killed: Replica | undefined;
  #allocators: readonly Replica[] | undefined;

  constructor(installation: Installation, nodes: SimulatedNodes, { size, report, profile }: Run) {
    this.#installation = installation;
    this.#nodes = nodes;
    this.#steps = new LaunchSteps(installation.client, nodes, size);
    this.#size = size;
    this.#report = report;
    this.#profile = profile;
  }

  async start(controllers: number): Promise<void> {
    for (let index = 0; index < 2 * CALLERS; index++) {
      const server = readyServer(index);
      const annotations = { ...server.metadata.annotations, "agones.dev/dev-address": "127.0.0.1" };
      const metadata = { name: `probe-${index}`, namespace: "default", annotations };
      const tracking = index < CALLERS ? "tracked" : "untracked";
      this.#probes[tracking].push(await this.#installation.client.create(GAMESERVERS, { ...server, metadata }));
    }
    await this.#installation.startExtensions();
    await this.#installation.start("controller", controllers);
  }

  async scaleUp(): Promise<void> {
    const size = this.#size;
    const { requests, cpuMs, ms } = await this.#phase("scale-up", size, () => this.#steps.scaleUp());
    const cpu = (cpuMs.get("controller") ?? 0) + (cpuMs.get("extensions") ?? 0);
    this.#add("scale-up-time", ms, "ms", 0, 0.7);
    this.#add("scale-up-requests", total(requests), "requests", size, 5);
    this.#add("scale-up-cpu-per-server", cpu / size, "ms");
  }

  async churn(): Promise<void> {
    using callers = await Callers.aggregated(await this.#installation.matchmakerKubeconfig());
    const matches = CHURN_MATCHES;
    const [allocations, puts]: [number[], number[]] = [[], []];
    const probe = async (): Promise<void> => {
      while (allocations.length < matches) await Promise.all([timed(puts, () => this.#put()), sleep(333)]);
    };
    let refusals = 0;
    const { requests, cpuMs } = await this.#phase("churn", matches, async () => {
      [refusals] = await Promise.all([this.#steps.churn(callers, allocations), probe()]);
    });
    this.#add("churn-refused", refusals, "requests", matches, 0);
    this.#add("match-requests", total(requests), "requests", matches, 10);
    this.#add("match-api-server-cpu", (cpuMs.get("kube-apiserver") ?? 0) / matches, "ms", 0, 0.6);
    this.#add("churn-allocation-p50", median(allocations), "ms", median(puts), 2);
  }

  async burst(): Promise<void> {
    using callers = await this.#grpcCallers();
    const count = Math.min(BURST, this.#size);
    let [conflicts, cpuMs] = [0, 0];
    for (let burst = 0; burst < BURSTS; burst++) {
      const names: string[] = [];
      const usage = await this.#phase("burst", count, async () => {
        names.push(...(await Promise.all(Array.from({ length: count }, () => allocate(callers)))));
      });
      conflicts += usage.conflicts.get("allocator") ?? 0;
      cpuMs += usage.cpuMs.get("controller") ?? 0;
      await this.#endMatches("replace after the burst", names);
    }
    this.#add("burst-conflicts", conflicts, "requests", BURSTS * count, 0.05);
    this.#add("burst-controller-cpu", cpuMs / BURSTS, "ms");
  }

  async scrape(): Promise<void> {
    const url = `http://127.0.0.1:${this.#leader()?.port("httpPort")}/metrics`;
    const { cpuMs } = await this.#phase("scrape", SCRAPES, async () => {
      for (let index = 0; index < SCRAPES; index++) await (await fetch(url)).text();
    });
    this.#add("scrape-controller-cpu", (cpuMs.get("controller") ?? 0) / SCRAPES, "ms");
  }

  async sustained(): Promise<void> {
    using callers = await this.#grpcCallers();
    const count = Math.ceil(this.#size / 2);
    const trackedPutMs = await msPerOperation(count, CALLERS, () => this.#put("tracked"));
    const putMs = await msPerOperation(count, CALLERS, () => this.#put());
    this.#add("sustained-put", putMs, "ms", trackedPutMs);
    const names: string[] = [];
    const { ms } = await this.#phase("sustained", count, () =>
      msPerOperation(count, CALLERS, async () => names.push(await allocate(callers))),
    );
    this.#add("sustained-allocation", ms / count, "ms", putMs, 1.25);
    this.#add("sustained-replacement", (await this.#endMatches("replace", names)) / count, "ms");
  }

  async rollout(): Promise<void> {
    const { requests } = await this.#phase("rollout", this.#size, () => this.#steps.rollOut());
    this.#add("rollout-requests", total(requests), "requests", this.#size);
  }

  async failover(): Promise<void> {
    this.#killed = this.#leader();
    const name = this.#nodes.servers.lister.list()[0]?.metadata.name ?? "";
    await this.#killed?.process.kill();
    const { ms } = await this.#phase("failover", 1, async () => {
      await this.#nodes.setState(name, "Shutdown");
      await this.#nodes.untilReady(this.#size, [name]);
    });
    this.#add("failover-time", ms, "ms", LEASE_MS);
  }

  async scaleDown(): Promise<void> {
    const { requests, ms } = await this.#phase("scale-down", this.#size, () => this.#steps.scaleDown());
    this.#add("scale-down-time", ms, "ms", 0, 0.6);
    this.#add("scale-down-requests", total(requests), "requests", this.#size, 4.2);
  }

  figures(): readonly Figure[] {
    for (const [component, peak] of this.#peaks) this.#add(`${component}-memory`, peak, "MB");
    return this.#figures;
  }

  /** Only the leading controller serves metrics. */
  #leader(): Replica | undefined {
    return this.#installation.replicas.find(({ component, port }) => component === "controller" && port("httpPort"));
  }

  #add(name: string, value: number, unit: Figure["unit"], against = 0, target: number | null = null): void {
    this.#figures.push({ name: `${name}-at-${this.#size}`, value, unit, against, target });
  }

  /** Runs `work`, which handles `count` servers. The usage includes deferred requests, but the time does not. */
  async #phase(name: string, count: number, work: () => Promise<unknown>) {
    const before = await readUsage(this.#installation);
    const started = performance.now();
    const working = work().then(() => performance.now() - started);
    const prefix = this.#profile && join(this.#profile, `${name.replaceAll(" ", "-")}-at-${this.#size}`);
    if (prefix) await profileApiServer(this.#installation.controlPlane.kubeconfig, prefix, working);
    const ms = await working;
    const usage = usageSince(before, await settledUsage(this.#installation));
    for (const { component, process } of this.#installation.replicas.filter((each) => each !== this.#killed)) {
      // Its counts are lost with it. A controller exits if a starved machine makes it miss its lease renewals.
      if (process.hasEnded) throw new Error(`${process.name} exited during the ${name} phase`);
      this.#peaks.set(component, Math.max(this.#peaks.get(component) ?? 0, Math.round(peakMemory(process))));
    }
    this.#report(
      [
        `${name}: ${count} in ${(ms / 1000).toFixed(1)} s (${((1000 * count) / ms).toFixed(1)} a second). For each:`,
        `${(total(usage.requests) / count).toFixed(2)} requests: ${formatCounts(usage.requests, count)}`,
        `conflicts: ${formatCounts(usage.conflicts, count)}`,
        `CPU ms: ${formatCounts(usage.cpuMs, count)}`,
        `peak MB so far: ${formatCounts(this.#peaks)}`,
      ].join("\n    "),
    );
    return { ...usage, ms };
  }

  /** Returns the milliseconds until all are replaced. */
  async #endMatches(phase: string, names: readonly string[]): Promise<number> {
    const { ms } = await this.#phase(phase, names.length, async () => {
      await msPerOperation(names.length, CALLERS, (index) => this.#nodes.setState(names[index] ?? "", "Shutdown"));
      await this.#nodes.untilReady(this.#size, names);
    });
    return ms;
  }

  async #grpcCallers(): Promise<Callers> {
    this.#allocators ??= await this.#installation.start("allocator", 2);
    return Callers.grpc(this.#installation, this.#allocators);
  }

  /** Always changes the object, because the API server skips a write that does not. */
  async #put(tracking: Tracking = "untracked"): Promise<void> {
    const probes = this.#probes[tracking];
    const { metadata, ...server } = probes.shift() as GameServer;
    const changes = {
      labels: { version: `${metadata.resourceVersion}` },
      managedFields: tracking === "untracked" ? [{}] : undefined,
    };
    probes.push(
      await this.#installation.client.update(GAMESERVERS, { ...server, metadata: { ...metadata, ...changes } }),
    );
  }
}

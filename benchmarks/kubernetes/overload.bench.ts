/**
 * Allocation beyond capacity, on a real API server with the chart's settings, 2,000 Ready servers (`--servers`) and no controller.
 * A server is leaked if it became Allocated and no caller received it.
 *
 * `--phases` selects from the product of these:
 * - `api-` calls the aggregated API as an administrator, so every request reaches Stadion. `account-` calls it as a service account, whose
 *   requests API Priority and Fairness may queue or refuse. `grpc-` calls the allocators with mTLS.
 * - `deadline`: 600 callers at once, which cancel after one second and say so (`?timeout=1s` or `grpc-timeout`). Leaked servers
 *   against callers, and served requests against the baseline's.
 * - `disconnect`: the same without saying so.
 * - `sustained`: 1, 2, 5 and 20 times the unloaded rate, which is that of 32 callers without a deadline, for up to 3 s each. Leaked
 *   servers against requests, and the time per served request against the best of the four.
 * - `loop`: 256 callers without a deadline join 40 Allocated servers, one request after another. The 99th percentile, against the mean.
 *   No request may fail. A service account may not send that many at once.
 * - `flood`: 300 keyed requests a second for an empty fleet, half of them with `loadSeconds`. The mean time of another fleet's
 *   allocations and confirmations, against that without the flood.
 *
 * With `--baseline`, that checkout runs on a second API server, and the two alternate. Its figures follow with the prefix `baseline-`.
 * With `--runs`, each figure is that of the median run.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { Installation } from "#tests/kubernetes/rig/installation.ts";
import { readyServer } from "#tests/kubernetes/rig/objects.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, figureLine, selectPhases, withBaseline } from "../figure.ts";
import { Callers } from "./callers.ts";
import { type Report, Rounds } from "./overload-rounds.ts";

const LOADS = { deadline: "burst", disconnect: "burst", sustained: "sustained", loop: "loop", flood: "flood" } as const;
const PHASES = ["api", "account", "grpc"]
  .flatMap((path) => Object.keys(LOADS).map((load) => `${path}-${load}`))
  .filter((phase) => phase !== "account-loop");

/** An installed checkout. */
interface Subject {
  /** Those of every run so far. */
  readonly figures: Figure[];
  run(phase: string): Promise<void>;
}

export const benchmark: Benchmark = (report, options) =>
  inFolder(async (folder) => {
    const phases = selectPhases(PHASES, options);
    const { runs = 1, servers: [servers = 2000] = [] } = options;
    await using cleanup = new AsyncDisposableStack();
    const own = await install(ROOT, folder, servers, cleanup, report);
    const baseline = options.baseline
      ? await install(options.baseline, folder, servers, cleanup, (progress) => report(`baseline: ${progress}`))
      : undefined;
    for (const phase of phases)
      for (let run = 0; run < runs; run++) {
        await own.run(phase);
        await baseline?.run(phase);
      }
    return withBaseline(medians(own.figures), medians(baseline?.figures ?? []));
  });

function medians(figures: readonly Figure[]): Figure[] {
  const ratio = ({ value, against }: Figure): number => value / (against || 1);
  return [...Map.groupBy(figures, ({ name }) => name).values()].map(
    (runs) => runs.sort((a, b) => ratio(a) - ratio(b))[Math.floor(runs.length / 2)] as Figure,
  );
}

async function install(
  checkout: string,
  folder: string,
  servers: number,
  cleanup: AsyncDisposableStack,
  report: Report,
): Promise<Subject> {
  const installation = cleanup.use(await Installation.open(checkout, mkdtempSync(join(folder, "cluster-"))));
  report(`creating ${servers} Ready servers`);
  await msPerOperation(servers, 16, (index) => installation.client.create(GAMESERVERS, readyServer(index)));
  await installation.startExtensions();
  const warmUp = async (path: string): Promise<Rounds> => {
    const rounds = new Rounds(installation, cleanup.use(await connect(installation, path)), servers, report);
    await rounds.unloaded(`${path}-warm-up`, Math.min(100, servers));
    return rounds;
  };
  const byPath = new Map<string, Promise<Rounds>>();
  const figures: Figure[] = [];
  const run = async (phase: string): Promise<void> => {
    const [path, load] = phase.split("-") as [string, keyof typeof LOADS];
    const rounds = await byPath.getOrInsertComputed(path, warmUp);
    for (const figure of await rounds[LOADS[load]](phase)) {
      report(figureLine(figure));
      figures.push(figure);
    }
  };
  return { figures, run };
}

async function connect(installation: Installation, path: string): Promise<Callers> {
  if (path === "grpc") return Callers.grpc(installation, await installation.start("allocator"));
  const { kubeconfig } = installation.controlPlane;
  return Callers.aggregated(path === "api" ? kubeconfig : await installation.matchmakerKubeconfig());
}

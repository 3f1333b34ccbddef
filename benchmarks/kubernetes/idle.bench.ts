/**
 * The CPU time of the allocators, controllers and extensions while 40 matches run (`--servers`) and nobody calls them. They run on a real
 * API server with the chart's replicas and settings, and simulated nodes and games. Nothing probes or scrapes them.
 *
 * Each figure is for one minute and all replicas of a component. A replica counts with the median of five periods, because V8 compacts its
 * heap once after the start. With `--baseline`, that checkout idles on its own API server at the same time. The target is against version 0.4.0.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { FLEETS } from "#api/agones/resources.ts";
import { type Component, Installation } from "#tests/kubernetes/rig/installation.ts";
import { FLEET_NAME, GAME } from "#tests/kubernetes/rig/objects.ts";
import { SimulatedNodes } from "#tests/kubernetes/rig/simulated-nodes.ts";
import { inFolder, ROOT } from "../cluster.ts";
import { type Benchmark, type Figure, median } from "../figure.ts";
import { processCpuMs } from "../sdk-server/process-usage.ts";
import { Callers } from "./callers.ts";

const COMPONENTS: readonly Component[] = ["allocator", "controller", "extensions"];
const PERIODS = 5;
const PERIOD_MS = 20_000;

export const benchmark: Benchmark = (report, { servers: [matches = 40] = [], baseline }) => {
  const measure = (own: Installation, other?: Installation): Promise<Figure[]> => {
    const broken = [own, other].find((each) => each?.replicas.some(({ process }) => process.hasEnded));
    if (broken) throw new Error(`a program has exited\n${broken.describeReplicas()}`);
    report(`idling for ${(PERIODS * PERIOD_MS) / 1000} s`);
    return Promise.all(
      COMPONENTS.map(async (component): Promise<Figure> => {
        const [value, against = 0] = await Promise.all([
          idleCpuMs(own, component),
          other && idleCpuMs(other, component),
        ]);
        return { name: `idle-cpu-${component}`, value, unit: "ms", against, target: 1 / 3 };
      }),
    );
  };
  report(`starting ${matches} matches`);
  return baseline
    ? withMatches(baseline, matches, (other) => withMatches(ROOT, matches, (own) => measure(own, other)))
    : withMatches(ROOT, matches, measure);
};

async function idleCpuMs({ replicas }: Installation, component: Component): Promise<number> {
  const medians = replicas
    .filter((each) => each.component === component)
    .map(async ({ process: { pid } }) => {
      const used: number[] = [];
      while (used.length < PERIODS) {
        const before = processCpuMs(pid);
        await sleep(PERIOD_MS);
        used.push(processCpuMs(pid) - before);
      }
      return median(used);
    });
  return (await Promise.all(medians)).reduce((sum, ms) => sum + (ms * 60_000) / PERIOD_MS, 0);
}

const withMatches = <T>(
  checkout: string,
  matches: number,
  use: (installation: Installation) => Promise<T>,
): Promise<T> =>
  inFolder(async (folder) => {
    await using installation = await Installation.open(checkout, folder);
    const { client } = installation;
    await using nodes = await SimulatedNodes.start(client, matches);
    await installation.startExtensions({ isProbed: false });
    await installation.start("controller");
    await installation.start("allocator");
    await client.create(FLEETS, {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name: FLEET_NAME, namespace: "default" },
      spec: { replicas: matches, template: { spec: GAME } },
    });
    await nodes.untilReady(matches);
    using callers = await Callers.aggregated(installation.controlPlane.kubeconfig);
    for (let match = 0; match < matches; match++) {
      const outcome = await callers.allocate();
      if (outcome.type !== "served") throw new Error(`an allocation failed: ${JSON.stringify(outcome)}`);
    }
    return await use(installation);
  });

/**
 * Real Pods on a one-node Kubernetes cluster. Needs what `npm run test:kubernetes` needs. `STADION_PODS` sets the size (default 60).
 *
 * - `pod-fleet`: time from creating a Fleet until all its servers are Ready.
 * - `pod-sidecar-cpu`, `pod-sidecar-memory`: the median CPU time and anonymous memory of its sidecars, 15 s later.
 *
 * Baselines: a Deployment whose Pods have the same spec but run idle containers, without probes or a host port, and an idle Node.js
 * process in the sidecar's image. With `--baseline FOLDER`, the same fleet with that checkout's SDK image instead; the controllers and
 * the game stay the same. The idle process is then reported as `pod-node-cpu` and `pod-node-memory`.
 */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Container, Pod } from "#api/core/pod.ts";
import { INSTALL_COMMAND } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry, run } from "#tests/kubernetes/pod-cluster/commands.ts";
import { fleet } from "#tests/kubernetes/pod-cluster/games.ts";
import { PAUSE_IMAGE } from "#tests/kubernetes/pod-cluster/node-daemons.ts";
import type { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { SIDECAR_FLAGS } from "../../tools/build/sidecar/command.ts";
import { type Benchmark, BenchmarkSkipped, type Figure, median } from "../figure.ts";
import { anonymousMb, cpuMs } from "./process-usage.ts";
import { buildArchive } from "./sdk-image.ts";

const PODS = Number(process.env.STADION_PODS ?? 60);
const SETTLE_MS = 15_000;

type Usage = Readonly<Record<"cpu" | "memory", number>>;
type Result = Usage & { readonly ready: number };

export const benchmark: Benchmark = async (report, { baseline }) => {
  const missing = missingRequirements();
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  return withTemporaryCluster(async (sandbox) => {
    const values = "--set=agones.ping.install=false,agones.allocator.install=false";
    await run(sandbox.inNetwork([...INSTALL_COMMAND, "--wait", values]));
    const spec = await warmUp(sandbox);
    const image = spec.initContainers?.[0]?.image ?? "";
    const node = await idleNode(sandbox, image);
    report(`starting ${PODS} game servers`);
    const own = await measureFleet(sandbox);
    await removeFleets(sandbox);
    if (!baseline) {
      report(`starting ${PODS} idle Pods`);
      const ready = await timeToReady(sandbox, idleDeployment(spec), PODS);
      return figuresOf(own, { ...node, ready }, { ready: 1.2, cpu: null, memory: 2 });
    }
    report(`starting ${PODS} game servers with the baseline's sidecar`);
    await replaceImage(sandbox, image, baseline);
    await warmUp(sandbox);
    const other = await measureFleet(sandbox);
    return [
      ...figuresOf(own, other, { ready: 0.75, cpu: 0.4, memory: 0.75 }),
      { name: "pod-node-cpu", value: node.cpu, unit: "ms", against: other.cpu, target: null },
      { name: "pod-node-memory", value: node.memory, unit: "MB", against: other.memory, target: null },
    ];
  });
};

const figuresOf = (own: Result, other: Result, targets: Record<keyof Result, number | null>): Figure[] => [
  { name: "pod-fleet", value: own.ready, unit: "ms", against: other.ready, target: targets.ready },
  { name: "pod-sidecar-cpu", value: own.cpu, unit: "ms", against: other.cpu, target: targets.cpu },
  { name: "pod-sidecar-memory", value: own.memory, unit: "MB", against: other.memory, target: targets.memory },
];

const kubectl = (sandbox: Sandbox, args: readonly string[], input?: object): Promise<string> =>
  run(sandbox.inNetwork(["kubectl", ...args]), JSON.stringify(input));

async function timeToReady(sandbox: Sandbox, object: object, replicas: number): Promise<number> {
  const started = performance.now();
  const name = await kubectl(sandbox, ["create", "--filename=-", "--output=name"], object);
  await kubectl(sandbox, ["wait", name.trim(), `--for=jsonpath={.status.readyReplicas}=${replicas}`, "--timeout=600s"]);
  return performance.now() - started;
}

async function removeFleets(sandbox: Sandbox): Promise<void> {
  await kubectl(sandbox, ["delete", "fleets", "--all"]);
  await retry(async () => {
    if (await kubectl(sandbox, ["get", "pods", "--output=name"])) throw new Error("Pods are still terminating");
  });
}

/** Runs one game server, which unpacks its images. Returns the spec of its Pod. */
async function warmUp(sandbox: Sandbox): Promise<Pod["spec"]> {
  await retry(() => timeToReady(sandbox, fleet("warm-up", 1), 1));
  const { spec }: Pod = JSON.parse(await kubectl(sandbox, ["get", "pods", "--output=json"])).items[0];
  await removeFleets(sandbox);
  return spec;
}

async function measureFleet(sandbox: Sandbox): Promise<Result> {
  const ready = await timeToReady(sandbox, fleet("arena", PODS), PODS);
  await sleep(SETTLE_MS);
  return { ready, ...usageOf(sandbox, "/app/sdk-", PODS) };
}

async function idleNode(sandbox: Sandbox, image: string): Promise<Usage> {
  const command = ["node", ...SIDECAR_FLAGS, "--eval", "console.log('started'); setInterval(() => {}, 1e6)"];
  await kubectl(sandbox, ["run", "idle", `--image=${image}`, "--command", "--", ...command]);
  await retry(async () => {
    if (!(await kubectl(sandbox, ["logs", "idle"]))) throw new Error("The idle Pod has not started");
  });
  const usage = usageOf(sandbox, "setInterval", 1);
  await kubectl(sandbox, ["delete", "pod/idle", "--grace-period=1"]);
  return usage;
}

/** Gives the name `image` to the SDK image of `checkout`. */
async function replaceImage(sandbox: Sandbox, image: string, checkout: string): Promise<void> {
  const archive = sandbox.path("baseline.tar");
  const built = await buildArchive(checkout, archive);
  sandbox.ctr("images", "import", archive);
  sandbox.ctr("images", "tag", "--force", built, image);
  rmSync(archive);
}

function idleDeployment(spec: Pod["spec"]): object {
  const idle = ({ args, ports, livenessProbe, startupProbe, ...container }: Container) => ({
    ...container,
    image: PAUSE_IMAGE,
  });
  const labels = { app: "idle" };
  const template = {
    metadata: { labels },
    spec: {
      ...spec,
      nodeName: undefined,
      restartPolicy: "Always",
      initContainers: spec.initContainers?.map(idle),
      containers: spec.containers.map(idle),
    },
  };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "idle" },
    spec: { replicas: PODS, selector: { matchLabels: labels }, template },
  };
}

/** The medians over the cluster's `count` Node.js processes whose command line contains `text`. */
function usageOf(sandbox: Sandbox, text: string, count: number): Usage {
  const pids = sandbox.exec("pgrep", "--full", `^node .*${text}`).trim().split("\n");
  if (pids.length !== count) throw new Error(`Expected ${count} processes with ${text}, found ${pids.length}`);
  const reports = pids.map((pid) => sandbox.exec("sh", "-c", `cat /proc/${pid}/status /proc/${pid}/task/*/schedstat`));
  return { cpu: median(reports.map(cpuMs)), memory: median(reports.map(anonymousMb)) };
}

/** Runs a benchmark's client on Stadion and on the real Agones (`agones-release.ts`), in one cluster with real Pods. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { installAgones, sharedValues } from "#tests/kubernetes/pod-cluster/agones-release.ts";
import { type PodCluster, RELEASE, TEST_VALUES } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { LAST_RELEASE } from "#tests/kubernetes/pod-cluster/last-release.ts";
import type { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { median } from "../figure.ts";

type Report = (progress: string) => void;

/** By default, Agones waits up to 500 ms for more requests before it allocates. */
const SHORT_BATCHES = ["extensions", "allocator"].map((each) => `agones.${each}.allocationBatchWaitTime=5ms`);

/** Replaces the cluster's installation. `system` is "agones", "agones-tuned", "released" for Stadion's last release, or "stadion". */
export async function installSystem(
  cluster: PodCluster,
  system: string,
  ...settings: readonly string[]
): Promise<void> {
  const all = ["agones.ping.install=false", "agones.allocator.install=false", ...settings];
  if (system === "agones-tuned") all.push(...SHORT_BATCHES);
  await cluster.reset();
  if (system.startsWith("agones")) await installAgones(cluster, [...sharedValues(1), `--set=${all.join()}`]);
  else if (system === "released") await installLastRelease(cluster, all);
  else await cluster.install(...all);
}

async function installLastRelease(cluster: PodCluster, settings: readonly string[]): Promise<void> {
  const { images, chart, tag } = LAST_RELEASE;
  cluster.sandbox.ctr("images", "import", images);
  const values = [`--values=${TEST_VALUES}`, `--set=agones.image.tag=${tag},${settings.join()}`];
  await cluster.helm("install", RELEASE, chart, "--create-namespace", ...values);
  await cluster.untilServing();
}

/** Runs a script in the cluster's network, and returns the JSON that it prints. */
export async function runClient<T>(sandbox: Sandbox, command: readonly string[], report: Report): Promise<T> {
  const [file, ...args] = sandbox.inNetwork([process.execPath, ...command]);
  const client = spawn(file, args, { stdio: ["ignore", "pipe", "pipe"] });
  createInterface(client.stderr).on("line", report);
  const output = await text(client.stdout);
  if (!output) throw new Error("the client failed");
  return JSON.parse(output);
}

/** Measures the systems in turn, `runs` times each. The result gives a field's median, or 0 for a system that did not run. */
export async function alternate<Field extends string>(
  systems: readonly string[],
  runs: number,
  report: Report,
  measure: (system: string) => Promise<Readonly<Record<Field, number>>>,
): Promise<(system: string, field: Field) => number> {
  const results = new Map(systems.map((system) => [system, [] as Readonly<Record<Field, number>>[]]));
  for (let run = 0; run < runs; run++)
    for (const [system, own] of results) {
      own.push(await measure(system));
      report(`${system} ${JSON.stringify(own.at(-1))}`);
    }
  return (system, field) => median(results.get(system)?.map((result) => result[field]) ?? [0]);
}

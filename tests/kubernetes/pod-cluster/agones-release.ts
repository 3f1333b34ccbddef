/**
 * Installs Agones in a test cluster. With `AGONES_CHART`, the folder of its chart, and `AGONES_IMAGES`, an archive of the
 * images that the chart names, this is the real one. Otherwise it is the stand-in.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { prepareStandIn } from "./agones-stand-in.ts";
import { type PodCluster, RELEASE } from "./cluster.ts";

const { AGONES_CHART, AGONES_IMAGES } = process.env;

/** Undefined for the stand-in. */
export const realAgonesVersion = (): string | undefined =>
  AGONES_CHART ? parse(readFileSync(join(AGONES_CHART, "Chart.yaml"), "utf8")).version : undefined;

/** Helm's flags for a small installation of either chart. A stated cloud product keeps Agones from asking a metadata server. */
export const sharedValues = (controllers: number): string[] =>
  [
    "cloudProduct=generic",
    "image.sdk.cpuRequest=10m",
    `controller.replicas=${controllers}`,
    "controller.persistentLogs=false",
    "extensions.replicas=1",
    "extensions.persistentLogs=false",
    "allocator.replicas=1",
    "allocator.service.serviceType=ClusterIP",
    "ping.replicas=1",
    "ping.http.serviceType=ClusterIP",
    "ping.udp.serviceType=ClusterIP",
    ...["controller", "extensions", "allocator", "ping"].map((each) => `${each}.healthCheck.failureThreshold=20`),
  ].map((setting) => `--set=agones.${setting}`);

/** `version` is that of the stand-in. */
export async function installAgones(cluster: PodCluster, flags: readonly string[], version?: string): Promise<void> {
  if (AGONES_CHART && !AGONES_IMAGES) throw new Error("AGONES_CHART needs AGONES_IMAGES, an archive of its images");
  if (AGONES_IMAGES) cluster.sandbox.ctr("images", "import", AGONES_IMAGES);
  const chart = AGONES_CHART || (await prepareStandIn(cluster.sandbox, version));
  // Server-side apply refuses the real chart.
  const isClientSide = AGONES_CHART && (await cluster.helm("version", "--short")).startsWith("v4");
  await cluster.helm(
    "install",
    RELEASE,
    chart,
    "--create-namespace",
    ...flags,
    ...(isClientSide ? ["--server-side=false"] : []),
  );
  await cluster.untilServing();
}

/**
 * The node SDK server against sidecars, with real Pods on one node. Needs what `npm run test:kubernetes` needs. `STADION_PODS` sets the
 * size (default 60).
 *
 * - `node-sdk-ready`: time from creating a Fleet of the example game until all its servers are Ready.
 * - `node-sdk-memory`: anonymous memory of the node's server at that point, against the sum over all sidecars.
 */
import assert from "node:assert/strict";
import { INSTALL_COMMAND } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry, run } from "#tests/kubernetes/pod-cluster/commands.ts";
import { daemonPod, fleetWith, kubectl, NODE_SDK_VALUES } from "#tests/kubernetes/pod-cluster/node-sdk.ts";
import type { Sandbox } from "#tests/kubernetes/pod-cluster/sandbox.ts";
import { missingRequirements } from "#tests/kubernetes/pod-cluster/start.ts";
import { withTemporaryCluster } from "#tests/kubernetes/pod-cluster/temporary.ts";
import { type Benchmark, BenchmarkSkipped } from "../figure.ts";

const PODS = Number(process.env.STADION_PODS ?? 60);
const PROGRAMS = { node: "/app/node-sdk-server.mjs", sidecar: "/app/sdk-sidecar.cjs" } as const;

export const benchmark: Benchmark = async (report) => {
  const missing = missingRequirements();
  if (missing.length > 0) throw new BenchmarkSkipped(`needs ${missing.join(", ")}`);
  return withTemporaryCluster(async (sandbox) => {
    await run(sandbox.inNetwork([...INSTALL_COMMAND, "--wait", `--set=${NODE_SDK_VALUES}`]));
    await daemonPod(sandbox);
    await retry(() => measure(sandbox, "node", 1));
    report(`starting ${PODS} games without sidecars`);
    const node = await measure(sandbox, "node", PODS);
    report(`starting ${PODS} games with sidecars`);
    const sidecar = await measure(sandbox, "sidecar", PODS);
    return [
      { name: "node-sdk-ready", value: node.ms, unit: "ms", against: sidecar.ms, target: 0.6 },
      { name: "node-sdk-memory", value: node.mb, unit: "MB", against: sidecar.mb, target: 0.05 },
    ];
  });
};

async function measure(
  sandbox: Sandbox,
  mode: keyof typeof PROGRAMS,
  replicas: number,
): Promise<{ ms: number; mb: number }> {
  await kubectl(sandbox, ["delete", "fleets", "--all"]);
  await retry(async () => assert.equal(await kubectl(sandbox, ["get", "pods", "--output=name"]), ""));
  const started = performance.now();
  await kubectl(sandbox, ["create", "--filename=-"], fleetWith(mode, "arena", replicas));
  await kubectl(sandbox, [
    "wait",
    "fleet/arena",
    `--for=jsonpath={.status.readyReplicas}=${replicas}`,
    "--timeout=600s",
  ]);
  const ms = performance.now() - started;
  const pids = sandbox.exec("pgrep", "--full", `^node .*${PROGRAMS[mode]}`).trim().split("\n");
  assert.equal(pids.length, mode === "node" ? 1 : replicas);
  const sizes = sandbox.exec("cat", ...pids.map((pid) => `/proc/${pid}/status`)).matchAll(/^RssAnon:\s+(\d+)/gm);
  return { ms, mb: sizes.reduce((sum, [, kilobytes]) => sum + Number(kilobytes) / 1024, 0) };
}

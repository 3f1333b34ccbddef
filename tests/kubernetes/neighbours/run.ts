/** `npm run test:neighbours [-- NAME… VITEST_OPTION…]`: tests Stadion with the programs that run beside it. Needs root and Go. */
import { spawnSync } from "node:child_process";
import { installEtcd, installTools } from "../../../tools/kubernetes-tools.ts";
import { installNeighbour, type Neighbour } from "../../../tools/neighbour-programs.ts";
import { buildLastRelease } from "../pod-cluster/last-release.ts";
import { runAttached, withTemporaryCluster } from "../pod-cluster/temporary.ts";
import { inOwnNetwork } from "./own-network.ts";

interface Suite {
  /** Compiled on the first run. */
  readonly programs?: readonly Neighbour[];
  /** They name the programs that the user provides. */
  readonly variables?: readonly string[];
  readonly realPods?: true;
  readonly upgrades?: true;
}

const SUITES: Readonly<Record<string, Suite>> = {
  karpenter: { programs: ["karpenter", "kwok"] },
  "cluster-autoscaler": { variables: ["CLUSTER_AUTOSCALER"] },
  "argo-cd": { variables: ["ARGOCD_BINARY", "ARGOCD_CRDS"], realPods: true, upgrades: true },
  "flux-guide": { variables: ["HELM_CONTROLLER", "KUSTOMIZE_CONTROLLER", "FLUX_CRDS"], realPods: true, upgrades: true },
  flux: { programs: ["flux-health"] },
  "cert-manager": { programs: ["cert-manager"], realPods: true },
};

const args = process.argv.slice(2);
const firstOption = args.findIndex((argument) => argument.startsWith("-"));
const names = args.splice(0, firstOption < 0 ? args.length : firstOption);
const unknown = names.find((name) => !Object.hasOwn(SUITES, name));
if (unknown !== undefined) {
  console.error(`The name must be one of ${Object.keys(SUITES).join(", ")}, got "${unknown}"`);
  process.exit(2);
}

installTools();
installEtcd();
for (const [name, { programs = [], variables = [], realPods, upgrades }] of Object.entries(SUITES)) {
  if (names.length > 0 && !names.includes(name)) continue;
  if (!variables.every((variable) => process.env[variable])) {
    console.error(`Skipping ${name}, which needs ${variables.join(", ")}. See tests/kubernetes/README.md.`);
    continue;
  }
  if (upgrades) buildLastRelease();
  for (const program of programs) installNeighbour(program);
  const config = `--config=${import.meta.dirname}/vitest.config.ts`;
  const vitest = [process.execPath, "node_modules/vitest/vitest.mjs", "run", config, `/${name}.test.ts`, ...args];
  const [file = "", ...rest] = realPods ? vitest : inOwnNetwork(vitest);
  const status =
    realPods && !process.env.STADION_CLUSTER
      ? await withTemporaryCluster((sandbox) => runAttached(sandbox, vitest))
      : spawnSync(file, rest, { stdio: "inherit" }).status;
  if (status !== 0) process.exitCode = 1;
}

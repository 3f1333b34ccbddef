/** `npm run test:neighbours [-- NAME… VITEST_OPTION…]`: tests Stadion with the programs that run beside it. Needs root and Go. */
import { spawnSync } from "node:child_process";
import { installEtcd, installTools } from "../../../tools/kubernetes-tools.ts";
import { installNeighbour, type Neighbour } from "../../../tools/neighbour-programs.ts";
import { buildPreviousRelease, LAST_WITHOUT_SYNC_REPAIR } from "../pod-cluster/previous-releases.ts";
import { runAttached, withTemporaryCluster } from "../pod-cluster/temporary.ts";
import { inOwnNetwork } from "./own-network.ts";

const SUITES: Readonly<Record<string, { readonly programs: readonly Neighbour[]; readonly realPods?: true }>> = {
  karpenter: { programs: ["karpenter", "kwok"] },
  "argo-cd": { programs: [], realPods: true },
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
for (const [name, { programs, realPods }] of Object.entries(SUITES)) {
  if (names.length > 0 && !names.includes(name)) continue;
  if (name === "argo-cd") {
    if (!process.env.ARGOCD_BINARY || !process.env.ARGOCD_CRDS) {
      console.error("Skipping argo-cd, which needs ARGOCD_BINARY and ARGOCD_CRDS. See tests/kubernetes/README.md.");
      continue;
    }
    buildPreviousRelease(LAST_WITHOUT_SYNC_REPAIR);
  }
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

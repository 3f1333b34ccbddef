/**
 * `npm run test:kubernetes [-- --smoke] [FILTER…]`: tests Stadion against real Kubernetes. `--smoke` makes it a smoke run (tests/README.md).
 * If the machine cannot run some of the tests, they are skipped, or fail when `CI` is set.
 */
import { existsSync, globSync } from "node:fs";
import { installColyseus } from "#tests/process-harness/colyseus.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { installEtcd, installTools, tool } from "../../tools/kubernetes-tools.ts";
import { runTests, runVitest } from "../../tools/tests/vitest.ts";
import { buildLastRelease } from "./pod-cluster/last-release.ts";
import { missingRequirements } from "./pod-cluster/start.ts";
import { runAttached, withTemporaryCluster } from "./pod-cluster/temporary.ts";
import { installKernel } from "./pod-cluster/virtual-machine.ts";
import { installRegistryTools } from "./registry/tools.ts";

const smoke = process.argv.includes("--smoke");
const filters = process.argv.slice(2).filter((argument) => argument !== "--smoke");

/** Carries the results of the tests without Pods into the process that runs inside the cluster. */
const EARLIER_RESULTS = "STADION_EARLIER_RESULTS";

if (smoke) process.env.STADION_SMOKE = "true";
const vitestArgs = (...args: readonly string[]): string[] => [
  "--config=tests/kubernetes/vitest.config.ts",
  ...args,
  ...filters,
];

/** Reports tests that cannot run. Returns whether that is acceptable. */
function skip(tests: string, missing: readonly string[]): boolean {
  console.log(`${tests} need ${missing.join(", ")}. See .ci/setup-kubernetes.`);
  console.log(process.env.CI ? "0 passed, 1 failed" : "skipped");
  return !process.env.CI;
}

/** Vitest's file filters are the arguments before the first option. */
function selectsPodTests(pattern = "*.test.ts"): boolean {
  const firstOption = filters.findIndex((argument) => argument.startsWith("-"));
  const names = firstOption < 0 ? filters : filters.slice(0, firstOption);
  const files = globSync(`${import.meta.dirname}/pods/${pattern}`);
  return names.length === 0 || files.some((file) => names.some((name) => file.includes(name)));
}

async function main(): Promise<boolean> {
  const missingInstallers = existsSync(tool("etcd")) ? [] : ["micromamba", "go"].filter((name) => !onPath(name));
  if (missingInstallers.length > 0) return skip("The Kubernetes tests", missingInstallers);
  installTools();
  installEtcd();
  const earlier = process.env[EARLIER_RESULTS];
  if (earlier) return runTests(vitestArgs("--project=pods"), JSON.parse(earlier));
  if (process.env.STADION_CLUSTER || !selectsPodTests()) return runTests(vitestArgs());
  const missing = missingRequirements();
  if (missing.length > 0) return skip("Tests with real Pods", missing) && runTests(vitestArgs("--project=!pods"));
  // The cluster has no outside network. Building the last release downloads packages, as do some tests without Pods.
  try {
    if (!smoke && selectsPodTests("{upgrade,forwarder,lost-streams,processor,regions}.full.test.ts"))
      buildLastRelease();
  } catch (error) {
    console.error(`The upgrade tests will fail, because the last release could not be built: ${error}`);
  }
  if (!smoke && selectsPodTests("restore.full.test.ts")) installEtcd("etcdutl");
  if (!smoke && selectsPodTests("{registry,own-game,players}.full.test.ts")) installRegistryTools();
  if (!smoke && selectsPodTests("colyseus.full.test.ts")) installColyseus();
  if (!smoke && selectsPodTests("cgroup-v2.full.test.ts")) installKernel();
  process.env[EARLIER_RESULTS] = JSON.stringify(runVitest(vitestArgs("--project=!pods", "--passWithNoTests")));
  // A process cannot change its own network namespace from Node, so this script runs itself again inside.
  return (await withTemporaryCluster((sandbox) => runAttached(sandbox, process.argv))) === 0;
}

process.exitCode = (await main()) ? 0 : 1;

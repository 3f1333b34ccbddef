/** Installs, upgrades and rollbacks on real API servers with the stand-ins for GKE and AKS. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { CHART, MANIFESTS } from "../../tools/chart/files.ts";
import { kubernetesVersion } from "../../tools/kubernetes-tools.ts";
import { Release } from "./matchmakers/release.ts";
import { releasedChart } from "./pod-cluster/last-release.ts";
import { addGkeGuardrails, gkeVersionFlag, type Kubectl, runAksEnforcer } from "./rig/clouds.ts";

const openOnGke = await Release.startCluster([gkeVersionFlag(kubernetesVersion())]);
const openOnAks = await Release.startCluster();
vi.setConfig({ testTimeout: 600_000 });

const HELMS = ["helm", "helm3"];
const plainYaml = (...path: string[]): string => readFileSync(join(MANIFESTS, ...path, "stadion.yaml"), "utf8");

const adminOf =
  (release: Release): Kubectl =>
  (args, input) =>
    release.kubectlWithInput(args, input);

const flowControlOf = async (release: Release): Promise<string[]> =>
  (await release.kubectl("get", "flowschemas,prioritylevelconfigurations", "--selector=app=agones", "--output=name"))
    .split("\n")
    .filter(Boolean);

async function waitingPerReplica(release: Release): Promise<number> {
  const path = '{.spec.template.spec.containers[0].env[?(@.name=="MAX_WAITING_ALLOCATIONS")].value}';
  return Number(await release.kubectl("get", "deployment/agones-extensions", `--output=jsonpath=${path}`));
}

/** Two upgrades and a rollback. `react` is what the cloud does after each change. */
async function upgradeTwiceAndRollBack(release: Release, react = async (): Promise<void> => {}): Promise<void> {
  const replicas = () => release.kubectl("get", "deployment/agones-ping", "--output=jsonpath={.spec.replicas}");
  for (const [valuesFlag, count] of [
    ["--reuse-values", "3"],
    ["--reset-then-reuse-values", "4"],
  ] as const) {
    await react();
    await release.helm("upgrade", "games", CHART, valuesFlag, `--set=agones.ping.replicas=${count}`);
    expect(await replicas()).toBe(count);
  }
  await react();
  await release.helm("rollback", "games");
  expect(await replicas()).toBe("3");
}

/** Returns a function that applies a plain YAML file as the reference describes. */
async function openPlain(release: Release): Promise<(yaml: string) => Promise<string>> {
  const kubectl = adminOf(release);
  await release.kubectl("create", "namespace", "agones-system").catch(() => {});
  onTestFinished(
    async () => void (await kubectl(["delete", "--ignore-not-found", "--filename", "-"], plainYaml("flow-control"))),
  );
  onTestFinished(async () => void (await release.kubectl("delete", "jobs", "--all")));
  return async (yaml) => {
    await release.kubectl("delete", "jobs", "--selector=component=certificates");
    return kubectl(["apply", "--server-side", "--filename", "-"], yaml);
  };
}

describe("GKE", () => {
  const REFUSED = /can't recognize the priority level configuration/;
  async function open(helm?: string): Promise<Release> {
    const release = openOnGke(helm);
    await addGkeGuardrails(adminOf(release));
    onTestFinished(async () => {
      await release.kubectl("delete", "flowschemas,prioritylevelconfigurations", "--selector=app=agones");
    });
    return release;
  }

  test.each(HELMS)("%s installs the chart, upgrades it twice and rolls back", async (helm) => {
    const release = await open(helm);
    await release.install([]);
    await upgradeTwiceAndRollBack(release);
    expect([await flowControlOf(release), await waitingPerReplica(release)]).toEqual([[], 4]);
  });

  test("the plain YAML applies, unlike the one with priority levels", async () => {
    const release = await open();
    const apply = await openPlain(release);
    await expect(apply(plainYaml("flow-control"))).rejects.toThrow(REFUSED);
    await apply(plainYaml());
    await apply(plainYaml());
    expect(await waitingPerReplica(release)).toBe(4);
  });
});

describe("AKS", () => {
  const enforcerOf = (release: Release) => () => runAksEnforcer(adminOf(release));

  test.each(HELMS)("%s installs the chart with its priority levels, upgrades it twice and rolls back", async (helm) => {
    const release = openOnAks(helm);
    await release.install([]);
    await upgradeTwiceAndRollBack(release, enforcerOf(release));
    expect(await flowControlOf(release)).toContain(
      "prioritylevelconfiguration.flowcontrol.apiserver.k8s.io/stadion-allocations",
    );
    expect(await waitingPerReplica(release)).toBe(50);
  });

  test.each(["auto", "true"])(
    "Helm 4 with --server-side=%s takes over the last release from Helm 3",
    async (serverSide) => {
      const [release, old] = [openOnAks(), openOnAks("helm3")];
      await old.install([], releasedChart());
      await enforcerOf(release)();
      await release.helm("upgrade", "games", CHART, "--reuse-values", `--server-side=${serverSide}`);
      await upgradeTwiceAndRollBack(release, enforcerOf(release));
    },
  );

  test("both plain YAML files can be applied again", async () => {
    const release = openOnAks();
    const apply = await openPlain(release);
    await apply(plainYaml("flow-control"));
    const before = await flowControlOf(release);
    await enforcerOf(release)();
    for (const [yaml, waiting] of [
      [plainYaml(), 4],
      [plainYaml("flow-control"), 50],
      [plainYaml("flow-control"), 50],
    ] as const) {
      await apply(yaml);
      await enforcerOf(release)();
      expect([await flowControlOf(release), await waitingPerReplica(release)]).toEqual([before, waiting]);
    }
  });
});

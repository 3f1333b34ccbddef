/** Installs, upgrades and rollbacks on real API servers with the stand-ins for GKE and AKS. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ROOT } from "#tests/conformance/workspace.ts";
import { CHART, MANIFESTS } from "../../tools/chart/files.ts";
import { KUBERNETES_VERSION } from "../../tools/kubernetes-tools.ts";
import { Release } from "./matchmakers/release.ts";
import { run } from "./pod-cluster/commands.ts";
import { releasedChart } from "./pod-cluster/previous-releases.ts";
import { addGkeGuardrails, gkeVersionFlag, type Kubectl, runAksEnforcer } from "./rig/clouds.ts";

const openOnGke = await Release.startCluster([gkeVersionFlag(KUBERNETES_VERSION)]);
const openOnAks = await Release.startCluster();
vi.setConfig({ testTimeout: 600_000 });

const HELMS = ["helm", "helm3"];
const [V2, V3] = [releasedChart("a2a73b85"), releasedChart("d60670e3")];
const V3_YAML = await run(["git", "-C", ROOT, "show", "d60670e3:deploy/manifests/stadion.yaml"]);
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
  onTestFinished(async () => void (await kubectl(["delete", "--ignore-not-found", "--filename", "-"], V3_YAML)));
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

  test.each(HELMS)("%s cannot install 0.3.0, and the chart replaces the failed release", async (helm) => {
    const release = await open(helm);
    await expect(release.install([], V3)).rejects.toThrow(REFUSED);
    await release.install([]);
    await upgradeTwiceAndRollBack(release);
    expect(await flowControlOf(release)).toEqual([]);
  });

  test.each(HELMS)("%s cannot upgrade 0.2.0 to 0.3.0, and can then upgrade it to the chart", async (helm) => {
    const release = await open(helm);
    await release.install([], V2);
    await expect(release.install([], V3)).rejects.toThrow(REFUSED);
    await upgradeTwiceAndRollBack(release);
    await release.helm("rollback", "games", "1");
  });

  test("the plain YAML applies, unlike that of 0.3.0", async () => {
    const release = await open();
    const apply = await openPlain(release);
    await expect(apply(V3_YAML)).rejects.toThrow(REFUSED);
    await apply(plainYaml());
    await apply(plainYaml());
    expect(await waitingPerReplica(release)).toBe(4);
  });
});

describe("AKS", () => {
  const CONFLICT = /conflict with "admissionsenforcer"/;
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

  test.each(["helm", "job"])(
    "with provider %s, Helm 4 cannot upgrade 0.3.0 to itself, but can to the chart, and rolls back by force",
    async (provider) => {
      const release = openOnAks();
      const settings = [`stadion.certificates.provider=${provider}`];
      await release.install(settings, V3);
      await release.settle();
      const before = await flowControlOf(release);
      await enforcerOf(release)();
      await expect(release.install(settings, V3)).rejects.toThrow(CONFLICT);
      await upgradeTwiceAndRollBack(release, enforcerOf(release));
      expect(await flowControlOf(release)).toEqual(before);
      await expect(release.helm("rollback", "games", "1")).rejects.toThrow(CONFLICT);
      await release.helm("rollback", "games", "1", "--force-conflicts");
    },
  );

  test.each(["auto", "true"])("Helm 4 with --server-side=%s takes over 0.3.0 from Helm 3", async (serverSide) => {
    const [release, old] = [openOnAks(), openOnAks("helm3")];
    await old.install([], V3);
    await enforcerOf(release)();
    await release.helm("upgrade", "games", CHART, "--reuse-values", `--server-side=${serverSide}`);
    await upgradeTwiceAndRollBack(release, enforcerOf(release));
  });

  test("both plain YAML files replace that of 0.3.0, which cannot be applied twice", async () => {
    const release = openOnAks();
    const apply = await openPlain(release);
    await apply(V3_YAML);
    const before = await flowControlOf(release);
    await enforcerOf(release)();
    await expect(apply(V3_YAML)).rejects.toThrow(CONFLICT);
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

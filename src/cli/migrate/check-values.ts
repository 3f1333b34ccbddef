/** The checks of chart values: what the chart says about them, images, and resource limits. */
import type { JsonObject, JsonValue } from "#api/meta/json.ts";
import { quantityOf } from "#api/meta/quantity.ts";
import { checkChartValues } from "./chart-values/check.ts";
import { blocker, type CheckName, type Finding, warning } from "./finding.ts";
import { settingAt } from "./helm-values.ts";
import { containerOf, controllerVariable, type Snapshot } from "./snapshot.ts";

/** For 1,000 and for 10,000 servers: the memory that docs/reference/sizing.md suggests, and a peak from the `launch-day` benchmark. */
const MEMORY: Readonly<Record<string, readonly (readonly [suggested: string, peak?: string])[]>> = {
  controller: [
    ["256Mi", "149M"],
    ["512Mi", "211M"],
  ],
  extensions: [
    ["192Mi", "111M"],
    ["384Mi", "132M"],
  ],
  allocator: [
    ["192Mi", "114M"],
    ["384Mi", "134M"],
  ],
  processor: [["192Mi"], ["384Mi"]],
  ping: [["48Mi"], ["48Mi"]],
};
const PUSH_IMAGES = "Build and push Stadion's images, and set this value to their registry.";
const SMALL_CLUSTER = 1000;
const SIDECAR = { memory: "64Mi", cpu: "100m" } as const;

/** The controller's variables that Agones' install.yaml is commonly edited for, with their defaults. */
const PLAIN_DEFAULTS: Readonly<Record<string, string>> = {
  MIN_PORT: "7000",
  MAX_PORT: "8000",
  ADDITIONAL_PORT_RANGES: "",
  FEATURE_GATES: "",
  SDK_SERVICE_ACCOUNT: "agones-sdk",
};

const checkOf = (path: string): CheckName =>
  /^agones\.image\.sdk\.(cpu|memory)/.test(path) ? "resources" : path.startsWith("agones.image.") ? "images" : "values";

function chartFindings(values: JsonObject | undefined, check: CheckName): Finding[] {
  const found = checkChartValues(values ?? {}).filter(({ path }) => checkOf(path) === check);
  return found.map(({ path, verdict, message }) => {
    // The quoted value could be a credential.
    const unquoted = message.replace(/, got .*/s, "");
    const rule = /^(is|has|must|names|looks) /.test(unquoted) ? `${path} ${unquoted}` : unquoted;
    return verdict === "refused"
      ? blocker(
          "ValueRefused",
          path,
          `The chart refuses the upgrade: ${rule}.`,
          path === "agones.image.registry" ? PUSH_IMAGES : "Correct or remove the value.",
        )
      : warning(
          "ValueWarning",
          path,
          `The chart warns: ${rule}.`,
          "Correct or remove the value, and check that nothing relies on it.",
        );
  });
}

export function* checkValues(snapshot: Snapshot): Generator<Finding> {
  const { values, pending, deployments, gaps, namespace } = snapshot;
  if (pending)
    yield blocker(
      "ReleasePending",
      `Helm release ${namespace}/${pending.name}`,
      `Revision ${pending.revision} is ${pending.status}, so Helm refuses another upgrade.`,
      "Wait for it to finish, or roll back to the deployed revision.",
    );
  const helmRelease = deployments.get("controller")?.metadata.labels?.["helm.toolkit.fluxcd.io/name"];
  if (typeof helmRelease === "string")
    yield warning(
      "FluxReinstall",
      `HelmRelease ${helmRelease}`,
      "By default, Flux uninstalls a release whose chart gets another name. That would delete every game server.",
      'First set spec.upgrade.chartNameChangeStrategy to InPlaceUpdate. See "With Flux" in docs/guides/argo-cd-and-flux.md.',
    );
  if (!values && gaps.has("values")) return;
  yield* chartFindings(values, "values");
  if (deployments.get("controller")?.spec?.replicas === 1 && settingAt(values, "agones.controller.replicas") !== 1)
    yield blocker(
      "SingleController",
      "agones.controller.replicas",
      "A single Agones controller takes no lease, so it would act at the same time as Stadion's controllers.",
      values ? "Set it to 1 until after the switch." : "Scale agones-controller to 0 just before the switch.",
    );
  if (settingAt(values, "agones.crds.cleanupOnDelete") === true)
    yield warning(
      "CleanupOnDelete",
      "agones.crds.cleanupOnDelete",
      "helm uninstall would end every match. Stadion's default keeps them.",
      "Remove the value.",
    );
  if (values) return;
  for (const [name, usual] of Object.entries(PLAIN_DEFAULTS)) {
    const value = controllerVariable(deployments, name) ?? usual;
    if (value !== usual && value !== "{}")
      yield warning(
        "EditedManifest",
        `Deployment ${namespace}/agones-controller`,
        `${name} is ${value}, and Stadion's plain YAML would reset it to the default.`,
        "Copy the setting into Stadion's files before you apply them.",
      );
  }
}

export function* checkImages(snapshot: Snapshot): Generator<Finding> {
  const { values, gaps } = snapshot;
  if (!values && gaps.has("values")) return;
  const found = chartFindings(values, "images");
  yield* found;
  const path = "agones.image.registry";
  if (found.some(({ subject }) => subject === path)) return;
  const registry = settingAt(values, path);
  const noImages = "Stadion publishes no images. Without a registry, the new Pods cannot pull theirs and do not start.";
  // The plain YAML has no values, so nothing could clear a blocker.
  if (!values)
    yield warning(
      "RegistryUnset",
      path,
      noImages,
      "Build and push Stadion's images, and name their registry in its plain YAML.",
    );
  else if (!registry)
    yield blocker(
      "RegistryUnset",
      path,
      noImages,
      `${PUSH_IMAGES} If you load them into the nodes, set it to localhost.`,
    );
  else if (containerOf(snapshot.deployments, "controller")?.image?.startsWith(`${registry}/`))
    yield warning(
      "RegistryUnchanged",
      path,
      "Stadion's images would be pulled from the registry that serves Agones' images.",
      "Push them there before the switch, or name another registry.",
    );
}

/** Compares a limit with an amount. An absent, zero or invalid limit is below nothing. */
function isBelow(limit: JsonValue | undefined, amount: string | undefined): boolean {
  const nano = quantityOf(limit)?.nano ?? 0n;
  return nano > 0n && nano < (quantityOf(amount)?.nano ?? 0n);
}

/** Without values, the limits are those of the running Deployments. */
export function* checkResources(snapshot: Snapshot): Generator<Finding> {
  yield* checkSidecar(snapshot);
  const { values, servers, namespace } = snapshot;
  const isLarge = servers.length > SMALL_CLUSTER;
  const size = `${isLarge ? "10,000" : "1,000"} game servers`;
  for (const [component, sizes] of Object.entries(MEMORY)) {
    const section = `agones.${component === "processor" ? "allocator." : ""}${component}`;
    if (settingAt(values, `${section}.install`) === false) continue;
    const limits = values
      ? settingAt(values, `${section}.resources.limits`)
      : (containerOf(snapshot.deployments, component)?.resources?.limits as JsonObject | undefined);
    const subject = (resource: string): string =>
      values ? `${section}.resources.limits.${resource}` : `Deployment ${namespace}/agones-${component}`;
    const [memory, cpu] = [settingAt(limits, "memory"), settingAt(limits, "cpu")];
    const [suggested, peak] = sizes[isLarge ? 1 : 0] ?? [];
    const raise = `Raise the limit to at least ${suggested}.`;
    if (isBelow(memory, peak))
      yield blocker(
        "MemoryLimit",
        subject("memory"),
        `The memory limit of ${memory} is below the ${peak?.replace("M", " MB")} measured with ${size}, so the Pods can be killed repeatedly.`,
        raise,
      );
    else if (isBelow(memory, suggested))
      yield warning(
        "MemoryLimit",
        subject("memory"),
        `The memory limit of ${memory} leaves little margin with ${size}, so the Pods can be killed under load.`,
        raise,
      );
    if (component !== "ping" && isBelow(cpu, "1"))
      yield warning(
        "CpuLimit",
        subject("cpu"),
        `The CPU limit of ${cpu} throttles the Pods under load, which adds latency.`,
        "Remove the limit, or raise it to one core.",
      );
  }
}

function* checkSidecar(snapshot: Snapshot): Generator<Finding> {
  const running = (name: string): string => controllerVariable(snapshot.deployments, name) || "0";
  const sdk = {
    cpuRequest: running("SIDECAR_CPU_REQUEST"),
    cpuLimit: running("SIDECAR_CPU_LIMIT"),
    memoryLimit: running("SIDECAR_MEMORY_LIMIT"),
  };
  const values = snapshot.values ?? { agones: { image: { sdk } } };
  const found = chartFindings(values, "resources");
  yield* found;
  for (const [resource, recommended] of Object.entries(SIDECAR)) {
    const path = `agones.image.sdk.${resource}Limit`;
    const limit = settingAt(values, path);
    if (!isBelow(limit, recommended) || found.some(({ subject }) => subject === path)) continue;
    const effect =
      resource === "cpu"
        ? "starts slowly, and the game waits for it"
        : "can be killed if its GameServer has large lists or annotations";
    yield warning(
      "SidecarLimit",
      path,
      `With a limit of ${limit}, the sidecar ${effect}.`,
      `Raise it to ${recommended}, or remove it.`,
    );
  }
}

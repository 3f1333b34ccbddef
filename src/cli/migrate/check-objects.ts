/** The checks of the objects that Stadion would take over: namespaces, policies, fleets, autoscalers and the sidecar's role. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { timeZoneError } from "#api/autoscaling/schedule.ts";
import { requiresWindows } from "#api/core/node-affinity.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { INSTALLATION_SECRETS } from "#api/multicluster/gameserverallocationpolicy.ts";
import { safeguardsOf } from "#rules/fleet/safeguards.ts";
import { blocker, type Finding, nameOf, warning } from "./finding.ts";
import { listAt, settingAt } from "./helm-values.ts";
import { containerOf, gameNamespaces, type Snapshot, sidecarsMay, webhookSecrets } from "./snapshot.ts";

/** The release's own list is in effect already, so only a planned one is checked. */
export function* checkNamespaces(snapshot: Snapshot): Generator<Finding> {
  const { isPlanned, missingNamespaces, values, release, servers } = snapshot;
  if (!isPlanned) return;
  for (const name of missingNamespaces)
    yield blocker(
      "NamespaceMissing",
      `Namespace ${name}`,
      "It is in gameservers.namespaces but does not exist, so the upgrade would fail partway.",
      "Create the namespace, or remove it from the list.",
    );
  const planned = gameNamespaces(values);
  const current = release?.chartName === "agones" ? gameNamespaces(release.values) : [];
  for (const name of new Set(servers.map(({ metadata }) => metadata.namespace ?? ""))) {
    if (planned.includes(name)) continue;
    yield current.includes(name)
      ? blocker(
          "NamespaceUnlisted",
          `Namespace ${name}`,
          "It has game servers, but the planned gameservers.namespaces drops it, so their sidecars would lose their access.",
          "Add it to gameservers.namespaces.",
        )
      : warning(
          "NamespaceUnlisted",
          `Namespace ${name}`,
          "It has game servers but is not in gameservers.namespaces, so the chart gives it no service account or eviction budget.",
          "Add it to gameservers.namespaces, unless you manage those objects yourself.",
        );
  }
}

export function* checkPolicies({ policies, values, namespace, deployments, gaps }: Snapshot): Generator<Finding> {
  const remote = policies.filter(({ spec }) => spec?.connectionInfo?.allocationEndpoints?.length);
  if (remote.length === 0) return;
  for (const component of ["allocator", "extensions"]) {
    const deployment = deployments.get(component);
    if (
      deployment &&
      containerOf(deployments, component)?.env?.some(({ name }) => name.toUpperCase() === "HTTPS_PROXY")
    )
      yield warning(
        "ProxyIgnored",
        nameOf("Deployment", deployment),
        "Stadion ignores HTTPS_PROXY, so forwarding fails if other clusters are reachable only through the proxy.",
        "Allow direct connections to the policies' allocationEndpoints.",
      );
  }
  if (gaps.has("values") || settingAt(values, "stadion.allocator.clusterWideSecrets") === true) return;
  const listed = gameNamespaces(values);
  const readsOwn = settingAt(values, "stadion.allocator.releaseNamespaceSecrets") !== false;
  const reserved = [...INSTALLATION_SECRETS, ...webhookSecrets(deployments)];
  for (const policy of remote) {
    const subject = nameOf("GameServerAllocationPolicy", policy);
    const { namespace: home = "" } = policy.metadata;
    const secretName = policy.spec?.connectionInfo?.secretName ?? "";
    const orClusterWide = "or set stadion.allocator.clusterWideSecrets to true.";
    if (listed.includes(home)) continue;
    if (home === namespace && reserved.includes(secretName))
      yield blocker(
        "PolicySecretReserved",
        subject,
        `${secretName} holds the installation's own key, which policies may not use, so allocations through this policy would fail.`,
        `Give the policy a client certificate in a Secret of its own, ${orClusterWide}`,
      );
    else if (home !== namespace || !readsOwn)
      yield blocker(
        "PolicySecretUnreadable",
        subject,
        `Stadion could not read the Secret ${secretName}, so allocations through this policy would fail.`,
        `Add ${home} to gameservers.namespaces, ${orClusterWide}`,
      );
  }
}

/** Servers on Windows nodes reveal the fleets that get there by other means, such as a RuntimeClass. */
export function checkWindows({ fleets, servers, windowsNodes }: Snapshot): Finding[] {
  const selecting = fleets.filter(({ spec }) => requiresWindows(spec?.template?.spec?.template?.spec));
  const running = servers
    .filter(({ status }) => windowsNodes.has(status?.nodeName))
    .map(({ metadata }) => {
      const name = metadata.labels?.[FLEET_LABEL];
      return name ? nameOf("Fleet", { metadata: { ...metadata, name } }) : nameOf("GameServer", { metadata });
    });
  return [...new Set([...selecting.map((fleet) => nameOf("Fleet", fleet)), ...running])].map((subject) =>
    blocker(
      "WindowsServers",
      subject,
      "Stadion has no Windows sidecar image, so new game servers would not start on Windows nodes.",
      "Move the game to Linux nodes, or to a cluster that stays on Agones.",
    ),
  );
}

/** A fleet that its autoscaler may grow already runs servers side by side, so it holds no lock. */
export function* checkFleets({ fleets, autoscalers }: Snapshot): Generator<Finding> {
  const growing = new Set(
    autoscalers
      .filter(({ spec }) => typeof spec?.policy?.buffer?.maxReplicas === "number" && spec.policy.buffer.maxReplicas > 1)
      .map(({ metadata, spec }) => nameOf("Fleet", { metadata: { ...metadata, name: spec.fleetName } })),
  );
  for (const fleet of fleets) {
    const subject = nameOf("Fleet", fleet);
    if (fleet.spec?.replicas === 1 && safeguardsOf(fleet).fallsBack && !growing.has(subject))
      yield warning(
        "SingleServerFleet",
        subject,
        "A rolling update would keep its only server until the new one is Ready. A game that holds a lock, a licence or a volume that the new server needs would never be updated.",
        "If two of its servers cannot run at once, set spec.strategy.type to Recreate.",
      );
  }
}

export function* checkAutoscalers({ autoscalers }: Snapshot): Generator<Finding> {
  const active = autoscalers.filter(({ metadata }) => !metadata.deletionTimestamp);
  const age = ({ metadata }: FleetAutoscaler): string => `${metadata.creationTimestamp} ${metadata.name}`;
  const byFleet = Map.groupBy(
    active.toSorted((a, b) => (age(a) < age(b) ? -1 : 1)),
    ({ metadata, spec }) => nameOf("Fleet", { metadata: { ...metadata, name: spec?.fleetName } }),
  );
  for (const [fleet, group] of byFleet) {
    if (group.length < 2) continue;
    const names = group.map(({ metadata }) => metadata.name);
    const permanent = group.findIndex(alwaysApplies);
    const ignored = permanent < 0 ? [] : names.slice(permanent + 1);
    const acting =
      permanent === 0
        ? `Only its oldest autoscaler, ${names[0]}, would act.`
        : `Of its autoscalers ${names.join(", ")}, only the first whose policy applies at the time would act.`;
    yield warning(
      "DuplicateAutoscalers",
      fleet,
      ignored.length > 0 ? `${acting} ${ignored.join(", ")} would be ignored.` : acting,
      ignored.length > 0
        ? "Combine them in one Chain policy, or delete the extra ones."
        : "If you need another order, combine them in one Chain policy.",
    );
  }
  for (const autoscaler of active)
    for (const zone of new Set(timeZones(autoscaler.spec?.policy as unknown as JsonValue)))
      if (timeZoneError(zone))
        yield blocker(
          "TimeZone",
          nameOf("FleetAutoscaler", autoscaler),
          `Stadion does not know the time zone ${zone}, so this schedule would fail.`,
          "Use an IANA name, such as UTC or Europe/Paris.",
        );
}

function alwaysApplies({ spec }: FleetAutoscaler): boolean {
  const policy = spec?.policy as unknown as JsonValue;
  const entries = spec?.policy?.type === "Chain" ? listAt(policy, "chain") : [policy];
  return entries.some((entry) => entry && settingAt(entry, "type") !== "Schedule");
}

function timeZones(policy: JsonValue | undefined): string[] {
  if (!policy) return [];
  const zone = settingAt(policy, "schedule.activePeriod.timezone");
  const nested = [settingAt(policy, "schedule.policy"), ...listAt(policy, "chain")];
  return [...(typeof zone === "string" ? [zone] : []), ...nested.flatMap(timeZones)];
}

export function* checkPermissions(snapshot: Snapshot): Generator<Finding> {
  if (sidecarsMay(snapshot, "update"))
    yield warning(
      "SidecarUpdateVerb",
      `ClusterRole ${snapshot.sdkRole?.metadata.name}`,
      "The switch removes update on gameservers from this role. Running Agones sidecars that use it could not change their GameServer.",
      "Grant the verb through a role of your own until the last Agones sidecar has ended.",
    );
}

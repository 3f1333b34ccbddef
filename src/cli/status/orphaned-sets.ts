/** Finds the sets that `kubectl delete fleet --cascade=orphan` has left beside a new fleet of the same name. */
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import type { ClusterWarning } from "#local/manifest-support/cluster-warnings.ts";
import { namespaceFlag } from "#operations/hints.ts";
import { fleetKey } from "#rules/fleet/children.ts";

export function orphanedSetWarnings(
  sets: readonly GameServerSet[],
  fleets: readonly Fleet[],
  commandPrefix: string,
): ClusterWarning[] {
  const live = new Set<string | undefined>(fleets.filter(({ metadata }) => !metadata.deletionTimestamp).map(objectKey));
  return sets.flatMap((set) => {
    const { name, namespace = "", deletionTimestamp } = set.metadata;
    if (controllerOf(set) || deletionTimestamp || !set.spec.replicas || !live.has(fleetKey(set))) return [];
    return {
      object: `GameServerSet ${objectKey(set)}`,
      message: `It takes the players of fleet ${fleetKey(set)}, but that fleet does not own it, so releases do not replace its build. To retire it without ending a match, run: ${commandPrefix} scale gameserverset ${name} --replicas 0${namespaceFlag(namespace)}`,
    };
  });
}

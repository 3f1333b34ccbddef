/**
 * Decides whether a problem that is no longer reported is over. Its absence alone proves nothing: a worse problem may have
 * replaced it, or its check may not have run.
 */
import { isActive, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { objectKey } from "#api/meta/object.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import type { Diagnosis } from "./diagnose.ts";
import { type Condition, fleetName, type NoticeKind } from "./notices.ts";

/** While a fleet has one of these faults, none of its problems is over. */
const FLEET_FAULTS: readonly NoticeKind[] = ["RolloutBlocked", "RolloutAborted", "FleetEmpty", "ServersDoNotStart"];

/** The text that says that `condition` is over. Undefined while that is not known. `present` are the conditions that hold now. */
export function resolutionOf(
  condition: Condition,
  present: readonly Condition[],
  { snapshot, allocations, unchecked }: Diagnosis,
): string | undefined {
  const { kind, namespace, fleet: name, resolvedText } = condition;
  const isUnchecked = (...checks: readonly string[]): boolean => unchecked.some(({ what }) => checks.includes(what));
  if (kind === "Unreachable") return resolvedText;
  if (kind === "LowMemory") return isUnchecked("the host", "memory", "the games' processes") ? undefined : resolvedText;
  if (kind === "DiskFull") return isUnchecked("the host") ? undefined : resolvedText;
  // With a full disk, no status and no report of calls is up to date.
  if (present.some((each) => each.kind === "DiskFull")) return undefined;
  if (name === undefined) return resolvedText;

  const key = `${namespace}/${name}`;
  const fleet = snapshot.fleets.find((each) => objectKey(each) === key);
  if (!fleet)
    return isUnchecked("fleets") ? undefined : `The problem of ${fleetName(condition)} has ended with its deletion.`;
  const hasServer = snapshot.servers.some(
    (server) => fleetKey(server) === key && isActive(server) && !isBeingDeleted(server),
  );
  if (kind === "PlayersRefused") {
    // Callers may have given up, so the fleet must be able to serve the next one.
    const hasCause = allocations.causes.some(({ ongoing, fleets }) => ongoing && fleets.includes(key));
    return hasCause || (!hasServer && fleet.spec.replicas) ? undefined : resolvedText;
  }
  if (present.some((each) => each.namespace === namespace && each.fleet === name && FLEET_FAULTS.includes(each.kind)))
    return undefined;
  if (!fleet.spec.replicas) return `The problem of ${fleetName(condition)} has ended, because it is scaled to zero.`;
  if (kind === "FleetEmpty") return hasServer ? resolvedText : undefined;
  // A new release, or a drain, hides a problem before any server has started.
  const { phase, started } = fleet.status?.rollout ?? {};
  const isWorking = hasServer && (phase === undefined || !!started);
  return isWorking &&
    !allocations.fleets.some((each) => each.namespace === namespace && each.name === name && each.cause === "Drain")
    ? resolvedText
    : undefined;
}

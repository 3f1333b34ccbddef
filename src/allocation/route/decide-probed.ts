/** Which policies a process probes, when there are too many. */
import { byName } from "#api/meta/object-order.ts";
import {
  endpointsOf,
  type GameServerAllocationPolicy as Policy,
} from "#api/multicluster/gameserverallocationpolicy.ts";

/** Bounds a process's probes in a second, its standing connections, its metric series and its reports. */
export const MAX_PROBED_ENDPOINTS = 256;
export const MAX_PROBED_ENDPOINTS_PER_POLICY = 8;

/** Namespaces take turns, so that none can use up the limit. Each starts with its lowest priority number. */
export function decideProbed(policies: readonly Policy[]): Policy[] {
  const turns = [...Map.groupBy(policies, ({ metadata }) => metadata.namespace).values()].flatMap((own) => {
    let used = 0;
    return own
      .sort((a, b) => (a.spec?.priority ?? 0) - (b.spec?.priority ?? 0) || byName(a, b))
      .map((policy) => {
        const cost = Math.min(endpointsOf(policy).length || 1, MAX_PROBED_ENDPOINTS_PER_POLICY);
        used += cost;
        return { policy, cost, used };
      });
  });
  let total = 0;
  return turns
    .sort((a, b) => a.used - b.used)
    .flatMap(({ policy, cost }) => {
      total += cost;
      return total <= MAX_PROBED_ENDPOINTS ? [policy] : [];
    });
}

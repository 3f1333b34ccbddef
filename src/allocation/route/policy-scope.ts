import { objectKey } from "#api/meta/object.ts";
import { statusError } from "#api/meta/status.ts";
import type { GameServerAllocationPolicy as Policy } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Logger } from "#runtime/logger.ts";

/** Throws Forbidden if none of the policies is left. */
export type PolicyScope = (policies: readonly Policy[], namespaces: readonly string[] | undefined) => readonly Policy[];

const targetOf = ({ spec }: Policy): string => spec?.connectionInfo?.namespace ?? "";

/**
 * Leaves out the policies that lead to a namespace beyond the caller's, in this cluster or another. Refusing the whole request
 * would let one new policy stop a matchmaker.
 */
export function policyScope(log: Logger): PolicyScope {
  const logged = new WeakSet<Policy>();
  return (policies, namespaces) => {
    if (!namespaces) return policies;
    const skipped = policies.filter((policy) => !namespaces.includes(targetOf(policy)));
    for (const policy of skipped.filter((each) => !logged.has(each))) {
      logged.add(policy);
      const fields = { policy: objectKey(policy), namespace: targetOf(policy), tokenNamespaces: namespaces };
      log.warn(fields, "skipping a policy for a token that may not allocate in its namespace");
    }
    if (skipped.length === 0 || skipped.length < policies.length)
      return policies.filter((policy) => !skipped.includes(policy));
    const targets = [...new Set(skipped.map(targetOf))].join(", ");
    throw statusError(
      "Forbidden",
      `the token may not allocate in the namespaces that the policies lead to: ${targets}`,
    );
  };
}

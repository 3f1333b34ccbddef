/** The fields that controllers write for their own use. A page only names them, and `kubectl explain` describes them. */
import type { Field } from "./fields.ts";
import type { Kind } from "./kinds.ts";

const below = (parent: string, names: string): string[] => names.split(" ").map((name) => `${parent}.${name}`);

const BOOKKEEPING: Readonly<Record<string, readonly string[]>> = {
  GameServer: ["spec.immutableReplicas", "status.immutableReplicas"],
  Fleet: below(
    "status.rollout",
    "slowSince gameServerSet started probationPassed fromZero alone makingRoom stableGameServerSet canary.expectedFailures earlierRevisions",
  ),
  GameServerRecord: below(
    "spec",
    "templateHash onlyMatch matchEndReason matchEndedAt lastState noticedAt stateSeconds parameters wrapperVerdict recentMatches",
  ),
};

/** Splits a kind's fields into those that its page describes, and the paths that it only names. */
export function withoutBookkeeping(
  { kind }: Kind,
  fields: readonly Field[],
): { readonly described: readonly Field[]; readonly named: readonly string[] } {
  const named = BOOKKEEPING[kind] ?? [];
  const unknown = named.filter((name) => !fields.some(({ path }) => path === name));
  if (unknown.length > 0) throw new Error(`a ${kind} has no field ${unknown.join(", ")}`);
  const isNamed = ({ path }: Field) =>
    named.some((name) => path === name || path.startsWith(`${name}.`) || path.startsWith(`${name}[].`));
  return { described: fields.filter((field) => !isNamed(field)), named };
}

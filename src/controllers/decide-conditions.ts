import { type Condition, removeCondition, setCondition } from "#api/meta/conditions.ts";
import type { KubeObject } from "#api/meta/object.ts";

export interface Verdict<Reason extends string = string> {
  readonly status: "True" | "False";
  readonly reason: Reason;
  readonly message: string;
}

/**
 * An object's conditions with these verdicts, by type. An undefined verdict removes its condition. Returns the existing
 * array if nothing changed. `now` is in milliseconds since the epoch.
 */
export function withVerdicts(
  { metadata, status }: KubeObject & { readonly status?: { readonly conditions?: readonly Condition[] } },
  verdicts: Readonly<Record<string, Verdict | undefined>>,
  now: number,
): readonly Condition[] {
  return Object.entries(verdicts).reduce<readonly Condition[]>(
    (conditions, [type, verdict]) =>
      verdict
        ? setCondition(conditions, { type, ...verdict, observedGeneration: metadata.generation }, now)
        : removeCondition(conditions, type),
    status?.conditions ?? [],
  );
}

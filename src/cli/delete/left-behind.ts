/** Points out what a deletion leaves behind. */
import { StatusError } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { autoscalersOf } from "#operations/autoscalers.ts";
import type { Session } from "../session.ts";

/** Call it after all deletions, because the same command may delete the autoscalers too. */
export async function reportLeftAutoscalers(
  { terminal, commandPrefix }: Session,
  client: Reader,
  fleets: readonly { readonly namespace: string; readonly name: string }[],
): Promise<void> {
  try {
    const found = await autoscalersOf(
      client,
      fleets.map((metadata) => ({ metadata })),
    );
    for (const { metadata, spec } of [...found.values()].flat())
      terminal.err(
        `Autoscaler ${metadata.name} remains, and will scale any new fleet named ${spec.fleetName}. To delete it, run "${commandPrefix} delete fleetautoscaler ${metadata.name} -n ${metadata.namespace}".`,
      );
  } catch (error) {
    // Permission to delete fleets does not imply permission to list autoscalers.
    if (!(error instanceof StatusError)) throw error;
  }
}

/** The mark that `delete --drain` leaves on a fleet, so that an interrupted deletion can be told from a fleet that is scaled to zero. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { JsonObject } from "#api/meta/json.ts";

/** The generation at which the drain scaled the fleet to zero. Any later change of the spec therefore ends the drain. */
const DRAINED_ANNOTATION = "stadion.dev/drained-generation";

export const isBeingDrained = ({ metadata, spec }: Fleet): boolean =>
  !spec.replicas && metadata.annotations?.[DRAINED_ANNOTATION] === String(metadata.generation);

/** A merge patch that scales the fleet to zero and marks it. */
export function drainPatch({ metadata: { generation = 0 }, spec }: Fleet): JsonObject {
  const metadata = { annotations: { [DRAINED_ANNOTATION]: String(generation + (spec.replicas ? 1 : 0)) } };
  return spec.replicas ? { metadata, spec: { replicas: 0 } } : { metadata };
}

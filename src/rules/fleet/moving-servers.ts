/** Which idle servers Stadion may move to another node. */
import { key } from "#api/meta/field.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { quoted } from "#api/meta/quote.ts";
import { safeguardsOf } from "./safeguards.ts";

/** On a Fleet, or on a GameServerSet without one. It is not part of the template, so changing it starts no rollout. */
export const MOVE_IDLE_SERVERS_ANNOTATION = "stadion.dev/move-idle-servers";

/** The values of the replace annotation that mean a move. */
export type MoveReason = "NodeLeaving" | "Consolidation";

export const isMoveReason = (reason: string | undefined): reason is MoveReason =>
  reason === "NodeLeaving" || reason === "Consolidation";

export function allowsMoves(owner: KubeObject): boolean {
  const value = owner.metadata.annotations?.[MOVE_IDLE_SERVERS_ANNOTATION];
  return value === "true" || (value !== "false" && safeguardsOf(owner).movesIdleServers);
}

/** Admission warnings for a Fleet. */
export function moveWarnings({ metadata }: KubeObject): string[] {
  const value = metadata.annotations?.[MOVE_IDLE_SERVERS_ANNOTATION];
  if (value === undefined || value === "true" || value === "false") return [];
  const path = key("metadata.annotations", MOVE_IDLE_SERVERS_ANNOTATION);
  return [`${path}: must be "true" or "false", but is ${quoted(value)}, so it is ignored`];
}

/**
 * The time for which a match on a cordoned node keeps its place in the order of a request's selectors. The controller records it on
 * the server, so that all allocators agree without a clock, and no restart extends it.
 */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { key } from "#api/meta/field.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { quoted } from "#api/meta/quote.ts";
import { timeText } from "#api/meta/time.ts";
import { safeguardsOf } from "../fleet/safeguards.ts";
import { CORDON_GRACE_ANNOTATION } from "../match/keys.ts";

/** On a Fleet, or on a GameServerSet without one. */
const GRACE_SECONDS_ANNOTATION = "stadion.dev/cordon-grace-seconds";
const DEFAULT_SECONDS = 300;
const ENDED = "/ended";

function parseSeconds(value = ""): number | undefined {
  if (value === "unlimited") return Infinity;
  return /^\d{1,6}$/.test(value) ? Number(value) : undefined;
}

const defaultSeconds = (owner: KubeObject | undefined): number =>
  safeguardsOf(owner).limitsCordonGrace ? DEFAULT_SECONDS : Infinity;

/** The length of the grace period for the servers of a Fleet or set. It can be infinite. */
export const cordonGraceMs = (owner: KubeObject | undefined): number =>
  1000 * (parseSeconds(owner?.metadata.annotations?.[GRACE_SECONDS_ANNOTATION]) ?? defaultSeconds(owner));

/** Admission warnings for a Fleet. */
export function cordonGraceWarnings(fleet: KubeObject): string[] {
  const value = fleet.metadata.annotations?.[GRACE_SECONDS_ANNOTATION];
  if (value === undefined || parseSeconds(value) !== undefined) return [];
  const path = key("metadata.annotations", GRACE_SECONDS_ANNOTATION);
  const rule = 'must be a whole number from 0 to 999999, or "unlimited"';
  const used = defaultSeconds(fleet) < Infinity ? DEFAULT_SECONDS : '"unlimited"';
  return [`${path}: ${rule}, but is ${quoted(value)}, so ${used} is used`];
}

const recordOf = ({ metadata }: GameServer): string | undefined => metadata.annotations?.[CORDON_GRACE_ANNOTATION];

export const hasCordonGraceEnded = (server: GameServer): boolean => recordOf(server)?.endsWith(ENDED) ?? false;

/** Milliseconds since the epoch. Undefined if no grace period has begun. */
export function cordonGraceStart(server: GameServer): number | undefined {
  const start = Date.parse(recordOf(server)?.replace(ENDED, "") ?? "");
  return Number.isNaN(start) ? undefined : start;
}

/** Starts or ends the grace period, or removes its record if `graceMs` is undefined. Returns `server` itself if nothing changes. */
export function withCordonGrace(server: GameServer, graceMs: number | undefined, now: number): GameServer {
  const start = cordonGraceStart(server) ?? now;
  const record = graceMs === undefined ? undefined : timeText(start) + (now >= start + graceMs ? ENDED : "");
  if (record === recordOf(server)) return server;
  const { [CORDON_GRACE_ANNOTATION]: _, ...others } = server.metadata.annotations ?? {};
  const annotations = record ? { ...others, [CORDON_GRACE_ANNOTATION]: record } : others;
  return { ...server, metadata: { ...server.metadata, annotations } };
}

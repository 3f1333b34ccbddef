/** Allocated servers to which no player may come: unconfirmed claims, and callers who never received the response. */
import { LAST_ALLOCATED_ANNOTATION, SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";

/** `START/DEADLINE` in RFC 3339. It applies only while `START` is the time of the server's last allocation. */
export const CLAIM_WINDOW_ANNOTATION = "stadion.dev/claim-window";
/** The name of the AllocationKey of an allocation that also has an idempotency key. */
export const CLAIM_KEY_ANNOTATION = "stadion.dev/claim-key";
/** Confirms the match, with any value. A game sets it by calling `SetAnnotation("claimed", "true")`. */
export const CLAIMED_ANNOTATION = "agones.dev/sdk-claimed";

export interface PendingClaim {
  readonly window: string;
  /** Milliseconds since the epoch. */
  readonly start: number;
  readonly deadline: number;
}

/** The claim timeout that is running for a server, if any. */
export function pendingClaim({ metadata, status }: GameServer): PendingClaim | undefined {
  const { annotations } = metadata;
  const window = annotations?.[CLAIM_WINDOW_ANNOTATION];
  if (!window || status?.state !== "Allocated" || metadata.deletionTimestamp) return undefined;
  const [start = "", end = ""] = window.split("/");
  if (annotations[CLAIMED_ANNOTATION] !== undefined || annotations[LAST_ALLOCATED_ANNOTATION] !== start)
    return undefined;
  const deadline = Date.parse(end);
  return Number.isNaN(deadline) ? undefined : { window, start: Date.parse(start), deadline };
}

/** A server's annotations for a new allocation: any earlier timeout is cancelled, and one starts if the server is Ready. */
export function claimAnnotations(
  { metadata, status }: GameServer,
  timeoutSeconds: number | undefined,
  now: number,
  keyRecord: string | undefined,
): Record<string, string> {
  const annotations = { ...metadata.annotations };
  for (const key of [CLAIM_WINDOW_ANNOTATION, CLAIM_KEY_ANNOTATION, SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION])
    delete annotations[key];
  if (timeoutSeconds && status?.state === "Ready") {
    delete annotations[CLAIMED_ANNOTATION];
    annotations[CLAIM_WINDOW_ANNOTATION] = [now, now + timeoutSeconds * 1000]
      .map((ms) => new Date(ms).toISOString())
      .join("/");
    if (keyRecord) annotations[CLAIM_KEY_ANNOTATION] = keyRecord;
  }
  return annotations;
}

/** With the value `true`: the server was taken from Ready, but its caller had left. The next allocation removes it. */
export const ABANDONED_LABEL = "stadion.dev/abandoned";

/** False once the match is confirmed, because the game may have found its players by other means. */
export const isAbandoned = ({ metadata, status }: GameServer): boolean =>
  metadata.labels?.[ABANDONED_LABEL] !== undefined &&
  status?.state === "Allocated" &&
  !metadata.deletionTimestamp &&
  metadata.annotations?.[CLAIMED_ANNOTATION] === undefined;

/** Sets or removes the label. Returns the same object if nothing changes. */
export function withAbandoned(server: GameServer, abandoned: boolean): GameServer {
  if ((server.metadata.labels?.[ABANDONED_LABEL] !== undefined) === abandoned) return server;
  const { [ABANDONED_LABEL]: _, ...others } = server.metadata.labels ?? {};
  const labels = abandoned ? { ...others, [ABANDONED_LABEL]: "true" } : others;
  return { ...server, metadata: { ...server.metadata, labels } };
}

/** The update that confirms a match. */
export function confirmed(server: GameServer): GameServer {
  const { metadata } = withAbandoned(server, false);
  const annotations = { ...metadata.annotations, [CLAIMED_ANNOTATION]: "true" };
  return { ...server, metadata: { ...metadata, annotations } };
}

/** Applies `spec.lifetime` to one server. */
import { LAST_ALLOCATED_ANNOTATION, REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInSet } from "#api/agones/gameserver/predicates.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { hasEnded, isBeforeReadyCall } from "#rules/endings/classify.ts";
import { drainWarning, withDrainWarning } from "#rules/gameserver/drain.ts";
import { isMarkedForAge, withoutAgeMark } from "#rules/gameserver/lifetime.ts";
import { lastStopMs, runOf, runStart } from "#rules/gameserver/reuse.ts";
import { readMatch } from "#rules/match/read.ts";

/** The share of `maxReadySeconds` by which a server's limit can be extended, so that a fleet is not replaced at once. */
const JITTER = 0.1;
/** A game is warned for this share of `maxAllocatedSeconds`, up to `MAX_NOTICE_MS`. */
const NOTICE = 0.1;
const MAX_NOTICE_MS = 300_000;

/** The phase of a server's lifecycle to which one limit applies. */
export interface Period {
  readonly kind: "starting" | "idle" | "match";
  /** Differs between the periods of one server. */
  readonly id: string;
  readonly limitMs: number | undefined;
  /** Milliseconds since the epoch by another machine's clock, if stored. */
  readonly storedStart: number | undefined;
}

/** Undefined once the server has ended. Reserving an idle server, or calling Ready again, does not start a new period. */
export function periodOf(server: GameServer): Period | undefined {
  if (hasEnded(server)) return undefined;
  const { maxStartingSeconds, maxReadySeconds, maxAllocatedSeconds } = server.spec.lifetime ?? {};
  const { annotations, uid = "" } = server.metadata;
  if (isBeforeReadyCall(server)) {
    const limitMs = maxStartingSeconds && maxStartingSeconds * 1000 + lastStopMs(server);
    return { kind: "starting", id: `starting ${runOf(server)}`, limitMs, storedStart: runStart(server) };
  }
  if (server.status?.state === "Allocated") {
    const storedStart = readMatch(server).startedAt;
    const limitMs = maxAllocatedSeconds && maxAllocatedSeconds * 1000;
    return { kind: "match", id: `match ${storedStart}`, limitMs, storedStart };
  }
  return {
    kind: "idle",
    id: `idle ${annotations?.[LAST_ALLOCATED_ANNOTATION]}`,
    limitMs: maxReadySeconds && maxReadySeconds * 1000 * (1 + JITTER * fractionOf(uid)),
    storedStart: readMatch(server).readySince,
  };
}

/** A number from 0 to 1 that is the same for every leader. */
function fractionOf(uid: string): number {
  let hash = 0;
  for (const character of uid) hash = Math.imul(hash ^ character.charCodeAt(0), 0x9e3779b1);
  return (hash >>> 0) / 2 ** 32;
}

export interface LifetimeSnapshot {
  readonly server: GameServer;
  readonly period: Period;
  /** How long the period has lasted at least. */
  readonly elapsedMs: number;
  /** True if the warning or mark on the server belongs to an earlier period or limit. */
  readonly isOutdated: boolean;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export type LifetimeDecision =
  | {
      readonly write: GameServer;
      readonly note?: { readonly type: "Normal" | "Warning"; readonly message: string };
      /** The write ends the server, or has its set end it. */
      readonly isAtLimit?: true;
    }
  | { readonly waitMs: number }
  | undefined;

export function decideLifetime(snapshot: LifetimeSnapshot): LifetimeDecision {
  const { server, period, elapsedMs, isOutdated } = snapshot;
  const { kind, limitMs } = period;
  const keepsWarning = kind === "match" && limitMs && !isOutdated;
  const unwarned = keepsWarning ? server : withDrainWarning(server, "lifetime", undefined);
  // The set ignores the mark during a match, and the next change to Ready removes it.
  const cleared = kind === "idle" && (!limitMs || isOutdated) ? withoutAgeMark(unwarned) : unwarned;
  if (cleared !== server) return { write: cleared };
  if (!limitMs) return undefined;
  if (kind === "match") return decideMatch(snapshot, limitMs);
  if (elapsedMs < limitMs) return { waitMs: limitMs - elapsedMs };
  return kind === "idle" ? decideIdle(server) : decideStarting(server);
}

/** A set counts an Unhealthy server as a failed start and deletes it. Nothing would delete one without a set. */
function decideStarting(server: GameServer): LifetimeDecision {
  const message = `The server was not Ready within ${server.spec.lifetime?.maxStartingSeconds}s`;
  const write = endedBy(server, isInSet(server) ? "Unhealthy" : "Shutdown", "MaxStartingSeconds");
  return { write, isAtLimit: true, note: { type: "Warning", message } };
}

function decideIdle(server: GameServer): LifetimeDecision {
  const { metadata, spec, status } = server;
  if (status?.state !== "Ready" || isMarkedForAge(server)) return undefined;
  const idle = `The server has been idle for ${spec.lifetime?.maxReadySeconds}s`;
  if (!isInSet(server)) {
    const write = endedBy(server, "Shutdown", "MaxReadySeconds");
    return { write, isAtLimit: true, note: { type: "Normal", message: `${idle}; shutting down` } };
  }
  if (metadata.annotations?.[REPLACE_ANNOTATION] !== undefined) return undefined;
  const annotations = { ...metadata.annotations, [REPLACE_ANNOTATION]: "MaxReadySeconds" };
  const write = { ...server, metadata: { ...metadata, annotations } };
  return { write, isAtLimit: true, note: { type: "Normal", message: `${idle}; starting a replacement` } };
}

/** A warning that is late, for example after an outage, postpones the end so that the game gets its full notice. */
function decideMatch({ server, elapsedMs, now }: LifetimeSnapshot, limitMs: number): LifetimeDecision {
  const noticeMs = Math.min(limitMs * NOTICE, MAX_NOTICE_MS);
  const leftMs = limitMs - elapsedMs;
  const warning = drainWarning(server, "lifetime");
  if (warning) {
    const waitMs = Math.max(leftMs, (warning.deadline ?? 0) - now);
    if (waitMs > 0) return { waitMs };
    const message = `The match has run for ${limitMs / 1000}s; shutting down`;
    const write = endedBy(server, "Shutdown", "MaxAllocatedSeconds");
    return { write, isAtLimit: true, note: { type: "Warning", message } };
  }
  if (leftMs > noticeMs) return { waitMs: leftMs - noticeMs };
  const deadline = Math.ceil((now + noticeMs) / 1000) * 1000;
  const message = `The match reaches its limit of ${limitMs / 1000}s in ${Math.round(noticeMs / 1000)}s`;
  const write = withDrainWarning(server, "lifetime", { reason: "MaxAllocatedSeconds", deadline });
  return { write, note: { type: "Normal", message } };
}

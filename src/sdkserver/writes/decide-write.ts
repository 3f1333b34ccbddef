/** Turns pending changes into one JSON patch, guarded by the resourceVersion. */

import { END_REASON_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer, GameServerState, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { ENDED_BY_ANNOTATION } from "#api/endings/end-reason.ts";
import type { JsonValue } from "#api/meta/json.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import type { JsonPatchOperation } from "#api/meta/patch/json-patch.ts";
import { timeText } from "#api/meta/time.ts";
import { CLAIMED_ANNOTATION, withAbandoned } from "#rules/allocation/claim.ts";
import { endedLoadLimit, LOADED_ANNOTATION } from "#rules/allocation/load.ts";
import { withoutMatchIds } from "#rules/allocation/match-ids.ts";
import { withoutMatchMarks } from "#rules/allocation/match-marks.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import { resetForNextRun } from "#rules/gameserver/reset.ts";
import { whyNotReused } from "#rules/gameserver/reuse.ts";
import { allocationTimes } from "#rules/gameserver/state-times.ts";
import { allocationIdOf, SDK_ALLOCATION_ANNOTATION, SDK_WRITE_ANNOTATION } from "#rules/gameserver/write-ids.ts";
import { applyCounts, countsEvents, isCountsChange } from "../counts/decide-counts.ts";
import { decideState, POSTPONED_STATE_ANNOTATION } from "./decide-state.ts";
import type { Change, EntryChange, StateChange, WriteEvent } from "./decide-types.ts";

export interface Write {
  readonly operations: readonly JsonPatchOperation[];
  /** State events, recorded once the write is confirmed. */
  readonly events: readonly WriteEvent[];
  /** Counter, list and player events, which can be very frequent. */
  readonly countsEvents: readonly WriteEvent[];
  /** The state that it sets. */
  readonly state?: StateChange["state"];
  /** When the reservation ends: milliseconds since 1970. */
  readonly reservedUntil?: number;
}

export interface ChangeContext {
  /** The value for `SDK_WRITE_ANNOTATION`. */
  readonly mark: string;
  readonly now: number;
  /** Write even if nothing changes. This advances the mark and makes any outstanding write fail its resourceVersion test. */
  readonly force: boolean;
  /** Allows leaving Shutdown and Unhealthy, as local mode does. */
  readonly endless?: boolean;
  /** Pending changes that must wait for the next write. They are not written, but the decision takes them into account. */
  readonly later?: readonly Change[];
}

/**
 * Expects at most one state change, and one label and annotation change per key. Returns `undefined` if nothing would
 * change.
 */
export function decideWrite(
  gameServer: GameServer,
  changes: readonly Change[],
  { mark, now, force, endless = false, later = [] }: ChangeContext,
): Write | undefined {
  const { state, endsMatch, postponed, event } = decideState(gameServer, changes, later, endless);
  const reservedUntil = state?.reservedForMs === undefined ? undefined : now + state.reservedForMs;
  const confirms = state?.state === "Allocated" || entries(changes, "annotation")[CLAIMED_ANNOTATION] !== undefined;
  const startsMatch = state?.state === "Allocated" && (endsMatch || gameServer.status?.state !== "Allocated");
  const named = startsMatch ? withoutMatchIds(gameServer) : gameServer;
  const base = confirms ? withAbandoned(named, false) : named;
  const { metadata, status } = endsMatch ? withoutMatch(base) : base;
  const annotations = {
    ...entries(changes, "annotation"),
    ...endedLoadLimit(metadata.annotations, entries(changes, "annotation")),
    ...allocationStamp(gameServer, state),
    ...(state?.state === "Unhealthy" && healthTimeoutStamp(gameServer)),
    ...(postponed && { [POSTPONED_STATE_ANNOTATION]: postponed }),
  };
  const kept = without(metadata.annotations, POSTPONED_STATE_ANNOTATION);
  // The name of the caller that ended the last run must not reach the next match.
  const leavesReset = state && gameServer.status?.state === "Scheduled";
  const counts = changes.filter(isCountsChange);
  const asked = applyCounts(
    {
      ...gameServer,
      metadata: {
        ...metadata,
        labels: merged(metadata.labels, entries(changes, "label")),
        annotations: merged(leavesReset ? without(kept, ENDED_BY_ANNOTATION) : kept, annotations),
      },
      status: state ? withState(status, state.state, reservedUntil) : status,
    },
    counts,
    later.filter(isCountsChange),
  );
  const mayReuse = state?.state === "Shutdown" && gameServer.spec.reuse && !endless;
  const obstacle =
    mayReuse && (whyNotReused(gameServer, state.seenAllocation) ?? (isLaunching(asked) && "its game had not loaded"));
  const wanted = mayReuse && !obstacle ? resetForNextRun(asked, now) : asked;
  // A stale copy may still show the previous match as confirmed or loaded, so both are always written.
  // So is a timed reservation, because its write starts the timer.
  const isRequired =
    force || CLAIMED_ANNOTATION in annotations || LOADED_ANNOTATION in annotations || reservedUntil !== undefined;
  if (!isRequired && difference(gameServer, wanted).length === 0) return undefined;
  const marked: GameServer = {
    ...wanted,
    metadata: {
      ...wanted.metadata,
      annotations: merged(wanted.metadata.annotations, { [SDK_WRITE_ANNOTATION]: mark }),
    },
  };
  return {
    operations: [
      { op: "test", path: "/metadata/resourceVersion", value: metadata.resourceVersion ?? "" },
      ...difference(gameServer, marked),
    ],
    events: obstacle ? [notReused(obstacle)] : event ? [event] : [],
    countsEvents: countsEvents(gameServer, asked, counts),
    ...(state && { state: state.state }),
    ...(reservedUntil !== undefined && { reservedUntil }),
  };
}

export const NOT_REUSED = "NotReused";

const notReused = (why: string): WriteEvent => ({
  type: "Normal",
  reason: NOT_REUSED,
  message: `The game has ended, and the server is not reused: ${why}`,
});

/** The annotations that record a change to Allocated; otherwise empty. */
export function allocationStamp(stored: GameServer | undefined, change: StateChange | undefined): Entries {
  if (change?.state !== "Allocated") return {};
  const stamp = allocationTimes(change.startsMatch ? undefined : stored, change.at);
  return { ...stamp, [SDK_ALLOCATION_ANNOTATION]: allocationIdOf({ ...stored?.metadata.annotations, ...stamp }) };
}

/**
 * The liveness probe stops an Unhealthy game, which would look like a crash to a controller that starts later. Omitted
 * near the size limit, where it could make the write fail.
 */
const healthTimeoutStamp = ({ metadata }: GameServer): Entries =>
  entriesBytes(metadata.annotations ?? {}) < ANNOTATIONS_MAX_BYTES - 1024
    ? { [END_REASON_ANNOTATION]: "HealthTimeout" }
    : {};

/** Removes the metadata that describes only the match that is ending. */
function withoutMatch(gameServer: GameServer): GameServer {
  const { metadata } = withoutMatchMarks(withAbandoned(gameServer, false));
  const annotations = without(metadata.annotations, SDK_ALLOCATION_ANNOTATION);
  return { ...gameServer, metadata: { ...metadata, annotations } };
}

function withState(
  status: GameServerStatus | undefined,
  state: GameServerState,
  reservedUntil: number | undefined,
): GameServerStatus {
  if (reservedUntil !== undefined) return { ...status, state, reservedUntil: timeText(reservedUntil) };
  if (!status?.reservedUntil) return { ...status, state };
  const { reservedUntil: _, ...rest } = status;
  return { ...rest, state };
}

type Entries = Readonly<Record<string, string>>;

const merged = (stored: Entries | undefined, changes: Entries): Entries | undefined =>
  Object.keys(changes).length ? { ...stored, ...changes } : stored;

function without(stored: Entries | undefined, key: string): Entries | undefined {
  if (stored?.[key] === undefined) return stored;
  const { [key]: _, ...rest } = stored;
  return rest;
}

/** The labels, or the annotations, that changes set. */
export const entries = (changes: readonly Change[], type: EntryChange["type"]): Entries =>
  Object.fromEntries(changes.flatMap((change) => (change.type === type ? [[change.key, change.value]] : [])));

const difference = (from: GameServer, to: GameServer): JsonPatchOperation[] =>
  diffJson(from as unknown as JsonValue, to as unknown as JsonValue);

/**
 * Size checks. A call may be acknowledged before it is written, so a change too large for the API must be rejected
 * here.
 */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import { SDK_WRITE_ANNOTATION } from "#rules/match/keys.ts";
import { transition } from "#rules/match/transition.ts";
import { applyCounts, isCountsChange } from "../counts/decide-counts.ts";
import type { Change, StateChange } from "./decide-types.ts";
import { entries, stateEvents } from "./decide-write.ts";

/** The fields that a game can grow, with the changes applied. */
function contentOf(stored: GameServer | undefined, changes: readonly Change[], mark: string) {
  const { lists, players } = (stored && applyCounts(stored, changes.filter(isCountsChange)).status) ?? {};
  const labels = { ...stored?.metadata.labels, ...entries(changes, "label") };
  const events = stateEvents(changes.findLast((change) => change.type === "state"));
  const annotations = {
    ...(stored && events.reduce(transition, stored).metadata.annotations),
    ...entries(changes, "annotation"),
    [SDK_WRITE_ANNOTATION]: mark,
  };
  return { labels, annotations, values: [...Object.values(lists ?? {}).map(({ values }) => values), players?.ids] };
}

/** For a change, an upper bound on what it adds towards any limit. */
export const jsonBytes = (value: object): number => Buffer.byteLength(stringifyJson(value));

interface SizeLimit {
  readonly of: string;
  readonly maxBytes: number;
  readonly bytes: (content: ReturnType<typeof contentOf>) => number;
}

/** Lower than the API's limits, so that a full server can still be allocated and change state. */
export const LIMITS: readonly SizeLimit[] = [
  {
    of: "labels and annotations",
    maxBytes: ANNOTATIONS_MAX_BYTES - 4 * 1024,
    bytes: ({ labels, annotations }) => entriesBytes(labels) + entriesBytes(annotations),
  },
  {
    of: "labels, annotations, lists and players",
    // An object may have 1.5 MiB; the rest is left for its spec.
    maxBytes: 1280 * 1024,
    bytes: jsonBytes,
  },
];

/** True if the game controls the size of the change. */
export const hasVariableSize = ({ type }: Change): boolean => type !== "state" && type !== "counter";

export interface SizeSnapshot {
  readonly stored: GameServer | undefined;
  readonly waiting: readonly Change[];
  /** The mark of the write that would include the change. */
  readonly mark: string;
}

/** Returns an error, or the bytes left under the tightest limit. A change that adds nothing always fits. */
export function decideSizeLimit(
  { stored, waiting, mark }: SizeSnapshot,
  change: Change,
): { readonly error: string } | { readonly left: number } {
  const after = contentOf(stored, [...waiting, change], mark);
  let left = Number.POSITIVE_INFINITY;
  for (const { of, maxBytes, bytes } of LIMITS) {
    const size = bytes(after);
    if (size > maxBytes && size > bytes(contentOf(stored, waiting, mark)))
      return { error: tooLargeMessage(of, size, maxBytes) };
    left = Math.min(left, maxBytes - size);
  }
  return { left };
}

/** Returns an error if the last-allocated annotation fits neither with nor without the pending changes. */
export function allocationStampError({ stored, waiting, mark }: SizeSnapshot, change: StateChange): string | undefined {
  if (change.state !== "Allocated") return undefined;
  const sizeWith = (changes: readonly Change[]) =>
    entriesBytes(contentOf(stored, [...changes, change], mark).annotations);
  const size = Math.min(sizeWith([]), sizeWith(waiting));
  return size > ANNOTATIONS_MAX_BYTES ? tooLargeMessage("annotations", size, ANNOTATIONS_MAX_BYTES) : undefined;
}

/**
 * Later annotation changes that the retry of an in-doubt write must include, because they replaced changes that freed
 * space for it. Empty if the write fits without them or would be rejected even with them.
 */
export function spaceFreeingChanges<C extends Change>(
  { stored, waiting, mark }: SizeSnapshot,
  later: readonly C[],
): readonly C[] {
  const annotations = later.filter(
    (change) => change.type === "annotation" && stored?.metadata.annotations?.[change.key],
  );
  if (annotations.length === 0) return [];
  const contentWith = (more: readonly Change[]) => contentOf(stored, [...waiting, ...more], mark);
  const without = contentWith([]);
  const overfull = LIMITS.flatMap(({ bytes, maxBytes }) => {
    const size = bytes(without);
    return size > maxBytes ? [{ bytes, size }] : [];
  });
  const shrinking = annotations.filter((change) =>
    overfull.some(({ bytes, size }) => bytes(contentWith([change])) < size),
  );
  return entriesBytes(contentWith(shrinking).annotations) > ANNOTATIONS_MAX_BYTES ? [] : shrinking;
}

const tooLargeMessage = (what: string, bytes: number, maxBytes: number): string =>
  `the ${what} of the GameServer would total ${bytes} bytes, exceeding the limit of ${maxBytes}`;

/** Whether a GameServer can hold a change. A call may be answered before it is written, so what the API would refuse is refused here. */
import type { GameServer } from "#api/agones/gameserver.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/entries-size.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { applyCounts, isCountsChange } from "./decide-counts.ts";
import { allocationStamp, type Change, entries, SDK_WRITE_ANNOTATION } from "./decide-write.ts";

/** The server as far as it is known, with changes. */
function contentOf(stored: GameServer | undefined, changes: readonly Change[], mark: string) {
  const { lists, players } = (stored && applyCounts(stored, changes.filter(isCountsChange)).status) ?? {};
  const labels = { ...stored?.metadata.labels, ...entries(changes, "label") };
  const annotations = {
    ...stored?.metadata.annotations,
    ...entries(changes, "annotation"),
    ...allocationStamp(changes.findLast((change) => change.type === "state")),
    [SDK_WRITE_ANNOTATION]: mark,
  };
  return { labels, annotations, lists, players };
}

interface Share {
  readonly of: string;
  readonly mostBytes: number;
  readonly bytes: (content: ReturnType<typeof contentOf>) => number;
}

/** What a game may fill: less than the API takes, so that the server can still be allocated and change its state. */
const SHARES: readonly Share[] = [
  {
    of: "labels and annotations",
    mostBytes: ANNOTATIONS_MAX_BYTES - 4 * 1024,
    bytes: ({ labels, annotations }) => entriesBytes(labels) + entriesBytes(annotations),
  },
  {
    of: "labels, annotations, lists and players",
    // Of the 1.5 MiB of an object; the rest is left to its spec.
    mostBytes: 1280 * 1024,
    bytes: (content) => Buffer.byteLength(stringifyJson(content)),
  },
];

/** Whether a game decides how long a change is. */
export const takesRoom = ({ type }: Change): boolean => type !== "state" && type !== "counter";

/**
 * Why `change` does not fit beside what is stored and what waits, in a write named `mark`; `undefined` when it does. Where others have filled
 * the game's share, what adds nothing to it fits.
 */
export function lackOfRoom(
  stored: GameServer | undefined,
  waiting: readonly Change[],
  change: Change,
  mark: string,
): string | undefined {
  const after = contentOf(stored, [...waiting, change], mark);
  for (const { of, mostBytes, bytes } of takesRoom(change) ? SHARES : []) {
    const size = bytes(after);
    if (size > mostBytes && size > bytes(contentOf(stored, waiting, mark))) return tooMuch(of, size, mostBytes);
  }
  const size = entriesBytes(after.annotations);
  return size > ANNOTATIONS_MAX_BYTES ? tooMuch("annotations", size, ANNOTATIONS_MAX_BYTES) : undefined;
}

const tooMuch = (what: string, bytes: number, most: number): string =>
  `the ${what} of the GameServer would take ${bytes} bytes, and may take ${most}`;

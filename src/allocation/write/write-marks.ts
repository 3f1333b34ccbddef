/** Annotations that show whether a write was applied after its response was lost or its process died. */

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { ATTEMPTS_ANNOTATION, marksOf } from "#rules/allocation/decide-key.ts";
import { ALLOCATION_WRITES_ANNOTATION as WRITES_ANNOTATION } from "#rules/gameserver/write-ids.ts";

const MAX_WRITERS = 16;

const prefixOf = (mark: string): string => mark.slice(0, mark.indexOf("."));

export const attemptId = (unique: string, expiresAt: number, tag: string): string =>
  `${Math.ceil(expiresAt / 1000).toString(36)}.${unique}.${tag}`;

/** The `keyTag` of each attempt that was added between two versions of a server. */
export function newKeyTags(server: GameServer, old: GameServer | undefined): string[] {
  const before = new Set(old && marksOf(old, ATTEMPTS_ANNOTATION));
  return marksOf(server, ATTEMPTS_ANNOTATION).flatMap((id) =>
    before.has(id) ? [] : id.slice(id.lastIndexOf(".") + 1),
  );
}

/** The attempts on a server that have not expired. */
export const liveAttempts = (server: GameServer, now: number): string[] =>
  marksOf(server, ATTEMPTS_ANNOTATION).filter((id) => Number.parseInt(prefixOf(id), 36) * 1000 > now);

/** Adds the marks of a write. Earlier marks are taken from `base`, so a request's annotations cannot replace them. */
export function withMarks(
  base: GameServer,
  wanted: GameServer,
  write: string,
  attempts: readonly string[],
): GameServer {
  const others = marksOf(base, WRITES_ANNOTATION).filter((mark) => prefixOf(mark) !== prefixOf(write));
  const annotations: Record<string, string> = {
    ...wanted.metadata.annotations,
    [WRITES_ANNOTATION]: [...others, write].slice(-MAX_WRITERS).join(),
  };
  if (attempts.length > 0) annotations[ATTEMPTS_ANNOTATION] = attempts.join();
  else delete annotations[ATTEMPTS_ANNOTATION];
  return { ...wanted, metadata: { ...wanted.metadata, annotations } };
}

/** Whether `current`, a later version than `base`, includes the write. Undefined if other writers may have displaced its mark. */
export function includesWrite(current: GameServer, base: GameServer, write: string): boolean | undefined {
  const marks = marksOf(current, WRITES_ANNOTATION);
  if (marks.includes(write)) return true;
  return marks.length < MAX_WRITERS || marksOf(base, WRITES_ANNOTATION).includes(marks[0] ?? "") ? false : undefined;
}

/** The replica that allocated the server between two versions, if any. */
export function newWriter(server: GameServer, old: GameServer): string | undefined {
  if (server.metadata.annotations?.[WRITES_ANNOTATION] === old.metadata.annotations?.[WRITES_ANNOTATION])
    return undefined;
  const last = marksOf(server, WRITES_ANNOTATION).at(-1);
  return last && prefixOf(last);
}

/** Identifies a process in its marks and in the names of its objects. */
export const newReplicaId = (random: () => number): string =>
  [random(), random()].map((value) => Math.floor(value * 36 ** 6).toString(36)).join("");

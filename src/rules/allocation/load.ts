/** The annotations behind `loadSeconds`. */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isInMatch, STAY_ANNOTATION, stayOf } from "./match-marks.ts";

/** With the value `true`, the match is playable. A game sets it by calling `SetAnnotation("loaded", "true")`. */
export const LOADED_ANNOTATION = "agones.dev/sdk-loaded";
/** `STAY,LAST_ALLOCATED,SECONDS`, or only `STAY` without a limit. Any allocation that does not renew it cancels the limit, because its players have the address. */
export const LOAD_ANNOTATION = "stadion.dev/load-timeout";

type Annotations = Readonly<Record<string, string>> | undefined;

export const isLoaded = (annotations: Annotations): boolean => annotations?.[LOADED_ANNOTATION] === "true";

/** The stay, if its first request had `loadSeconds`. It also reads the annotations of a response. */
export function stayWithLoad(annotations: Annotations): string | undefined {
  const stay = annotations?.[LOAD_ANNOTATION]?.split(",")[0];
  return stay === annotations?.[STAY_ANNOTATION] ? stay : undefined;
}

interface LoadLimit {
  readonly stay: string;
  readonly seconds: number;
}

/** The limit of the server's match, unless it was cancelled. It remains after the game has loaded. */
export function loadLimit(server: GameServer): LoadLimit | undefined {
  const { annotations } = server.metadata;
  const [stay, stamp, seconds] = annotations?.[LOAD_ANNOTATION]?.split(",") ?? [];
  if (!stay || stay !== stayOf(server) || stamp !== annotations?.[LAST_ALLOCATED_ANNOTATION]) return undefined;
  return Number(seconds) > 0 ? { stay, seconds: Number(seconds) } : undefined;
}

/** The limit of a match that is still loading, and whose address no caller has. */
export const pendingLoad = (server: GameServer): LoadLimit | undefined =>
  isInMatch(server) && !isLoaded(server.metadata.annotations) ? loadLimit(server) : undefined;

/** Starts the limit with a new match, or keeps it for a request that joins and waits too. `allocated` has its match marks and its time. */
export function withLoadLimit(base: GameServer, allocated: GameServer, loadSeconds: number | undefined): GameServer {
  const { metadata } = allocated;
  const isJoin = base.status?.state === "Allocated";
  const seconds = isJoin ? loadSeconds && pendingLoad(base)?.seconds : loadSeconds;
  const renewed = seconds && [stayOf(allocated), metadata.annotations?.[LAST_ALLOCATED_ANNOTATION], seconds].join();
  // The request's own metadata cannot set a limit.
  const value = renewed || (isJoin ? base.metadata.annotations?.[LOAD_ANNOTATION] : undefined);
  if (!renewed && value === metadata.annotations?.[LOAD_ANNOTATION]) return allocated;
  const { [LOAD_ANNOTATION]: _, ...annotations }: Record<string, string> = metadata.annotations ?? {};
  if (renewed) delete annotations[LOADED_ANNOTATION];
  if (value) annotations[LOAD_ANNOTATION] = value;
  return { ...allocated, metadata: { ...metadata, annotations } };
}

/** What to add to a game's `changes` of its annotations. A match that was loaded has players, so its limit must not start again. */
export function endedLoadLimit(stored: Annotations, changes: Annotations): Readonly<Record<string, string>> {
  const stay = stayWithLoad(stored);
  return stay && isLoaded(stored) && !isLoaded({ ...stored, ...changes }) ? { [LOAD_ANNOTATION]: stay } : {};
}

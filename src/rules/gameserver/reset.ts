/** Removes what a run left on its GameServer, and keeps the record of allocation metadata that this needs. */
import {
  LAST_ALLOCATED_ANNOTATION,
  REPLACES_ANNOTATION,
  SDK_CHECK_ANNOTATION,
  SDK_PREFIX,
  SDK_REPLY_ANNOTATION,
  SDK_VERSION_ANNOTATION,
} from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { ENDED_BY_ANNOTATION, endedBy } from "#api/endings/end-reason.ts";
import { isJsonObject } from "#api/meta/json.ts";
import { CLAIM_KEY_ANNOTATION, CLAIM_WINDOW_ANNOTATION, withAbandoned } from "../allocation/claim.ts";
import { LOAD_ANNOTATION } from "../allocation/load.ts";
import { withoutMatchIds } from "../allocation/match-ids.ts";
import { withoutMatchMarks, worldOf } from "../allocation/match-marks.ts";
import { EXPIRED_SEATS_ANNOTATION, HELD_SEATS_ANNOTATION, RETURNING_SEATS_ANNOTATION } from "../allocation/seats.ts";
import { PARAMETERS_ANNOTATION, TEST_RUN_ANNOTATION } from "./launch.ts";
import { RUN_ANNOTATION, RUN_START_ANNOTATION, runOf, whyNotReused } from "./reuse.ts";
import { MATCH_START_ANNOTATION, READY_SINCE_ANNOTATION } from "./state-times.ts";
import { currentAllocation, SDK_ALLOCATION_ANNOTATION } from "./write-ids.ts";

/**
 * JSON: for each label and annotation that this run's allocations have set, the value before, or null. For the keys that a game
 * can set, it has only the template's values, and keeps them for all runs.
 */
const REPLACED_ANNOTATION = "stadion.dev/replaced-metadata";
const KINDS = ["labels", "annotations"] as const;

type Entries = Readonly<Record<string, string>>;
type Replaced = Readonly<Record<(typeof KINDS)[number], Readonly<Record<string, unknown>>>>;

const OF_ONE_RUN: ReadonlySet<string> = new Set([
  REPLACED_ANNOTATION,
  REPLACES_ANNOTATION,
  PARAMETERS_ANNOTATION,
  TEST_RUN_ANNOTATION,
  CLAIM_KEY_ANNOTATION,
  CLAIM_WINDOW_ANNOTATION,
  LOAD_ANNOTATION,
  ENDED_BY_ANNOTATION,
  SDK_CHECK_ANNOTATION,
  SDK_REPLY_ANNOTATION,
  EXPIRED_SEATS_ANNOTATION,
  HELD_SEATS_ANNOTATION,
  RETURNING_SEATS_ANNOTATION,
  MATCH_START_ANNOTATION,
  READY_SINCE_ANNOTATION,
  SDK_ALLOCATION_ANNOTATION,
]);

function replacedIn({ metadata }: GameServer): Replaced {
  try {
    const { labels, annotations } = JSON.parse(metadata.annotations?.[REPLACED_ANNOTATION] ?? "{}");
    return { labels: isJsonObject(labels) ? labels : {}, annotations: isJsonObject(annotations) ? annotations : {} };
  } catch {
    return { labels: {}, annotations: {} };
  }
}

/** Records those of a new server's labels and annotations that its game can change. */
export function withInitialMetadata(server: GameServer): GameServer {
  const { metadata, spec } = server;
  return spec.reuse
    ? { ...server, metadata: { ...metadata, annotations: { ...metadata.annotations, ...initialRecord(metadata) } } }
    : server;
}

function initialRecord(values: Partial<Replaced>): Entries {
  const [labels = {}, annotations = {}] = KINDS.map((kind) => filtered(values[kind], isFromGame));
  const isEmpty = Object.keys({ ...labels, ...annotations }).length === 0;
  return isEmpty ? {} : { [REPLACED_ANNOTATION]: JSON.stringify({ labels, annotations }) };
}

/** Records in `allocated` what the request's metadata replaces in `base`. The request cannot change the record or the run. */
export function withReplacedMetadata(
  base: GameServer,
  allocated: GameServer,
  { metadata }: GameServerAllocationSpec,
): GameServer {
  if (!base.spec.reuse || !KINDS.some((kind) => Object.keys(metadata?.[kind] ?? {}).length > 0)) return allocated;
  const isOwn = (key: string): boolean => [REPLACED_ANNOTATION, RUN_ANNOTATION, RUN_START_ANNOTATION].includes(key);
  const earlier = replacedIn(base);
  const replaced = KINDS.map((kind) => {
    const before = new Map(Object.entries(base.metadata[kind] ?? {}));
    const keys = Object.keys(metadata?.[kind] ?? {}).filter((key) => !isOwn(key) && !isFromGame(key));
    return [kind, { ...Object.fromEntries(keys.map((key) => [key, before.get(key) ?? null])), ...earlier[kind] }];
  });
  const annotations = {
    ...filtered(allocated.metadata.annotations, (key) => !isOwn(key)),
    ...filtered(base.metadata.annotations, isOwn),
    [REPLACED_ANNOTATION]: JSON.stringify(Object.fromEntries(replaced)),
  };
  return { ...allocated, metadata: { ...allocated.metadata, annotations } };
}

/** The server at the start of its next run. It keeps its world, because the last process may still be saving that. */
export function resetForNextRun(server: GameServer, now: number): GameServer {
  const unnamed = withoutMatchIds(worldOf(server) ? server : withoutMatchMarks(server));
  const { metadata, spec, status = {} } = withAbandoned(unnamed, false);
  const replaced = replacedIn(server);
  const restored = (kind: (typeof KINDS)[number]): Entries =>
    filtered(
      { ...filtered(metadata[kind], (key) => !isFromGame(key)), ...replaced[kind] },
      (key) => !OF_ONE_RUN.has(key),
    );
  const lastAllocated = metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] ?? "";
  const { reservedUntil: _, ...kept } = status;
  return {
    ...server,
    metadata: {
      ...metadata,
      labels: restored("labels"),
      annotations: {
        ...restored("annotations"),
        ...initialRecord(replaced),
        [LAST_ALLOCATED_ANNOTATION]: lastAllocated,
        [RUN_ANNOTATION]: String(runOf(server) + 1),
        [RUN_START_ANNOTATION]: `${new Date(now).toISOString()}/${lastAllocated}`,
      },
    },
    status: {
      ...kept,
      state: "Scheduled",
      ...(status.counters && { counters: spec.counters ?? {} }),
      ...(status.lists && { lists: spec.lists ?? {} }),
      ...(status.players && { players: { count: 0n, capacity: spec.players?.initialCapacity ?? 0n, ids: [] } }),
    },
  };
}

const withCaller = (server: GameServer, caller: string): GameServer => ({
  ...server,
  metadata: { ...server.metadata, annotations: { ...server.metadata.annotations, [ENDED_BY_ANNOTATION]: caller } },
});

/** The update with which a caller ends the server's match. After a reset, the caller's name stays until the next process is Ready. */
export function endedByCaller(server: GameServer, caller: string, now: number): GameServer {
  const isReused = whyNotReused(server, currentAllocation(server)) === undefined;
  return withCaller(isReused ? resetForNextRun(server, now) : endedBy(server, "Shutdown", "MatchEnded"), caller);
}

/** `later`, a later version of `last`. If that is in another run, the version that would have ended `last` without reuse. */
export function inRunOf(last: GameServer, later: GameServer): GameServer {
  if (runOf(later) <= runOf(last)) return later;
  const caller = runOf(later) === runOf(last) + 1 ? later.metadata.annotations?.[ENDED_BY_ANNOTATION] : undefined;
  const ended = { ...last, metadata: { ...last.metadata, resourceVersion: later.metadata.resourceVersion } };
  return caller === undefined
    ? { ...ended, status: { ...last.status, state: "Shutdown" } }
    : withCaller(endedBy(ended, "Shutdown", "MatchEnded"), caller);
}

const isFromGame = (key: string): boolean => key.startsWith(SDK_PREFIX) && key !== SDK_VERSION_ANNOTATION;

/** Also leaves out every value that is not a string. */
const filtered = (entries: Readonly<Record<string, unknown>> | undefined, keeps: (key: string) => boolean): Entries =>
  Object.fromEntries(
    Object.entries(entries ?? {}).flatMap(([key, value]) =>
      typeof value === "string" && keeps(key) ? [[key, value]] : [],
    ),
  );

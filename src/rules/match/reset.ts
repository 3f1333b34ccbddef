/** The transition to a server's next run, and the record of replaced metadata that it needs. */
import { LAST_ALLOCATED_ANNOTATION, SDK_PREFIX, WORLD_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { attempt } from "#api/meta/attempt.ts";
import { asObject } from "#api/meta/json.ts";
import { runOf } from "../gameserver/reuse.ts";
import { type Changes, edit, endScope, pick, removal, withoutMatchIds } from "./edit.ts";
import {
  KEYS,
  KINDS,
  type Kind,
  MATCH_UID_ANNOTATION,
  REPLACED_ANNOTATION,
  RUN_ANNOTATION,
  RUN_START_ANNOTATION,
  WORLD_ANNOTATION,
} from "./keys.ts";
import { worldLabelOf } from "./names.ts";
import { readMatch } from "./read.ts";

type Replaced = Readonly<Record<Kind, Readonly<Record<string, unknown>>>>;

/** The keys that a game sets for one run. */
const isFromGame = (key: string): boolean =>
  key.startsWith(SDK_PREFIX) && KEYS.annotations.get(key)?.lasts !== "server";

/** Parses `REPLACED_ANNOTATION`. A malformed record counts as empty. */
function replacedIn({ metadata }: GameServer): Replaced {
  const text = metadata.annotations?.[REPLACED_ANNOTATION] ?? "{}";
  const { labels, annotations } = asObject(attempt(() => JSON.parse(text)));
  return { labels: asObject(labels), annotations: asObject(annotations) };
}

/** The record at the start of a run: those of `values` that a game can change. */
export function initialRecord(values: Partial<Replaced>): Changes {
  const [labels, annotations] = KINDS.map((kind) => pick(values[kind], isFromGame));
  const isEmpty = Object.keys({ ...labels, ...annotations }).length === 0;
  return isEmpty ? {} : { [REPLACED_ANNOTATION]: JSON.stringify({ labels, annotations }) };
}

/** The record after an allocation has set `given`. */
export function replacedRecord(server: GameServer, given: Readonly<Record<Kind, Changes>>): Changes {
  if (!server.spec.reuse || KINDS.every((kind) => Object.keys(given[kind]).length === 0)) return {};
  const earlier = replacedIn(server);
  const replaced = KINDS.map((kind) => {
    const before = new Map(Object.entries(server.metadata[kind] ?? {}));
    const keys = Object.keys(given[kind]).filter((key) => !isFromGame(key));
    // Keys that were added and have since been removed are dropped, because a matchmaker may use one for each room.
    const kept = pick(earlier[kind], (key, value) => value !== null || before.has(key));
    return [kind, { ...Object.fromEntries(keys.map((key) => [key, before.get(key) ?? null])), ...kept }];
  });
  return { [REPLACED_ANNOTATION]: JSON.stringify(Object.fromEntries(replaced)) };
}

/** Undoes what the game and the requests have set. */
function undoing({ metadata }: GameServer, replaced: Replaced, kind: Kind): Changes {
  const earlier = Object.entries(replaced[kind]).map(([key, value]) => [
    key,
    typeof value === "string" ? value : undefined,
  ]);
  return { ...removal(metadata[kind], isFromGame), ...Object.fromEntries(earlier) };
}

/**
 * Returns the server at the start of its next run: Scheduled, with the template's counters and lists, and without the
 * last run's metadata. A world remains until `CloseWorld`.
 */
export function reset(server: GameServer, now: number): GameServer {
  const { metadata, spec, status = {} } = server;
  const { world, uid } = readMatch(server);
  const replaced = replacedIn(server);
  const lastAllocated = metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] ?? "";
  const next = edit(withoutMatchIds(endScope(server, "run")), {
    labels: { ...undoing(server, replaced, "labels"), ...(world && { [WORLD_LABEL]: worldLabelOf(world) }) },
    annotations: {
      ...undoing(server, replaced, "annotations"),
      ...initialRecord(replaced),
      ...(world && { [WORLD_ANNOTATION]: world, [MATCH_UID_ANNOTATION]: uid }),
      [LAST_ALLOCATED_ANNOTATION]: lastAllocated,
      [RUN_ANNOTATION]: String(runOf(server) + 1),
      [RUN_START_ANNOTATION]: `${new Date(now).toISOString()}/${lastAllocated}`,
    },
  });
  const { reservedUntil: _, ...kept } = status;
  return {
    ...next,
    status: {
      ...kept,
      state: "Scheduled",
      ...(status.counters && { counters: spec.counters ?? {} }),
      ...(status.lists && { lists: spec.lists ?? {} }),
      ...(status.players && { players: { count: 0n, capacity: spec.players?.initialCapacity ?? 0n, ids: [] } }),
    },
  };
}

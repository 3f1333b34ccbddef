/** Applies what a Wasm plugin has changed, with the records that the same changes in a request would get. */
import type { CounterStatus, ListStatus } from "#api/agones/common.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { CounterAction, GameServerAllocationSpec, ListAction } from "#api/allocation/gameserverallocation.ts";
import { mapValues, memberOf } from "#api/meta/json.ts";
import { type Changes, edit } from "./edit.ts";
import { requestedRecord } from "./requested.ts";
import { replacedRecord } from "./reset.ts";

/** Only what differs, by name. An undefined value removes its entry. */
export interface PluginChanges {
  readonly labels: Changes;
  readonly annotations: Changes;
  readonly counters: Readonly<Record<string, Required<CounterStatus> | undefined>>;
  readonly lists: Readonly<Record<string, Required<ListStatus> | undefined>>;
}

export function applyPluginChanges(server: GameServer, changes: PluginChanges): GameServer {
  const { labels, annotations, counters, lists } = changes;
  const { status = {} } = server;
  const records = { ...replacedRecord(server, changes), ...requestedRecord(server, asRequest(server, changes)) };
  return {
    ...edit(server, { labels, annotations: { ...annotations, ...records } }),
    status: {
      ...status,
      ...(Object.keys(counters).length > 0 && { counters: merged(status.counters, counters) }),
      ...(Object.keys(lists).length > 0 && { lists: merged(status.lists, lists) }),
    },
  };
}

const merged = <T>(
  stored: Readonly<Record<string, T>> | null | undefined,
  changes: Readonly<Record<string, T | undefined>>,
): Record<string, T> =>
  Object.fromEntries(
    Object.entries({ ...stored, ...changes }).filter((entry): entry is [string, T] => entry[1] !== undefined),
  );

/** A request with the same effect on the keys, counters and lists that remain. */
function asRequest({ status }: GameServer, changes: PluginChanges): GameServerAllocationSpec {
  const counters = Object.entries(changes.counters).flatMap(([name, after]): [string, CounterAction][] => {
    const { count = 0n, capacity } = memberOf(status?.counters, name) ?? {};
    if (!after || after.capacity === capacity) return [];
    return [[name, { capacity: after.capacity, action: "Increment", amount: after.count - count }]];
  });
  const lists = Object.entries(changes.lists).flatMap(([name, after]): [string, ListAction][] => {
    const { values, capacity } = memberOf(status?.lists, name) ?? {};
    if (!after) return [];
    const deleteValues = [...new Set(values).difference(new Set(after.values))];
    return [[name, { deleteValues, ...(after.capacity !== capacity && { capacity: after.capacity }) }]];
  });
  const keysOf = (entries: Changes) => mapValues(entries, (value) => value ?? "");
  return {
    metadata: { labels: keysOf(changes.labels), annotations: keysOf(changes.annotations) },
    counters: Object.fromEntries(counters),
    lists: Object.fromEntries(lists),
  };
}

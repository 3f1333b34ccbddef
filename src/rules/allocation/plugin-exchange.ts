/** What a Wasm plugin gets, and which changes its result may make. */
import { isDeepStrictEqual } from "node:util";
import { type CounterStatus, countersOf, type ListStatus, listsOf } from "#api/agones/common.ts";
import { GROUP, LAST_ALLOCATED_ANNOTATION, LIST_MAX_ITEMS, SDK_PREFIX, VERSION } from "#api/agones/constants.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { validateMetadata } from "#api/agones/gameserver/validate-metadata.ts";
import { typeError } from "#api/agones/schema/type-error.ts";
import { STADION_FIELDS } from "#api/definitions/stadion-fields.ts";
import { attempt } from "#api/meta/attempt.ts";
import { child, index, key } from "#api/meta/field.ts";
import {
  asObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  mapValues,
  memberOf,
  parseJson,
  stringifyJson,
  valueAt,
} from "#api/meta/json.ts";
import { shown } from "#api/meta/quote.ts";
import { KEYS, KINDS, type Kind } from "../match/keys.ts";
import { matchIdIn } from "../match/names.ts";
import type { PluginChanges } from "../match/plugin-changes.ts";
import { allHolds } from "../match/seats.ts";
import { transition } from "../match/transition.ts";

export class PluginResultError extends Error {
  override readonly name = "PluginResultError";
  readonly code = "InvalidPluginResult";
}

export interface PluginRules {
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
}

/** What Agones would store and a plugin may not change. Like Agones, Stadion ignores the server's identity and state. */
const FIXED_FIELDS = Object.entries({
  metadata: "finalizers ownerReferences",
  spec: "container ports health scheduling sdkServer template counters lists eviction",
  status: "ports address addresses nodeName reservedUntil eviction",
}).flatMap(([part, names]) => names.split(" ").map((name) => [part, name] as const));

/** A plugin with Agones' types drops these. */
const ADDED_FIELDS: ReadonlySet<string> = new Set(STADION_FIELDS.gameservers?.map((path) => path.join(".")));

const object = (properties: object) => ({ type: "object", properties });
const strings = { type: "object", additionalProperties: { type: "string" } };
const RESULT = object({
  metadata: object({ labels: strings, annotations: strings }),
  status: object({ counters: countersOf(""), lists: listsOf("") }),
}) as JsonObject;

const wholeCounter = ({ count, capacity }: CounterStatus): Required<CounterStatus> => ({
  count: BigInt(count ?? 0),
  capacity: BigInt(capacity ?? 0),
});
const wholeList = ({ values, capacity }: ListStatus): Required<ListStatus> => ({
  values: values ?? [],
  capacity: BigInt(capacity ?? 0),
});

/** The server as JSON, with every field that Agones always sends. */
export function pluginInput(server: GameServer): string {
  const { counters, lists, ...status } = server.status ?? {};
  return stringifyJson({
    ...server,
    apiVersion: `${GROUP}/${VERSION}`,
    kind: "GameServer",
    status: {
      ...{ ports: null, address: "", addresses: null, nodeName: "", reservedUntil: null },
      ...status,
      ...(counters && { counters: mapValues(counters, wholeCounter) }),
      ...(lists && { lists: mapValues(lists, wholeList) }),
    },
  });
}

/** The changes in the output of a plugin that was given `server`. Throws `PluginResultError`. */
export function readPluginResult(server: GameServer, output: string, rules: PluginRules): PluginChanges {
  const json = asObject(attempt(() => parseJson(output)));
  if (!valueAt(json, "metadata", "name") && !valueAt(json, "metadata", "uid"))
    throw new PluginResultError("the function did not return a GameServer");
  refuse(typeError(RESULT, json));
  const given = parseJson(pluginInput(server));
  for (const path of FIXED_FIELDS) {
    const field = changedField(valueAt(given, ...path), valueAt(json, ...path), path.join("."));
    refuse(field && `${field}: a plugin may change only labels, annotations, counters and lists`);
  }
  const { metadata, status } = json as unknown as GameServer;
  const { [LAST_ALLOCATED_ANNOTATION]: _, ...annotations } = changed(server.metadata.annotations, metadata.annotations);
  const changes: PluginChanges = {
    labels: changed(server.metadata.labels, metadata.labels),
    annotations,
    counters: changed(server.status?.counters, status?.counters, wholeCounter),
    lists: changed(server.status?.lists, status?.lists, wholeList),
  };
  const after = transition(server, { type: "ApplyPlugin", changes });
  refuse(metadataProblem(server, after, changes) ?? valueProblem(server, changes, rules) ?? seatProblem(server, after));
  return changes;
}

function refuse(problem: string | undefined): void {
  if (problem) throw new PluginResultError(problem);
}

type Entries<T> = Readonly<Record<string, T>> | null | undefined;

function changed<T, Whole = T>(
  before: Entries<T>,
  after: Entries<T>,
  whole = (value: T): Whole => value as unknown as Whole,
): Record<string, Whole | undefined> {
  const read = (entries: Entries<T>, name: string): Whole | undefined => {
    const value = memberOf(entries, name);
    return value === undefined ? undefined : whole(value);
  };
  return Object.fromEntries(
    Object.keys({ ...before, ...after })
      .map((name) => [name, read(after, name)] as const)
      .filter(([name, value]) => !isDeepStrictEqual(value, read(before, name))),
  );
}

/** The first path at which two values differ. Absent, null, zero and empty are the same, as they are in Go's types. */
function changedField(before: JsonValue | undefined, after: JsonValue | undefined, path: string): string | undefined {
  if (ADDED_FIELDS.has(path) || before === after || (isZero(before) && isZero(after))) return undefined;
  if (Array.isArray(before) && Array.isArray(after) && before.length === after.length)
    return before
      .values()
      .map((item, at) => changedField(item, after[at], index(path, at)))
      .find(Boolean);
  if (!isJsonObject(before) || !isJsonObject(after)) return path;
  return Object.keys({ ...before, ...after })
    .values()
    .map((name) => changedField(memberOf(before, name), memberOf(after, name), child(path, name)))
    .find(Boolean);
}

const isZero = (value: JsonValue | undefined): boolean =>
  !value || (Array.isArray(value) ? value.length === 0 : isJsonObject(value) && Object.values(value).every(isZero));

function isOwnedByStadion(kind: Kind, name: string): boolean {
  const rule = KEYS[kind].get(name);
  return rule ? rule.setBy !== "anyone" : /^(stadion|agones)\.dev\//.test(name) && !name.startsWith(SDK_PREFIX);
}

function metadataProblem(before: GameServer, after: GameServer, changes: PluginChanges): string | undefined {
  for (const kind of KINDS) {
    const owned = Object.keys(changes[kind]).find((name) => isOwnedByStadion(kind, name));
    if (owned) return `${key(`metadata.${kind}`, owned)}: Stadion owns this key`;
  }
  if (matchIdIn(before.metadata) !== matchIdIn(after.metadata))
    return "metadata: a plugin may not change the match ID, which is in the label and the annotation match";
  const labels = mapValues(changes.labels, (value) => value ?? "");
  const [error] = validateMetadata({ labels, annotations: after.metadata.annotations }, "metadata");
  return error && `${error.field}: ${error.body}`;
}

/** A game can set a capacity below what an allocation has added. A plugin may keep or reduce that excess. */
function valueProblem(
  { status }: GameServer,
  { counters, lists }: PluginChanges,
  rules: PluginRules,
): string | undefined {
  const { gates, maxListItems = LIST_MAX_ITEMS } = rules;
  if (!gates.CountsAndLists && Object.keys({ ...counters, ...lists }).length > 0)
    return "status: counters and lists need the feature gate CountsAndLists";
  const fits = (used: bigint, capacity: bigint, excess: bigint): boolean =>
    used >= 0n && capacity >= 0n && used - capacity <= (excess > 0n ? excess : 0n);
  for (const [name, counter] of Object.entries(counters)) {
    const old = wholeCounter(memberOf(status?.counters, name) ?? {});
    if (counter && !fits(counter.count, counter.capacity, old.count - old.capacity))
      return `${key("status.counters", name)}: the count ${counter.count} must be from 0 to the capacity ${counter.capacity}`;
  }
  for (const [name, list] of Object.entries(lists)) {
    if (!list) continue;
    const [{ values, capacity }, path] = [list, key("status.lists", name)];
    const old = wholeList(memberOf(status?.lists, name) ?? {});
    if (!fits(BigInt(values.length), capacity, BigInt(old.values.length) - old.capacity) || capacity > maxListItems)
      return `${path}: the capacity ${capacity} must be from the number of values, ${values.length}, to ${maxListItems}`;
    if (new Set(values).size < values.length) return `${path}: values must not repeat`;
  }
  return undefined;
}

function seatProblem(before: GameServer, { status }: GameServer): string | undefined {
  for (const { list, values } of allHolds(before)) {
    const listed = new Set(memberOf(status?.lists, list)?.values);
    const lost = values.find((value) => !listed.has(value));
    if (lost !== undefined) return `${key("status.lists", list)}: the seat ${shown(lost)} is held, and must stay`;
  }
  return undefined;
}

/** Identifies a request in the record of its idempotency key. Stored records hold this value, so it must never change. */
import { hash } from "node:crypto";
import type { AllocationKeySpec } from "#api/allocation/coordination.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { WasmAction } from "#api/allocation/wasm.ts";
import { mapValues, stringifyJson } from "#api/meta/json.ts";
import { order } from "#api/meta/object-order.ts";
import { searchOf } from "#rules/allocation/named-match.ts";

const digest = (text: string): string => hash("sha256", text).slice(0, 40);

export type RequestHashes = Pick<AllocationKeySpec, "requestHash" | "unorderedHash">;

/** A record can have only `requestHash`, which depends on the order of values. */
export function requestHashes(spec: GameServerAllocationSpec): RequestHashes {
  const [ordered, unordered] = [requestHash(spec), requestHash(withSortedValues(spec))];
  return { requestHash: ordered, ...(unordered !== ordered && { unorderedHash: unordered }) };
}

/** Whether the request, whose hashes are `own`, made the record. It may have gone to a named match without its fallbacks. */
export function isRepeat(spec: GameServerAllocationSpec, own: RequestHashes, stored: RequestHashes): boolean {
  const isSame = (hashes: RequestHashes): boolean =>
    Object.values(hashes).some((each) => each === stored.requestHash || each === stored.unorderedHash);
  if (isSame(own)) return true;
  const search = searchOf(spec);
  return search.length > 0 && isSame(requestHashes({ ...spec, selectors: search }));
}

const withSortedValues = (spec: GameServerAllocationSpec): GameServerAllocationSpec => ({
  ...spec,
  selectors: spec.selectors?.map((selector) => ({
    ...selector,
    matchExpressions: selector.matchExpressions
      ?.map((each) => ({ ...each, values: each.values?.toSorted() }))
      .sort((a, b) =>
        order(stringifyJson([a.key, a.operator, a.values ?? []]), stringifyJson([b.key, b.operator, b.values ?? []])),
      ),
  })),
  lists: mapValues(spec.lists, (action) => ({
    ...action,
    addValues: action.addValues?.toSorted(),
    deleteValues: action.deleteValues?.toSorted(),
  })),
});

/** A module with a hash is the same wherever it is, so a repeat may have a newly signed URL. */
function moduleOf({ hash, from }: WasmAction): unknown {
  const { url, service } = from?.url ?? {};
  const { namespace, name, path, port } = service ?? {};
  return hash?.toLowerCase() || url || [namespace || "default", name, path || "", port || 0];
}

/** Covers what selects and changes a server. It ignores map order and the zero values that protocols add, so a repeat may use another protocol. */
export function requestHash(spec: GameServerAllocationSpec): string {
  const sorted = <T>(
    map: Readonly<Record<string, T>> | undefined,
    normalize: (value: T) => unknown = (value) => value,
  ) =>
    Object.entries(map ?? {})
      .sort(([a], [b]) => order(a, b))
      .map(([name, value]) => [name, normalize(value)]);
  const bounds = (condition: Readonly<Record<string, unknown>> | undefined) =>
    sorted(condition).filter(([, value]) => value);
  const selectors = (spec.selectors ?? []).map((selector) => [
    sorted(selector.matchLabels),
    (selector.matchExpressions ?? []).map(({ key, operator, values }) => [key, operator, values ?? []]),
    selector.gameServerState ?? "Ready",
    bounds(selector.players),
    sorted(selector.counters, bounds),
    sorted(selector.lists, bounds),
  ]);
  return digest(
    stringifyJson([
      selectors,
      spec.scheduling ?? "Packed",
      (spec.priorities ?? []).map(bounds),
      sorted(spec.metadata?.labels),
      sorted(spec.metadata?.annotations),
      sorted(spec.counters, ({ action, amount, capacity }) => [action ?? null, amount ?? null, capacity ?? null]),
      sorted(spec.lists, ({ addValues, deleteValues, capacity, holdSeconds }) => [
        addValues ?? [],
        deleteValues ?? [],
        capacity ?? null,
        ...(holdSeconds ? [holdSeconds] : []),
      ]),
      spec.claimTimeoutSeconds ?? 0,
      ...(spec.exclusiveKey ? [spec.exclusiveKey] : []),
      ...sorted(spec.parameters),
      ...(spec.wasm ? [{ wasm: [moduleOf(spec.wasm), spec.wasm.function, sorted(spec.wasm.config)] }] : []),
    ]),
  );
}

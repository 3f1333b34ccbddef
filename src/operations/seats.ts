/** The shorthand for holding seats that `stadion allocate` and `start()` share. Malformed fields are left for the API to reject. */
import { DEFAULT_HOLD_SECONDS, DEFAULT_SEAT_LIST } from "#api/allocation/limits.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import { StadionError } from "./errors.ts";

export interface Seats {
  readonly players: readonly string[];
  readonly list?: string | undefined;
  readonly holdSeconds?: number | undefined;
}

/** Sets the values to hold in an allocation's spec. With `backfill`, each selector for Ready servers is first tried on Allocated ones. */
export function withSeats(
  spec: JsonObject,
  { players, list = DEFAULT_SEAT_LIST, holdSeconds }: Seats,
  backfill = false,
): JsonObject {
  if (backfill && spec.exclusiveKey)
    throw new StadionError(
      "Usage",
      "backfill cannot be used with a named world: it would open the world on a server that has other players. The name alone joins a running world",
    );
  const lists = spec.lists ?? {};
  const action = isJsonObject(lists) ? (lists[list] ?? {}) : undefined;
  if (!isJsonObject(lists) || !isJsonObject(action)) return spec;
  const held = {
    ...action,
    addValues: [...players],
    holdSeconds: holdSeconds ?? (action.holdSeconds || DEFAULT_HOLD_SECONDS),
  };
  return { ...spec, ...(backfill && { selectors: withAllocatedFirst(spec) }), lists: { ...lists, [list]: held } };
}

function withAllocatedFirst({ selectors, preferred, required }: JsonObject): JsonValue {
  if (selectors != null && !Array.isArray(selectors)) return selectors;
  const given: readonly JsonValue[] = selectors?.length ? selectors : [preferred ?? [], required ?? {}].flat();
  return given.flatMap((selector) =>
    isJsonObject(selector) && selector.gameServerState !== "Allocated"
      ? [{ ...selector, gameServerState: "Allocated" }, selector]
      : [selector],
  );
}

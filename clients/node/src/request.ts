/** Turns the caller's request into the allocator's, and chooses its idempotency key. */
import { createHash, randomUUID } from "node:crypto";
import { InvalidRequestError } from "./errors.ts";
import type { AllocateRequest, Seats, Selector } from "./types.ts";

/** What a call sends, apart from its key and its wait. */
export interface Plan {
  readonly body: object;
  /** Every key of the call is derived from this. */
  readonly identity: string;
  /** The key to start with. */
  readonly key: string;
  /** For the result. */
  readonly names: { readonly namespace: string; readonly matchId: string; readonly world: string };
  /** The match that the request names, unless the allocator looks for it in other clusters itself. */
  readonly lookup: object | undefined;
  /** A selector names a running match by its ID, its server or one of its players. */
  readonly namesMatch: boolean;
  /** Sorted, and without repeats. */
  readonly replaces: readonly string[];
  /** The selectors that cannot match a running server. A world has none, because a join ignores them. */
  readonly readySelectors: readonly object[];
  /** Features that an endpoint must have, because it would otherwise ignore a part of the request. */
  readonly needs: readonly string[];
  readonly waitSeconds: number;
  readonly loadSeconds: number;
  /** Later calls have the same identity. */
  readonly isMatch: boolean;
  readonly isWorld: boolean;
  readonly isMultiCluster: boolean;
  readonly isDryRun: boolean;
  /** Set for a confirmation: the name of the server. */
  readonly confirms?: string;
}

export const FLEET_LABEL = "agones.dev/fleet";
const REGION_LABEL = "topology.kubernetes.io/region";
/** The allocator reads this as a failed ping. */
const UNREACHABLE_MS = 60_000;
const MATCH = "match";
const WORLD_LABEL = "stadion.dev/exclusive-key";
const NAME_LABEL = "agones.dev/sdk-name";
const LABEL_VALUE = /^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$/;

export const digest = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 32);

export const identityOf = (namespace: string, fleet?: string, matchId?: string): string =>
  `${namespace}\n${fleet ?? ""}\n${matchId}`;

export function check(holds: unknown, message: string): asserts holds {
  if (!holds) throw new InvalidRequestError(message);
}

export function refuseUnknown(rest: object, of: string): void {
  const [name] = Object.keys(rest);
  check(name === undefined, `${of} has no field ${JSON.stringify(name)}`);
}

export function checkNames(names: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(names))
    check(value === undefined || (typeof value === "string" && value), `${name} must be a non-empty string: ${value}`);
}

/** A label without a value is left out. One that names a match or world becomes empty instead, so that it selects none. */
export function keepingNames(labels: Selector["matchLabels"]): Record<string, string> {
  const copy = { ...labels };
  for (const key of [MATCH, WORLD_LABEL]) if (key in copy) copy[key] ??= "";
  return copy;
}

export function toPlan(request: AllocateRequest, defaultNamespace: string): Plan {
  const { fleet, selectors, namespace = defaultNamespace, matchId, world, region, seats, ...rest1 } = request;
  const { multiCluster, policySelector, latencies, maxLatencyMs, waitSeconds = 0, dryRun = false, ...rest2 } = rest1;
  const { labels, annotations, counters, lists, scheduling, priorities, claimTimeoutSeconds, ...rest3 } = rest2;
  const { replaces: lost, backfill, loadSeconds = 0, parameters, ...rest4 } = rest3;
  const { timeoutMs: _timeoutMs, signal: _signal, ...unknown } = rest4;
  refuseUnknown(unknown, "the request");
  checkNames({ fleet, namespace, matchId, world, region });
  const replaces = [...new Set(lost === undefined ? [] : [lost].flat())].sort();
  for (const name of replaces) checkNames({ replaces: name ?? null });
  check(!backfill || (seats && !world), "backfill needs seats, and cannot be used with a world");
  check(Number.isInteger(loadSeconds) && loadSeconds >= 0, `loadSeconds must be a whole number: ${loadSeconds}`);
  check(fleet || selectors?.length, "the request needs a fleet or selectors");
  check(Number.isFinite(waitSeconds) && waitSeconds >= 0, `waitSeconds must be 0 or more: ${waitSeconds}`);

  const match = matchId && { [MATCH]: LABEL_VALUE.test(matchId) ? matchId : digest(matchId) };
  check(!match || labels?.[MATCH] === undefined, `matchId sets the label "${MATCH}", so labels must not`);
  const policies = region
    ? { ...policySelector, matchLabels: { ...policySelector?.matchLabels, [REGION_LABEL]: region } }
    : policySelector;
  const isMultiCluster = Boolean(multiCluster || policies || latencies?.length);
  const rounded = latencies?.map((latency) => ({ ...latency, ms: wholeMs(latency.ms) }));
  const tried = (selectors?.length ? selectors : [{}]).flatMap((selector: Selector): Selector[] =>
    backfill && selector.gameServerState !== "Allocated"
      ? [{ ...selector, gameServerState: "Allocated" }, selector]
      : [selector],
  );
  const body = {
    namespace,
    gameServerSelectors: tried.map((selector) => ({
      ...selector,
      matchLabels: {
        ...(selector.gameServerState?.toUpperCase() === "ALLOCATED"
          ? keepingNames(selector.matchLabels)
          : selector.matchLabels),
        ...(fleet && { [FLEET_LABEL]: fleet }),
      },
      gameServerState: selector.gameServerState?.toUpperCase(),
    })),
    metadata: { labels: { ...labels, ...match }, annotations: { ...annotations, ...(match && { [MATCH]: matchId }) } },
    counters,
    lists: withSeats(request),
    scheduling,
    priorities,
    claimTimeoutSeconds,
    loadSeconds: loadSeconds || undefined,
    parameters: Object.keys(parameters ?? {}).length > 0 ? parameters : undefined,
    exclusiveKey: world,
    multiClusterSetting: isMultiCluster
      ? { enabled: true, policySelector: policies, latencies: rounded, maxLatencyMs }
      : undefined,
  };
  // Players may come back to a world, and a replay would not admit them again.
  const isMatch = Boolean(matchId && !world);
  const identity = isMatch ? identityOf(namespace, fleet, matchId) : randomUUID();
  const uses = {
    holds: Object.values(body.lists ?? {}).some((list) => "holdSeconds" in list),
    "exclusive-key": world,
    "world-region": world && isMultiCluster,
    exclude: world && replaces.length,
    load: loadSeconds,
    parameters: body.parameters,
    claim: claimTimeoutSeconds,
    latencies: latencies?.length,
    "dry-run": dryRun,
  };
  // Retries and the confirmation must not see later changes by the caller.
  const copy: typeof body = JSON.parse(toJson(body));
  return {
    body: copy,
    identity,
    key: digest(identity),
    names: { namespace, matchId: matchId ?? "", world: world ?? "" },
    lookup: lookupOf(request, namespace, isMultiCluster),
    namesMatch: copy.gameServerSelectors.some(
      ({ gameServerState, matchLabels, lists }) =>
        gameServerState === "ALLOCATED" &&
        (MATCH in matchLabels || NAME_LABEL in matchLabels || lists?.[seats?.list ?? "players"]?.containsValue),
    ),
    replaces,
    readySelectors: world ? [] : copy.gameServerSelectors.filter((each) => each.gameServerState !== "ALLOCATED"),
    needs: Object.entries(uses).flatMap(([feature, isUsed]) => (isUsed ? [feature] : [])),
    waitSeconds: dryRun ? 0 : waitSeconds,
    loadSeconds: dryRun ? 0 : loadSeconds,
    isMatch,
    isWorld: Boolean(world),
    isMultiCluster,
    isDryRun: dryRun,
  };
}

function lookupOf(
  { fleet, matchId, selectors, world }: AllocateRequest,
  namespace: string,
  isMultiCluster: boolean,
): object | undefined {
  if (isMultiCluster || world) return undefined;
  const labels = selectors?.[0]?.matchLabels;
  const id = matchId ?? labels?.[MATCH];
  return id ? { namespace, fleet: fleet ?? labels?.[FLEET_LABEL], matchId: id } : undefined;
}

const wholeMs = (ms: unknown): number => {
  // A program in JavaScript may pass a measurement on as the text that it received.
  const value = typeof ms === "string" ? Number.parseFloat(ms) : ms;
  return typeof value === "number" && value >= 0 && value < UNREACHABLE_MS ? Math.round(value) : UNREACHABLE_MS;
};

function withSeats({ lists, seats }: AllocateRequest): Readonly<Record<string, object>> | undefined {
  if (!seats) return lists;
  const { players, list, holdSeconds } = checkSeats(seats);
  check(!lists?.[list]?.addValues, `seats adds to the list "${list}", so lists must not`);
  return { ...lists, [list]: { ...lists?.[list], addValues: players, holdSeconds } };
}

/** Returns a copy with the defaults. */
export function checkSeats(seats: Seats): Required<Seats> {
  const { players, list = "players", holdSeconds = 30, ...unknown } = seats;
  refuseUnknown(unknown, "seats");
  check(Array.isArray(players), "seats.players must be an array");
  check(players.length > 0, "seats.players must list at least one player");
  check(holdSeconds > 0, `seats.holdSeconds must be positive: ${holdSeconds}`);
  return { players: [...players], list, holdSeconds };
}

function toJson(value: object): string {
  return JSON.stringify(value, (name, field: unknown) => {
    if (typeof field === "bigint") return String(field);
    if (typeof field === "number")
      check(Number.isSafeInteger(field), `${name} must be a safe integer or a bigint: ${field}`);
    return field;
  });
}

import { ERRORED_AT_ANNOTATION } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted, isDeletable, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { deletionOrder, type NodeServerCounts } from "#rules/fleet/deletion-order.ts";
import { hasTemplateOf } from "#rules/fleet/rollout.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { decidePlayerWaits, type PlayerWaitSnapshot } from "./decide-player-waits.ts";
import {
  decideReplacements,
  freesRoom,
  isMarkedIdle,
  isReplacement,
  type Replacements,
  removedFirst,
  type Surroundings,
} from "./decide-replacements.ts";

/** How much one pass may do, so that a large set neither floods the API nor starves others. */
export interface ScaleLimits {
  readonly maxCreations: number;
  readonly maxDeletions: number;
  /** The maximum number of starting servers per set. */
  readonly maxPending: number;
}

export interface ScaleSnapshot extends Surroundings, Pick<PlayerWaitSnapshot, "waitOf"> {
  readonly set: GameServerSet;
  /** The set's servers, including the controller's own writes. */
  readonly servers: readonly GameServer[];
  /** The servers that `servers` leaves out. */
  readonly steady?: { readonly count: number; readonly ready: () => readonly GameServer[] };
  readonly nodes: ReadonlyMap<string, NodeServerCounts>;
  readonly limits: ScaleLimits;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** How many servers may be created now. Reduced while a template keeps failing (`start-failures.ts`). */
  readonly creationBudget: number;
  /** How many replacements of marked servers may exist above the replicas. */
  readonly surge: number;
  /** Like `creationBudget`, for replacements. Their failures, as under a quota, must not delay the set's own replicas. */
  readonly replacementBudget: number;
  /** A rollout needs room, which only servers on available nodes can free. */
  readonly isMakingRoom?: boolean;
  /** See `isInRollout`. */
  readonly isInRollout?: () => boolean;
  /** Servers without a node that must be created again. */
  readonly withdrawn?: readonly GameServer[];
}

export interface ScaleDecision {
  readonly create: number;
  /** Marked servers to create a replacement for, in addition. */
  readonly replace: readonly GameServer[];
  readonly remove: readonly GameServer[];
  /** Updates that record which servers wait for their players. */
  readonly waits: readonly GameServer[];
  /** A batch limit cut the work short: decide again at once. */
  readonly again: boolean;
  /** When to requeue without an event, as when the hold on a server in Error expires. */
  readonly recheckAfterMs?: number;
}

/**
 * How long a server in Error delays its replacement, so that a template the API rejects is not retried in a tight loop.
 */
export const ERROR_HOLD_MS = 30_000;

/** The remaining hold time. 0 if it has expired or the annotation is missing or invalid. */
function errorHoldLeft(server: GameServer, now: number): number {
  const since = Date.parse(server.metadata.annotations?.[ERRORED_AT_ANNOTATION] ?? "");
  return Number.isNaN(since) ? 0 : Math.max(0, since + ERROR_HOLD_MS - now);
}

const isPending = (server: GameServer): boolean => {
  switch (server.status?.state) {
    case "PortAllocation":
    case "Creating":
    case "Starting":
    case "Scheduled":
    case "Error":
      return true;
    default:
      return false;
  }
};

/**
 * Decides which servers to create and delete. Allocated and Reserved servers count and are never deleted. Terminating
 * servers do not count. Unhealthy servers, those in Error past their hold, and those of `removedFirst` are deleted.
 * A server that waits for its players counts again if the set needs it, unless it is marked for replacement.
 */
export function decideScale(snapshot: ScaleSnapshot): ScaleDecision {
  const { set, servers, steady, limits, now, creationBudget, surge, replacementBudget } = snapshot;
  const target = set.spec.replicas;
  const unusable: GameServer[] = [];
  const up: GameServer[] = [];
  let pending = 0;
  let recheckAfterMs = Infinity;

  const vacated = new Set(servers.filter((server) => waitsForPlayers(server) && isMarkedIdle(server)));
  const living = servers.filter((server) => !isBeingDeleted(server) && !vacated.has(server));
  const first = removedFirst(living, snapshot).union(new Set(snapshot.withdrawn));
  for (const server of living) {
    const state = server.status?.state;
    const hold = state === "Error" ? errorHoldLeft(server, now) : 0;
    if (state === "Unhealthy" || (state === "Error" && hold === 0) || first.has(server)) unusable.push(server);
    else {
      if (hold > 0) recheckAfterMs = Math.min(recheckAfterMs, hold);
      // The limit protects the scheduler and the kubelets, for which a later run is no work.
      if (isPending(server) && runOf(server) === 1) pending++;
      up.push(server);
    }
  }

  const replacements = decideReplacements(up);
  const { pairs, waiting, replaced } = replacements;
  const surplus = up.length + (steady?.count ?? 0) - pairs.length - target;
  const mayGrow = !set.metadata.deletionTimestamp && surplus <= 0;
  // A rollout may have claimed the surge since these were created, or a marked server may have returned from a match.
  const excess = pairs
    .map(({ replacement }) => replacement)
    .filter((server) => !isActive(server))
    .slice(surge);
  // These keep their places until their removal is stored, because it can fail or lose to an allocation.
  const leaving = [...first, ...excess].filter((server) => !isTerminal(server)).length;
  const missing = mayGrow ? Math.max(0, -surplus - leaving) : 0;
  const spare = Math.min(surge - pairs.length - leaving, replacementBudget);
  const toReplace = mayGrow ? waiting.slice(0, Math.max(0, spare)) : [];
  const allowed = Math.min(missing + toReplace.length, limits.maxCreations);
  const creations = Math.max(0, Math.min(allowed, limits.maxPending - pending, creationBudget));
  const create = Math.min(missing, creations);

  const ready = surplus > 0 && steady ? steady.ready() : [];
  const unneeded = surplus > 0 ? surplusServers(snapshot, [...ready, ...up], replacements, surplus) : replaced;
  const unwanted = [...unusable, ...unneeded, ...excess, ...vacated];
  const players = decidePlayerWaits(unwanted, { ...snapshot, servers: [...ready, ...servers] });
  const remove = players.remove.slice(0, limits.maxDeletions);
  const waits = players.updates.slice(0, limits.maxDeletions);
  const isCutShort = players.remove.length + players.updates.length > remove.length + waits.length;
  recheckAfterMs = Math.min(recheckAfterMs, players.recheckAfterMs ?? Infinity);

  return {
    create,
    replace: toReplace.slice(0, creations - create),
    remove,
    waits,
    again: (missing + toReplace.length > allowed && creations === allowed) || isCutShort,
    ...(recheckAfterMs < Infinity && { recheckAfterMs }),
  };
}

/**
 * True if the set is being replaced, or shares its fleet's replicas with another. The rollout then counts on the set's Ready
 * servers, so a scale-down takes the starting ones first, whatever their nodes.
 */
export const isInRollout = (
  set: GameServerSet,
  fleet: Fleet | undefined,
  fleetSets: readonly GameServerSet[],
): boolean =>
  !!fleet &&
  (fleetSets.some(({ metadata, spec }) => metadata.uid !== set.metadata.uid && spec.replicas > 0) ||
    !hasTemplateOf(fleet, set));

/**
 * The servers to delete to lose `count` replicas. Marked servers go first, after those that may never become Ready. An idle replacement
 * goes with its marked server. A set that is making room keeps the Ready servers that would free none until last.
 */
function surplusServers(
  snapshot: ScaleSnapshot,
  up: readonly GameServer[],
  { pairs, waiting }: Replacements,
  count: number,
): readonly GameServer[] {
  const { set, nodes, isMakingRoom } = snapshot;
  const { spec } = set;
  const inOrder = (servers: readonly GameServer[]): readonly (readonly GameServer[])[] =>
    deletionOrder(spec.scheduling, spec.priorities ?? [], servers, nodes).map((server) => [server]);
  const idlePairs = pairs.filter(({ replacement }) => isDeletable(replacement));
  const involved = new Set([...waiting, ...pairs.flatMap(({ marked, replacement }) => [marked, replacement])]);
  const others = up.filter((server) => isDeletable(server) && !involved.has(server));
  // A replacement is among the others once the mark has been withdrawn, as after an uncordon.
  const keepsReady = involved.size > 0 || !!snapshot.isInRollout?.();
  const goesFirst = (server: GameServer): boolean => !isActive(server) && (keepsReady || isReplacement(server));
  const moving = [...inOrder(waiting), ...idlePairs.map(({ marked, replacement }) => [replacement, marked])];
  const replicas = [
    ...inOrder(others.filter(goesFirst)),
    ...moving.filter((replica) => !replica.some(isActive)),
    ...moving.filter((replica) => replica.some(isActive)),
    ...inOrder(others.filter((server) => !goesFirst(server))),
  ];
  const isKept = (replica: readonly GameServer[]): boolean =>
    replica.some(isActive) && !replica.some((server) => freesRoom(server, snapshot.availabilityOf));
  if (isMakingRoom) replicas.sort((a, b) => Number(isKept(a)) - Number(isKept(b)));
  const superseded = pairs.filter(({ replacement }) => !isDeletable(replacement)).map(({ marked }) => marked);
  return [...superseded, ...replicas.slice(0, count).flat()];
}

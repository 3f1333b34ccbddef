import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GAMESERVERSET_CONDITIONS } from "#api/agones/fleet/condition-types.ts";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Condition } from "#api/meta/conditions.ts";
import { anyOf, byAge, byName } from "#api/meta/object-order.ts";
import { type Verdict, withVerdicts } from "../decide-conditions.ts";
import { withPause } from "../decide-pause.ts";
import { decideReplacements, withoutSurge } from "./decide-replacements.ts";

/** How long a server may take to become Ready before it is reported as stuck. */
export const STUCK_MS = 120_000;

/**
 * How many of the oldest starting servers are checked for blockers. Unblocked servers become Ready and leave this
 * group.
 */
const LOOKED_AT = 64;

export interface ConditionsSnapshot {
  readonly set: GameServerSet;
  readonly servers: readonly GameServer[];
  /** The API server's error message, if it rejected a server creation. */
  readonly rejection: string | undefined;
  /** The current back-off; undefined unless starts are failing. */
  readonly backOff: BackOff | undefined;
  /** Why replacements are rejected or fail to start, if they do. */
  readonly replacementFailure: string | undefined;
  /** When the server got its node, in milliseconds since the epoch. */
  readonly scheduledAt: (server: GameServer) => number | undefined;
  /** Describes what a server is waiting for. */
  readonly why: (server: GameServer) => string;
  /** Returns the persistent problem that blocks a server's start, if one is known. */
  readonly obstacleOf: (server: GameServer) => Obstacle | undefined;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** A problem that blocks a server's start and will not clear on its own. */
export interface Obstacle {
  readonly reason: "ServersUnschedulable" | "ContainersWaiting";
  /** A human-readable description. */
  readonly message: string;
}

export interface BackOff {
  /** Milliseconds between attempts. */
  readonly pauseMs: number;
  /** A human-readable cause of the failure. */
  readonly cause: string;
  /** Its game had called Ready. */
  readonly afterReady: boolean;
  /** Its Pod could not be created. */
  readonly podRefused?: boolean;
}

type VerdictOf<T extends keyof typeof GAMESERVERSET_CONDITIONS> = Verdict<(typeof GAMESERVERSET_CONDITIONS)[T][number]>;
type Timing = Pick<ConditionsSnapshot, "scheduledAt" | "now">;

/** Milliseconds until a starting server counts as stuck. The time that it has waited for its node is not held against it. */
const timeLeft = (server: GameServer, { scheduledAt, now }: Timing): number =>
  (scheduledAt(server) ?? (Date.parse(server.metadata.creationTimestamp ?? "") || now)) + STUCK_MS - now;

/** Servers that are not Ready, in use, being deleted or returning to Ready after a match. */
const starting = (servers: readonly GameServer[]): readonly GameServer[] =>
  servers.filter((server) => !isBeingDeleted(server) && !isActive(server) && !isReturning(server));

const isReturning = ({ metadata, status }: GameServer): boolean =>
  status?.state === "RequestReady" && metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] !== undefined;

/** Milliseconds until the next starting server counts as stuck; undefined if none will. */
export function stuckAfter(servers: readonly GameServer[], timing: Timing): number | undefined {
  const left = starting(servers)
    .map((server) => timeLeft(server, timing))
    .filter((ms) => ms > 0);
  return left.length > 0 ? Math.min(...left) : undefined;
}

/**
 * Computes a set's conditions. Returns the existing array if nothing changed. A replacement says nothing about the set's
 * own replicas, so only `ReplacementBlocked` reports it.
 */
export function decideConditions(snapshot: ConditionsSnapshot): readonly Condition[] {
  const replicas = { ...snapshot, servers: withoutSurge(snapshot.servers) };
  const Available = available(replicas);
  const verdicts = {
    Available,
    BackingOff: backingOff(snapshot),
    Unschedulable: Available.reason === "ServersStuck" ? unschedulable(replicas) : undefined,
    ReplacementBlocked: replacementBlocked(snapshot),
  };
  return withVerdicts(snapshot.set, verdicts, snapshot.now);
}

function unschedulable({ servers, obstacleOf }: ConditionsSnapshot): VerdictOf<"Unschedulable"> | undefined {
  if (!starting(servers).some((server) => obstacleOf(server)?.reason === "ServersUnschedulable")) return undefined;
  return { status: "True", reason: "NoNodeFits", message: "some servers are waiting for room on a node" };
}

function replacementBlocked(snapshot: ConditionsSnapshot): VerdictOf<"ReplacementBlocked"> | undefined {
  const { servers, replacementFailure, obstacleOf, why } = snapshot;
  const { pairs, waiting } = decideReplacements(servers.filter((server) => !isBeingDeleted(server)));
  const count = pairs.length + waiting.length;
  const blocked = starting(pairs.map(({ replacement }) => replacement))
    .toSorted(anyOf(byAge, byName))
    .find((server) => obstacleOf(server) || timeLeft(server, snapshot) <= 0);
  const cause = blocked ? `${blocked.metadata.name}: ${why(blocked)}` : replacementFailure;
  if (count === 0 || cause === undefined) return undefined;
  const kept =
    count === 1
      ? "1 idle server is kept until its replacement starts"
      : `${count} idle servers are kept until their replacements start`;
  return { status: "True", reason: "ReplacementNotReady", message: `${cause}; ${kept}` };
}

function available(snapshot: ConditionsSnapshot): VerdictOf<"Available"> {
  const { set, servers, rejection, backOff, why, obstacleOf } = snapshot;
  const wanted = set.spec.replicas;
  const living = servers.filter((server) => !isBeingDeleted(server)).length;
  if (wanted === 0 && living === 0) return { status: "True", reason: "NoServersWanted", message: "" };
  if (rejection !== undefined && living < wanted)
    return { status: "False", reason: "CreationRefused", message: `failed to create game servers: ${rejection}` };

  const notReady = starting(servers).toSorted(anyOf(byAge, byName));
  if (backOff?.podRefused && living - notReady.length < wanted)
    return { status: "False", reason: "CreationRefused", message: `failed to create Pods: ${backOff.cause}` };
  const stuck = notReady.filter((server) => timeLeft(server, snapshot) <= 0);
  if (stuck[0]) {
    const message = `${stuck[0].metadata.name}: ${why(stuck[0])}; ${stuck.length} of ${wanted} servers are taking longer than ${STUCK_MS / 1000} s to become Ready`;
    return { status: "False", reason: "ServersStuck", message };
  }
  if (living < wanted)
    return { status: "False", reason: "ServersMissing", message: `${living} of ${wanted} servers exist` };
  if (notReady.length > 0) {
    const message = `${living - notReady.length} of ${wanted} servers have become Ready`;
    for (const server of notReady.slice(0, LOOKED_AT)) {
      const obstacle = obstacleOf(server);
      if (obstacle)
        return {
          status: "False",
          reason: obstacle.reason,
          message: `${server.metadata.name}: ${obstacle.message}; ${message}`,
        };
    }
    return { status: "False", reason: "ServersStarting", message };
  }
  return { status: "True", reason: "EnoughServers", message: `${living} servers, ${wanted} desired` };
}

function backingOff({ backOff }: ConditionsSnapshot): VerdictOf<"BackingOff"> {
  if (!backOff) return { status: "False", reason: "StartsSucceed", message: "" };
  const what = backOff.afterReady
    ? "servers are failing shortly after becoming Ready"
    : "servers are failing before becoming Ready";
  const message = withPause(`${backOff.cause}; ${what}`, backOff.pauseMs);
  return { status: "True", reason: backOff.afterReady ? "FailsAfterReady" : "StartsFail", message };
}

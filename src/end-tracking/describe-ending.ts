/** Collects the facts about an ended server. */

import { ERROR_MESSAGE_ANNOTATION, FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Pod } from "#api/core/pod.ts";
import { lastRunOutput } from "#api/core/supervision.ts";
import { type EndReason, isFailure, matchEndedBy } from "#api/endings/end-reason.ts";
import type { Ending } from "#api/endings/record.ts";
import { disruptionTarget, suspectedParameters } from "#rules/endings/classify.ts";
import { type GameExit, gameExit, signalOf } from "#rules/endings/game-exit.ts";
import { templateHash } from "#rules/fleet/rollout.ts";
import { endedBetweenRuns, runOf } from "#rules/gameserver/reuse.ts";
import { describeObstacle, obstacleOf } from "#rules/gameserver/why-not-ready.ts";
import { readMatch } from "#rules/match/read.ts";
import { verdictIn } from "#rules/match/wrapper-verdict.ts";

export const MAX_MESSAGE_LENGTH = 512;
/** The length of all labels' keys and values together. */
export const MAX_LABELS_LENGTH = 2048;
/** The kubelet's limit for a termination message. */
export const MAX_OUTPUT_BYTES = 4096;

export interface EndingSnapshot {
  readonly reason: EndReason;
  /** The last version before the server ended, if it was seen. */
  readonly before: GameServer | undefined;
  readonly server: GameServer;
  readonly pod: Pod | undefined;
  readonly set: GameServerSet | undefined;
  readonly fleet: Fleet | undefined;
  readonly stateSeconds: Ending["stateSeconds"];
  /** The labels of the run that has ended, if the server no longer has them. */
  readonly runLabels?: Ending["labels"];
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** Everything that is known at the moment a server ends. Its exit often follows later. */
export function describeEnding(snapshot: EndingSnapshot): Ending {
  const { reason, before, server, pod, set, fleet, now } = snapshot;
  const { name = "", uid = "", labels, creationTimestamp } = server.metadata;
  const [started, caller] = [readMatch(server).startedAt, matchEndedBy(server)];
  const inMatch = before ? before.status?.state === "Allocated" : wasInMatch(server);
  // A game that exited while no controller was running ended before this was noticed.
  const exited = Date.parse(gameExit(server, pod)?.finishedAt ?? "");
  const endedAt = now - exited > 5000 && exited > 0 ? exited : now;
  const matchSeconds = inMatch && started ? { allocated: Math.max(0, Math.round((endedAt - started) / 1000)) } : {};
  const { id, isFirstOfRun, sharesOutput } = readMatch(server);
  const parameters = suspectedParameters(server).map(([parameter]) => parameter);
  const run = runOf(server) - (endedBetweenRuns(server) ? 1 : 0);
  const wrapperVerdict = verdictIn(server.metadata.annotations, run);
  return {
    ...(wrapperVerdict && { wrapperVerdict }),
    ...(parameters.length > 0 && { parameters }),
    gameServerName: name,
    gameServerUID: uid,
    run: server.spec.reuse && run,
    fleetName: labels?.[FLEET_LABEL] || undefined,
    gameServerSetName: labels?.[GAMESERVERSET_LABEL],
    revision: set && revisionOf(set.metadata.name, fleet),
    templateHash: set && hashOf(set),
    nodeName: server.status?.nodeName || pod?.spec.nodeName,
    reason,
    message: isFailure(reason) ? endingMessage(server, pod) : caller && `Ended by ${caller}`,
    inMatch,
    ...(inMatch && id && isFirstOfRun && !sharesOutput && { onlyMatch: true }),
    lastState: before?.status?.state,
    createdAt: creationTimestamp ?? undefined,
    matchStartedAt: inMatch && started ? new Date(started).toISOString() : undefined,
    endedAt: new Date(endedAt).toISOString(),
    ...(endedAt < now && { noticedAt: new Date(now).toISOString() }),
    stateSeconds: { ...snapshot.stateSeconds, ...((!before || endedAt < now) && matchSeconds) },
    labels: snapshot.runLabels ?? addedLabels(server, set),
  };
}

export const describeExit = (exit: GameExit | undefined): Pick<Ending, "exitCode" | "signal"> =>
  exit ? { exitCode: exit.exitCode, signal: signalOf(exit) } : {};

/** The end of the game's output, unless its container or an init container opts out with `terminationMessagePolicy: File`. */
export function outputOf(server: GameServer, exit: GameExit | undefined): string | undefined {
  const { spec } = server;
  const { containers = [], initContainers = [] } = spec.template.spec ?? {};
  // The exit may be that of an init container.
  const sources = [...initContainers, ...containers.filter(({ name }) => name === spec.container)];
  if (!exit?.message || sources.some(({ terminationMessagePolicy }) => terminationMessagePolicy === "File"))
    return undefined;
  // Cutting inside a character leaves replacement characters at the start.
  return Buffer.from(lastRunOutput(exit.message, runOf(server)))
    .subarray(-MAX_OUTPUT_BYTES)
    .toString()
    .replace(/^\uFFFD+/, "");
}

/** Whether a server was in a match, if its previous state was not seen. */
const wasInMatch = (server: GameServer): boolean =>
  server.status?.state === "Allocated" || readMatch(server).startedAt !== undefined;

export function endingMessage(server: GameServer, pod: Pod | undefined): string | undefined {
  const obstacle = obstacleOf(server, pod);
  const message =
    server.metadata.annotations?.[ERROR_MESSAGE_ANNOTATION] ??
    // Without a reason, the cached message quotes the game's output.
    (pod?.status?.reason ? pod.status.message : undefined) ??
    disruptionTarget(pod)?.message ??
    (obstacle && describeObstacle(obstacle));
  return message?.slice(0, MAX_MESSAGE_LENGTH).toWellFormed();
}

/** The revision of the set with this name, if the fleet's status has it. */
export function revisionOf(name: string | undefined, fleet: Fleet | undefined): number | undefined {
  const rollout = fleet?.status?.rollout;
  if (rollout?.gameServerSet === name) return rollout?.revision;
  return rollout?.stableGameServerSet === name
    ? rollout?.stableRevision
    : rollout?.earlierRevisions?.findLast(({ gameServerSet }) => gameServerSet === name)?.revision;
}

const hashes = new WeakMap<GameServerSet, string>();

function hashOf(set: GameServerSet): string {
  return hashes.getOrInsertComputed(set, () => templateHash(set.spec.template));
}

function addedLabels({ metadata }: GameServer, set: GameServerSet | undefined): Ending["labels"] {
  const template = set?.spec.template.metadata?.labels;
  let length = 0;
  const added = Object.entries(metadata.labels ?? {}).filter(([key, value]) => {
    if (key === FLEET_LABEL || key === GAMESERVERSET_LABEL || template?.[key] === value) return false;
    length += key.length + value.length;
    return length <= MAX_LABELS_LENGTH;
  });
  return added.length > 0 ? Object.fromEntries(added) : undefined;
}

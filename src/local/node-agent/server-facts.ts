/** Tells the node agent how each game server ended, which decides how long its log is kept, and by which labels it is found. */

import { FLEET_LABEL, LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { type EndReason, isFailure, storedEndReason } from "#api/endings/end-reason.ts";
import type { Labels } from "#api/meta/label-selector.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { DescribeServer } from "#local-kube/node/state/pod-store.ts";
import type { ServerFacts } from "#local-kube/node/state/state-folder.ts";
import { classifyEnding, hasEnded } from "#rules/endings/classify.ts";
import { onlyMatchOfRun } from "#rules/match/describe.ts";
import { verdictIn } from "#rules/match/wrapper-verdict.ts";

/** Of all keys and values together. The agent saves them with each change of a Pod. */
const MAX_LABELS_LENGTH = 2048;

type Outcome = Pick<ServerFacts, "inMatch" | "failed" | "labels" | "reason">;

export function serverFacts(gameServers: Pick<Informer<GameServer>, "addHandler" | "lister">): DescribeServer {
  const outcomes = new WeakMap<GameServer, Outcome>();
  const outcomeOf = (server: GameServer): Outcome => outcomes.get(server) ?? nextOutcome(server, undefined, undefined);
  gameServers.addHandler({
    update: (server, old) => void outcomes.set(server, nextOutcome(server, old, outcomeOf(old))),
  });
  return (namespace, name) => {
    const server = gameServers.lister.get(`${namespace}/${name}`);
    if (!server) return undefined;
    const { uid = "", labels: own } = server.metadata;
    const fleet = own?.[FLEET_LABEL];
    const { labels = {}, reason, ...outcome } = outcomeOf(server);
    const wrapperVerdict = verdictIn(server.metadata.annotations);
    const names = { ...(fleet && { fleet }), ...(reason && { reason }), ...(wrapperVerdict && { wrapperVerdict }) };
    const onlyMatchUid = onlyMatchOfRun(server);
    const game = { container: server.spec.container ?? "", ...(onlyMatchUid && { onlyMatchUid }) };
    return { uid, ...game, ...names, labels: limited(labels), ...outcome };
  };
}

/** A final state does not say what came before it. If that was not observed, any allocation counts. */
function nextOutcome(server: GameServer, old: GameServer | undefined, before: Outcome | undefined): Outcome {
  const { metadata, status } = server;
  const failed = status?.state === "Unhealthy" || status?.state === "Error";
  // A world's key is removed once its game has stopped.
  const labels = hasEnded(server) ? { ...before?.labels, ...metadata.labels } : metadata.labels;
  const reason = old && hasEnded(old) ? before?.reason : reasonOf(server, old);
  if (!failed && status?.state !== "Shutdown")
    return { inMatch: status?.state === "Allocated", failed, labels, reason };
  const stored = storedEndReason(server);
  return {
    inMatch: before?.inMatch ?? metadata.annotations?.[LAST_ALLOCATED_ANNOTATION] !== undefined,
    failed: failed || before?.failed === true || (stored !== undefined && isFailure(stored)),
    labels,
    reason,
  };
}

/** For the first ended version. Why a server became Unhealthy depends on its Pod, and is left to its record. */
function reasonOf(server: GameServer, old: GameServer | undefined): EndReason | undefined {
  if (!hasEnded(server)) return undefined;
  if (!old || server.status?.state === "Unhealthy") return storedEndReason(server);
  return classifyEnding(old, server, { pod: undefined, node: undefined });
}

/** The last ones are kept, because an allocation adds its labels at the end. */
function limited(labels: Labels): Labels {
  let length = 0;
  const kept = Object.entries(labels)
    .reverse()
    .filter(([key, value]) => {
      length += key.length + value.length;
      return length <= MAX_LABELS_LENGTH;
    });
  return Object.fromEntries(kept.reverse());
}

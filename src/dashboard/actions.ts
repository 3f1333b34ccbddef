/** Every write that the dashboard can make. */

import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { RESPONSE_TIMEOUT_MS } from "#api/allocation/limits.ts";
import { type JsonObject, stringifyJson } from "#api/meta/json.ts";
import { badRequest, statusError } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import { callMatches } from "#operations/match-calls.ts";
import { readMatch } from "#rules/match/read.ts";
import { allocate } from "./allocations.ts";
import type { Backend } from "./options.ts";
import { abort, pause, promote, requireSameFleet, rollBack } from "./rollouts.ts";
import { requireName, targetOf } from "./view-query.ts";

const MAX_REPLICAS = 2 ** 31 - 1;

type Action = (backend: Backend, body: JsonObject) => Promise<unknown>;

export const ACTIONS: ReadonlyMap<string, Action> = new Map<string, Action>([
  ["POST /api/allocate", allocate],
  ["POST /api/end-match", endMatch],
  ["POST /api/scale", scale],
  ["POST /api/delete-server", deleteServer],
  ["POST /api/delete-fleet", deleteFleet],
  ["POST /api/roll-back", rollBack],
  ["POST /api/pause", pause],
  ["POST /api/promote", promote],
  ["POST /api/abort", abort],
]);

/** The UID keeps the patch from changing a new fleet of the same name. */
async function scale({ caches, transport }: Backend, { replicas = null, ...body }: JsonObject): Promise<void> {
  if (typeof replicas !== "number" || !Number.isInteger(replicas) || replicas < 0 || replicas > MAX_REPLICAS)
    throw badRequest(`replicas must be a whole number from 0 to ${MAX_REPLICAS}, found ${stringifyJson(replicas)}`);
  const { namespace, name, uid } = targetOf(body);
  const known = caches.for(namespace).fleets.lister.get(`${namespace}/${name}`);
  if (known) requireSameFleet(known, uid);
  await transport.exchange({
    method: "PATCH",
    path: pathOf(FLEETS, namespace, name, "scale"),
    contentType: "application/merge-patch+json",
    body: { metadata: { uid }, spec: { replicas } },
  });
}

/** The match UID keeps a late request from ending the server's next match. */
async function endMatch({ transport }: Backend, { namespace, name, matchUid = null }: JsonObject): Promise<void> {
  if (typeof matchUid !== "string" || !matchUid)
    throw badRequest(`matchUid must be the UID of a match, found ${stringifyJson(matchUid)}`);
  const request = {
    namespace: requireName("namespace", namespace),
    gameServerName: requireName("name", name),
    matchUid,
  };
  const { result } = await callMatches(transport, "endMatch", request, AbortSignal.timeout(RESPONSE_TIMEOUT_MS));
  if (result !== "Ended") throw statusError("Conflict", "The match has already ended.");
}

async function deleteServer({ client }: Backend, body: JsonObject): Promise<void> {
  const { namespace, name, uid } = targetOf(body);
  const server = await client.get(GAMESERVERS, namespace, name);
  if (body.endMatches === true) {
    if (body.matchStart !== undefined && body.matchStart !== readMatch(server).startedAt)
      throw statusError("Conflict", `The match on ${name} has ended. Close this dialog and review the new state.`);
    // A running game changes its server too often for a version precondition.
    return client.delete(GAMESERVERS, namespace, name, { preconditions: { uid } });
  }
  if (!isDeletable(server))
    throw statusError(
      "Conflict",
      `${name} is ${server.status?.state}. Deleting it ends its match, which needs confirmation.`,
    );
  // The version precondition protects a server that is allocated between the read and the delete.
  await client.delete(GAMESERVERS, namespace, name, {
    preconditions: { uid, resourceVersion: server.metadata.resourceVersion },
  });
}

/** Always needs confirmation, since a match can start at any moment until the fleet's servers are gone. */
async function deleteFleet({ client, onFleetDeleted }: Backend, body: JsonObject): Promise<void> {
  const { namespace, name, uid } = targetOf(body);
  if (body.endMatches !== true)
    throw statusError("Conflict", `Deleting fleet ${name} ends all its matches, which needs confirmation.`);
  await client.delete(FLEETS, namespace, name, { preconditions: { uid } });
  await onFleetDeleted?.(name);
}

/**
 * Lets a restart leave no gap in the history. A leader that stops with every end written notes a digest of each namespace's servers.
 * Without a leader, no server starts or disappears. So the next leader has missed no end if it finds the same digest.
 */
import { hash } from "node:crypto";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { allocationIdOf } from "#rules/match/write-ids.ts";

/** On a namespace's newest page, until the next leader writes. */
export const HANDOVER_ANNOTATION = "stadion.dev/servers-at-stop";

/** Returns the digest of each namespace. The start and the end of any match change it. */
export function digestServers(servers: readonly GameServer[]): (namespace: string) => string {
  const groups = Map.groupBy(servers, ({ metadata }) => metadata.namespace);
  const digestOf = (own: readonly GameServer[]): string =>
    hash("sha256", own.map(lineOf).sort().join("\n"), "base64url");
  const digests = new Map(groups.entries().map(([namespace, own]) => [namespace, digestOf(own)]));
  return (namespace) => digests.get(namespace) ?? digestOf([]);
}

function lineOf(server: GameServer): string {
  const { metadata, status } = server;
  return [metadata.uid, status?.state, isBeingDeleted(server), allocationIdOf(metadata.annotations)].join(" ");
}

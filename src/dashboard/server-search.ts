/** What a search reads of a running server. Its match is found by the same words. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBetweenMatches, readMatch } from "#rules/match/read.ts";
import { namesOf } from "./match-names.ts";
import { indexOf, type Searchable, type SearchIndex } from "./search.ts";
import { addressesOf, imageOf, stateOf } from "./summaries.ts";

export function searchableServer(server: GameServer): Searchable {
  const { metadata, spec, status } = server;
  const { matchId, world } = namesOf(server);
  return {
    name: metadata.name,
    // The label has only the latest of the matches that it hosts.
    matchIds: [matchId, ...(isBetweenMatches(server) ? [] : readMatch(server).idLabels)],
    world,
    labels: metadata.labels,
    fields: { node: status?.nodeName, state: stateOf(server), image: imageOf(spec) },
    texts: addressesOf(status).map(({ address }) => address),
  };
}

const indexes = new WeakMap<GameServer, SearchIndex>();

export const serverIndex = (server: GameServer): SearchIndex =>
  indexes.getOrInsertComputed(server, () => indexOf(searchableServer(server)));

/** Tells from a fleet's template whether its new servers would match a selector. */
import { FLEET_LABEL, SDK_PREFIX } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerSelector } from "#api/allocation/gameserverallocation.ts";

export function newServer({ apiVersion, metadata: { name = "" }, spec: { template } }: Fleet): GameServer {
  const { spec } = template;
  const { counters, lists, players } = spec;
  return {
    apiVersion,
    kind: "GameServer",
    metadata: { labels: { ...template.metadata?.labels, [FLEET_LABEL]: name } },
    spec,
    status: { state: "Ready", counters, lists, ...(players && { players: { capacity: players.initialCapacity } }) },
  };
}

/** A template does not show the labels that a game sets through the SDK. They are assumed to match if other labels identify the fleet. */
export function forNewServer(selector: GameServerSelector): GameServerSelector {
  if (selector.gameServerState === "Allocated") return selector;
  const labels = Object.entries(selector.matchLabels ?? {}).filter(([key]) => !key.startsWith(SDK_PREFIX));
  const matchExpressions = (selector.matchExpressions ?? []).filter(({ key }) => !key.startsWith(SDK_PREFIX));
  const identified = labels.length + matchExpressions.length > 0;
  return {
    ...selector,
    gameServerState: "Ready",
    ...(identified && { matchLabels: Object.fromEntries(labels), matchExpressions }),
  };
}

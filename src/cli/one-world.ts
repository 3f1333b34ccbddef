/** Warnings for a game whose players share one server, which a release treats like any other. */
import { FLEET_LABEL, GAMESERVERSET_LABEL, WORLD_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { Reader } from "#kube/client.ts";
import type { Applied } from "#operations/apply.ts";

const runsOneGame = ({ spec }: Fleet): boolean => spec.replicas === 1 && spec.strategy?.type === "Recreate";

/** Players can reach a Static port without an allocation. */
export function idleWorldWarnings(applied: Applied, commandPrefix: string): string[] {
  if (!applied.replacesServers) return [];
  const [before, next] = [applied.before, applied.object] as unknown as [Fleet, Fleet];
  const { name, namespace = "" } = before.metadata;
  const isReachable = before.spec.template.spec.ports?.some(({ portPolicy }) => portPolicy === "Static");
  if (!runsOneGame(next) || next.spec.paused || !isReachable || !before.status?.readyReplicas) return [];
  return [
    `the server of fleet ${name} is Ready and not Allocated, so this release stops it at once, even if players are connected, unless --players-command counts them. To protect a world, allocate it after every start, also after a crash: ${commandPrefix} allocate ${name}${namespaceFlag(namespace)} --world NAME`,
  ];
}

/** For an undo of the fleet `before`. Undefined if the servers cannot be read, because the undo has succeeded. */
export async function undoneWorldWarning(
  client: Reader,
  before: Fleet,
  commandPrefix: string,
): Promise<string | undefined> {
  const { name, namespace = "" } = before.metadata;
  const set = before.status?.rollout?.gameServerSet;
  if (!set) return undefined;
  const labelSelector = `${FLEET_LABEL}=${name},${GAMESERVERSET_LABEL}=${set}${runsOneGame(before) ? "" : `,${WORLD_LABEL}`}`;
  const listed = await client.list(GAMESERVERS, { namespace, labelSelector }).catch(() => undefined);
  const [first, ...more] = (listed?.items ?? []).filter(
    (server) => server.status?.state === "Allocated" && !isBeingDeleted(server),
  );
  if (!first) return undefined;
  const others = more.length > 0 ? ` The same goes for ${more.length} more.` : "";
  return `server ${first.metadata.name} keeps running the undone build, and players who join it get that build.${others} To end it now, which lets its game save, run: ${commandPrefix} delete gameserver ${first.metadata.name}${namespaceFlag(namespace)}`;
}

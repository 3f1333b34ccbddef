/** A local host that is low on memory, and the games above their limit. No message has a game's output or a match ID. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Node } from "#api/core/node.ts";
import { type ContainerUsage, ENFORCE_MEMORY_ANNOTATION, mebibytes, type NodeUsage } from "#api/core/usage.ts";
import { objectKey } from "#api/meta/object.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import type { Problem } from "../problems/problem.ts";

const NAMED_GAMES = 3;

interface Objects {
  readonly nodes: readonly Node[];
  readonly servers: readonly GameServer[];
}

export function findMemoryProblems({ host, containers }: NodeUsage, { nodes, servers }: Objects): Problem[] {
  const largest = containers.filter(({ memoryBytes }) => memoryBytes > 0).sort((a, b) => b.memoryBytes - a.memoryBytes);
  const byKey = new Map<string, GameServer>(servers.map((server) => [objectKey(server), server]));
  const above = largest.flatMap((usage) => aboveLimit(usage, byKey.get(`${usage.namespace}/${usage.pod}`)));
  // The servers of a fleet are listed once, under the largest.
  const groups = Map.groupBy(above, ({ namespace, fleet, uid }) => (fleet ? `${namespace}/${fleet}` : uid));
  return [
    ...(host.isLow ? [lowMemory(host, largest, nodes[0])] : []),
    ...groups.values().map((group) => ({ ...(group[0] as Problem), similar: group.length - 1 })),
  ];
}

function lowMemory(host: NodeUsage["host"], largest: readonly ContainerUsage[], node: Node | undefined): Problem {
  const names = largest
    .slice(0, NAMED_GAMES)
    .map(({ namespace, pod, memoryBytes }) => `${namespace}/${pod} (${mebibytes(memoryBytes)})`);
  const games = names.length > 0 ? `The largest games: ${names.join(", ")}.` : "No game is running.";
  return {
    ...{ kind: "Node", namespace: "", name: node?.metadata.name ?? "", uid: node?.metadata.uid },
    reason: "LowMemory",
    severity: "warning",
    message: `The host is low on memory: ${mebibytes(host.availableBytes)} of ${mebibytes(host.totalBytes)} are available, so the kernel may soon kill a process. ${games}`,
  };
}

function aboveLimit(
  { namespace, pod, container, memoryBytes, exceeds }: ContainerUsage,
  server?: GameServer,
): Problem[] {
  if (!exceeds || !server) return [];
  const isGame = container === server.spec.container;
  const uses = `${isGame ? "The game" : `Container ${container}`} uses ${mebibytes(memoryBytes)}, which is above its memory limit of ${mebibytes(exceeds.limitBytes)}`;
  const howToEnforce = ` To stop such a game, give its Pod template the annotation ${ENFORCE_MEMORY_ANNOTATION}: "true".`;
  const message = exceeds.isEnforced
    ? `${uses}. It is being stopped.`
    : `${uses}. That limit is not enforced here, but Kubernetes would kill it.${isGame ? howToEnforce : ""}`;
  const subject = {
    kind: "GameServer",
    namespace,
    name: pod,
    uid: server.metadata.uid,
    fleet: fleetOf(server) || undefined,
  };
  return [{ ...subject, reason: "AboveMemoryLimit", severity: "warning", message }];
}

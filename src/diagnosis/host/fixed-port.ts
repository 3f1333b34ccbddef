/**
 * Finds a game that listens on its `containerPort`. That works on Kubernetes, but the local cluster forwards no ports.
 * Such a fleet looks like a broken build: its first server is never reached, and the others find the port taken.
 */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import { objectKey } from "#api/meta/object.ts";
import type { AgentContainer } from "#local/agent.ts";
import { fleetKey } from "#rules/fleet/children.ts";
import type { ListeningPorts } from "#runtime/listening-ports.ts";
import { gamePorts } from "./game-ports.ts";

/** The name of this cause for people. JSON output keeps the reason `BrokenBuild`, on which scripts rely. */
export const FIXED_PORT = "Fixed port";

/** Advice by `namespace/name`, for the fleets whose current revision listens on its first container port, and not on its host port. */
export async function findFixedPorts(
  fleets: readonly Fleet[],
  servers: readonly GameServer[],
  containers: readonly AgentContainer[],
  listening: ListeningPorts,
): Promise<Map<string, string>> {
  const current = new Map<string, string | undefined>(
    fleets.map((fleet) => [objectKey(fleet), fleet.status?.rollout?.gameServerSet]),
  );
  const found = new Map<string, string>();
  for (const server of servers) {
    const [key, set] = [fleetKey(server), server.metadata.labels?.[GAMESERVERSET_LABEL]];
    if (!set || set !== current.get(key) || found.has(key)) continue;
    const [{ hostPort, containerPort, protocol = "UDP" } = {}] = server.spec.ports ?? [];
    const open = (port: number | undefined): string | undefined =>
      protocolsOf(protocol)
        .map((each) => `${each}/${port}`)
        .find((each) => listening?.has(each));
    const fixed = hostPort && !open(hostPort) && open(containerPort);
    if (fixed && (await gamePorts(server, containers)).includes(fixed))
      found.set(
        key,
        `The game listens on its containerPort, ${containerPort}, but the local cluster forwards no ports. Make it listen on $(PORT). For a single server, you can instead set "portPolicy: Static" and "hostPort: ${containerPort}".`,
      );
  }
  return found;
}

/** Chooses the ports and address of a development server. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { isIpAddress } from "#api/agones/gameserver/address.ts";
import type { GameServer, GameServerPort, GameServerProtocol } from "#api/agones/gameserver/gameserver.ts";
import { expandStaticPorts } from "#api/agones/gameserver/port-policy.ts";
import { NODES } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { isOfGame, portsOf } from "#local/development/development-server.ts";
import { freePort, isFree } from "#local/free-port.ts";
import { StadionError } from "#operations/errors.ts";

export interface PortRequest {
  /** The number of the game's first port; 0 or absent for a free one. */
  readonly port?: number;
  /** Used unless the fleet declares ports. */
  readonly protocol: GameServerProtocol;
  readonly fleet: Fleet | undefined;
  /** Existing servers, whose ports are taken. */
  readonly servers: readonly GameServer[];
  /** Whether the game is not running yet. */
  readonly mustBeFree: boolean;
}

/**
 * Assigns a host port to each of the game's ports. A TCPUDP port is split in two, as in a fleet. Throws `StadionError` if the
 * requested port is in use.
 */
export async function numberedPorts(request: PortRequest): Promise<readonly GameServerPort[]> {
  const { port, protocol, fleet } = request;
  const numbered: GameServerPort[] = [];
  const ports = portsOf(fleet, protocol);
  const first = ports.find((each) => isOfGame(fleet, each));
  for (const each of ports) {
    const own = each.protocol ?? "UDP";
    const wanted = each === first && port ? port : undefined;
    if (wanted !== undefined) await checkAvailable(wanted, own, request);
    const number = wanted ?? (await freePort(own));
    numbered.push({ ...each, portPolicy: "Static", hostPort: number, containerPort: number });
  }
  return expandStaticPorts(numbered);
}

const OTHERS = "choose another with --port, or leave it out for a free one";

async function checkAvailable(port: number, protocol: GameServerProtocol, request: PortRequest): Promise<void> {
  const holder = request.servers.find(({ spec }) => spec.ports?.some(({ hostPort }) => hostPort === port));
  if (holder)
    throw new StadionError("Refused", `port ${port} belongs to game server ${holder.metadata.name}: ${OTHERS}`);
  if (request.mustBeFree && !(await isFree(port, protocol)))
    throw new StadionError("Refused", `port ${port} is in use by another process: ${OTHERS}`);
}

/** The IP address that players connect to. */
export async function nodeAddress(client: Client): Promise<string> {
  const { items } = await client.list(NODES);
  const all = items.flatMap(({ status }) => status?.addresses ?? []).filter(({ address }) => isIpAddress(address));
  const best = all.find(({ type }) => type === "ExternalIP") ?? all.find(({ type }) => type === "InternalIP");
  return best?.address ?? "127.0.0.1";
}

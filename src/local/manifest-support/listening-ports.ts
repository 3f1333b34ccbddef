/** Finds advertised ports that nothing listens on, or only at an address that players cannot reach. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import { portVariable } from "#api/core/variables.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import { refusesIPv4 } from "#runtime/ip-families.ts";
import type { ListeningPorts, ListeningSocket } from "#runtime/listening-ports.ts";
import { machineAddresses, PROXIED_ADDRESS, reaches, tableAddress } from "./listening-address.ts";

/** How long a Ready game may take to bind its port. Some games call Ready just before they bind their port. */
export const BIND_GRACE_MS = 2000;

/** A game that starts on allocation has no port open until it has loaded. */
export const acceptsPlayers = (server: GameServer): boolean =>
  !server.metadata.deletionTimestamp &&
  ["Ready", "Reserved", "Allocated"].includes(server.status?.state ?? "") &&
  !isLaunching(server);

export interface AdvertisedPort {
  readonly name: string;
  readonly port: number;
  readonly protocol: string;
  /** The variable that tells the game this port. */
  readonly variable: string;
}

const advertisedPorts = ({ spec }: GameServer): readonly AdvertisedPort[] =>
  (spec.ports ?? []).map(({ name = "", portPolicy, hostPort = 0, containerPort = 0, protocol = "UDP" }, position) => ({
    name,
    port: portPolicy === "None" ? containerPort : hostPort,
    protocol,
    variable: position > 0 && name ? portVariable(name) : "PORT",
  }));

/** One listener is enough for a port with both protocols, because WebRTC games open UDP only for their first player. */
export function closedPorts(server: GameServer, listening: ListeningPorts): readonly AdvertisedPort[] {
  if (!listening || !acceptsPlayers(server) || isDevelopment(server)) return [];
  const ports = advertisedPorts(server);
  const open = ports.filter(({ port, protocol }) =>
    protocolsOf(protocol).some((each) => listening.has(`${each}/${port}`)),
  );
  return ports.filter(({ port }) => port && !open.some((each) => each.port === port));
}

/** The text leaves out the port number, so that it is the same for all servers of a Fleet. */
export const portWarnings = (server: GameServer, listening: ListeningPorts): readonly string[] =>
  closedPorts(server, listening).map(({ name, port, protocol, variable }) => {
    const other = ["TCP", "UDP"].find((each) => listening?.has(`${each}/${port}`));
    const advice = other
      ? `That port is open on ${other}: use --protocol ${other}, or "protocol: ${other}" in the manifest.`
      : `The local cluster does not forward to containerPort: make the game listen on $(${variable}), and do not set that variable yourself.`;
    return `Nothing listens on the advertised ${protocol} port${name && ` "${name}"`}. ${advice}`;
  });

/** Returns the warnings about a server's listening addresses. They leave out the port number too. */
export function addressCheck(sockets: readonly ListeningSocket[] = []): (server: GameServer) => readonly string[] {
  const byPort = Map.groupBy(sockets, ({ port }) => port);
  let own: readonly string[] | undefined;
  const ownAddresses = (): readonly string[] => (own ??= machineAddresses());
  const check = (advertised: string, protocol: string, { name, port }: AdvertisedPort): string[] => {
    const addresses = [...new Set(byPort.get(`${protocol}/${port}`)?.map(({ address }) => tableAddress(address)))];
    const isReached = (each: string) =>
      reaches(advertised, each, ownAddresses, () => refusesIPv4(`${protocol}/${port}`));
    if (addresses.length === 0 || addresses.some(isReached)) return [];
    const places = addresses.map((each) => (each === "::" ? "IPv6" : each));
    return [
      `Players are sent to ${advertised}, but the ${protocol} port${name && ` "${name}"`} listens only on ${places.join(" and ")}. Make the game listen on ${advertised.includes(":") ? "[::]" : "0.0.0.0"}, or on ${PROXIED_ADDRESS} if a proxy on this machine forwards its players.`,
    ];
  };
  return (server) => {
    const advertised = server.status?.address;
    if (!advertised || !acceptsPlayers(server)) return [];
    return advertisedPorts(server).flatMap((port) =>
      protocolsOf(port.protocol).flatMap((protocol) => check(advertised, protocol, port)),
    );
  };
}

/** Finds advertised ports that nothing listens on. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { portVariable } from "#api/core/variables.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import type { ListeningPorts } from "#runtime/listening-ports.ts";

/** A game that starts on allocation has no port open until it has loaded. */
export const acceptsPlayers = (server: GameServer): boolean =>
  !server.metadata.deletionTimestamp &&
  ["Ready", "Reserved", "Allocated"].includes(server.status?.state ?? "") &&
  !isLaunching(server);

/** The text leaves out the port number, so that it is the same for all servers of a Fleet. */
export function portWarnings(server: GameServer, listening: ListeningPorts): readonly string[] {
  if (!listening || !acceptsPlayers(server) || isDevelopment(server)) return [];
  return (server.spec.ports ?? []).flatMap(
    ({ name = "", portPolicy, hostPort, containerPort, protocol = "UDP" }, position) => {
      const port = portPolicy === "None" ? containerPort : hostPort;
      if (!port || ["TCP", "UDP"].some((each) => protocol.includes(each) && listening.has(`${each}/${port}`)))
        return [];
      const variable = position > 0 && name ? portVariable(name) : "PORT";
      return [
        `Nothing listens on the advertised ${protocol} port${name && ` "${name}"`}. The local cluster does not forward to containerPort: make the game listen on $(${variable}), and do not set that variable yourself.`,
      ];
    },
  );
}

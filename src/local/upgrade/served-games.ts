/** Finds the games that hold a gRPC stream to the node agent. It reads the agent's journal. */
import { join } from "node:path";
import { SIDECAR_NAME } from "#api/agones/constants.ts";
import { readHandlerStates } from "#local-kube/node/state/state-folder.ts";
import { portAt, tcpConnections } from "#runtime/listening-ports.ts";
import { streamsIn } from "#sdkserver/game-streams.ts";

export interface ServedGame {
  readonly holdsStream: boolean;
  /** The run of its process, on a server with reuse. */
  readonly run: number | undefined;
}

/** By the key of the GameServer. */
export type ServedGames = ReadonlyMap<string, ServedGame>;

export async function servedGames(dataDir: string): Promise<ServedGames> {
  const states = await readHandlerStates(join(dataDir, "node"), SIDECAR_NAME);
  const ports = states.length > 0 ? await connectedPorts() : undefined;
  return new Map(
    states.map(({ pod, state: { grpcPort, streams, run } }) => {
      const holdsStream = (ports?.has(Number(grpcPort)) ?? true) && streamsIn(streams).length > 0;
      return [`${pod.namespace}/${pod.name}`, { holdsStream, run: typeof run === "number" ? run : undefined }];
    }),
  );
}

/** The ports at either end of the TCP connections to 127.0.0.1. Undefined on a system without /proc/net. */
async function connectedPorts(): Promise<ReadonlySet<number> | undefined> {
  const found = (await tcpConnections("tcp"))?.filter(({ local, isOpen }) => isOpen && local.startsWith("0100007F:"));
  return found && new Set(found.flatMap(({ local, remote }) => [portAt(local), portAt(remote)]));
}

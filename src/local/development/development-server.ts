/** The GameServer of `stadion dev`. It has a fixed address, and no Pod or node. */

import { DEV_ADDRESS_ANNOTATION, FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { developmentReady } from "#api/agones/gameserver/address.ts";
import type { GameServer, GameServerPort, GameServerProtocol } from "#api/agones/gameserver/gameserver.ts";
import type { Launch } from "#api/agones/gameserver/launch.ts";
import { portVariable } from "#api/core/variables.ts";
import { RUN_IMAGE_PREFIX } from "#api/stadion/image-map.ts";

/** The pid of `stadion dev`. When that process exits, the node agent deletes the server. */
export const DEV_PROCESS_ANNOTATION = "stadion.dev/dev-process";

export interface DevelopmentServerOptions {
  /** By default, generated from the program's name. */
  readonly name?: string;
  readonly program: string;
  readonly namespace: string;
  /** An IP address. */
  readonly address: string;
  readonly ports: readonly GameServerPort[];
  /** The server gets this fleet's labels, counters and lists, and matches allocations for it. */
  readonly fleet?: Fleet;
  /** Replaces the fleet's. */
  readonly launch?: Launch;
  readonly pid: number;
}

/** Starts as Scheduled. Without a state it would become Ready at once, and players could be sent to a game that is still starting. */
export function developmentServer(options: DevelopmentServerOptions): GameServer {
  const { name, program, namespace, address, ports, fleet, launch, pid } = options;
  const template = fleet?.spec.template;
  // Nothing would start the game again.
  const { reuse: _, ...spec } = template?.spec ?? {};
  const placed = developmentReady({
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: {
      ...(name === undefined ? { generateName: `${program}-dev-` } : { name }),
      namespace,
      labels: { ...template?.metadata?.labels, ...(fleet && { [FLEET_LABEL]: fleet.metadata.name ?? "" }) },
      annotations: {
        ...template?.metadata?.annotations,
        [DEV_ADDRESS_ANNOTATION]: address,
        [DEV_PROCESS_ANNOTATION]: String(pid),
      },
    },
    spec: {
      // Required by the schema, but unused without a Pod.
      template: { spec: { containers: [{ name: "game-server", image: RUN_IMAGE_PREFIX + program }] } },
      ...spec,
      ...(launch && { launch }),
      ports,
    },
  });
  return { ...placed, status: { ...placed.status, state: "Scheduled" } };
}

/** The ports of the fleet's template, or one default port, without numbers. */
export function portsOf(
  fleet: Fleet | undefined,
  protocol: GameServerProtocol,
): readonly Pick<GameServerPort, "name" | "protocol" | "container">[] {
  const ports = fleet?.spec.template.spec.ports ?? [];
  if (ports.length === 0) return [{ name: "default", protocol }];
  return ports.map(({ name, protocol, container }) => ({
    name,
    protocol,
    ...(container !== undefined && { container }),
  }));
}

/** Whether a port belongs to the game container. */
export function isOfGame(fleet: Fleet | undefined, { container }: Pick<GameServerPort, "container">): boolean {
  const { spec } = fleet?.spec.template ?? {};
  const containers = spec?.template?.spec?.containers ?? [];
  const game = containers.length === 1 ? containers[0]?.name : spec?.container;
  return container === undefined || container === game;
}

/** The port variables that the game would get in a Pod of the fleet. */
export function portVariables(
  ports: readonly GameServerPort[],
  fleet: Fleet | undefined,
): Readonly<Record<string, string>> {
  const own = ports.filter((port) => isOfGame(fleet, port));
  return Object.fromEntries([
    ...own.slice(0, 1).map(({ hostPort }) => ["PORT", String(hostPort)]),
    ...own.flatMap(({ name, hostPort }) => (name ? [[portVariable(name), String(hostPort)]] : [])),
  ]);
}

/** The pid of the `stadion dev` that owns the GameServer, if any. */
export function devProcessOf({ metadata }: GameServer): number | undefined {
  const pid = metadata.annotations?.[DEV_PROCESS_ANNOTATION];
  return pid !== undefined && /^[1-9]\d*$/.test(pid) ? Number(pid) : undefined;
}

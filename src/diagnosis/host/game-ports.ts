/** Compares the ports that `run` advertises with those on which its game listens. */

import { readdir, readlink } from "node:fs/promises";
import { joinHostPort } from "#api/agones/gameserver/address.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import type { AgentContainer } from "#local/agent.ts";
import { addressCheck, BIND_GRACE_MS, closedPorts } from "#local/manifest-support/listening-ports.ts";
import { systemClock } from "#runtime/clock.ts";
import { listeningSockets, portsOf } from "#runtime/listening-ports.ts";
import { membersOf } from "#runtime/socket-owner.ts";

/** The options of `run` that the advice refers to. */
interface PortOptions {
  readonly protocol: string;
  readonly readyOnPort?: number | boolean | undefined;
  readonly parameter?: unknown;
}

const POLL_MS = 50;
const MAX_NAMED = 5;
const USE_PORT = "Players are sent to $(PORT), which the game must take as an argument or from the variable PORT.";

export const pidOf = ({ metadata, spec }: GameServer, containers: readonly AgentContainer[]): number | undefined =>
  containers.find(
    ({ namespace, pod, container }) =>
      namespace === metadata.namespace && pod === metadata.name && container === spec.container,
  )?.pid;

/** Where the game and its descendants listen, such as `TCP/7000`. Empty if that cannot be read. */
export async function gamePorts(server: GameServer, containers: readonly AgentContainer[]): Promise<string[]> {
  const [pid, sockets] = [pidOf(server, containers), await listeningSockets()];
  if (!pid || !sockets) return [];
  const held = new Set<string>();
  for (const member of await membersOf({ pid, variable: `HOSTNAME=${server.metadata.name}\0` }))
    for (const descriptor of await readdir(`/proc/${member}/fd`).catch(() => []))
      held.add(await readlink(`/proc/${member}/fd/${descriptor}`).catch(() => ""));
  return [...new Set(sockets.flatMap(({ port, inode }) => (held.has(`socket:[${inode}]`) ? port : [])))];
}

/** Says where the game listens in place of `port`, and what to change. Empty if there is nothing to say. */
export function portAdvice(open: readonly string[], port: number, { protocol, readyOnPort }: PortOptions): string {
  if (open.length === 0 || protocolsOf(protocol).every((each) => open.includes(`${each}/${port}`))) return "";
  const [other] = open.find((each) => each.endsWith(`/${port}`))?.split("/") ?? [];
  if (other && protocol === "TCPUDP")
    return `The game listens there only on ${other}. If it opens ${other === "TCP" ? "UDP" : "TCP"} for its first player, use --ready-on-log in place of --ready-on-port. If it never does, use --protocol ${other}.`;
  if (other) return `The game listens there on ${other}. If players use ${other}, add --protocol ${other}.`;
  const named = open.slice(0, MAX_NAMED).map((each) => each.replace("/", " port "));
  const used = open.map((each) => each.slice(0, 3));
  return [
    `The game listens on ${named.join(", ")}.`,
    readyOnPort === port ? "Check the number after --ready-on-port." : fixedPortAdvice(readyOnPort),
    !used.some((each) => protocol.includes(each)) && `If players use ${used[0]}, add --protocol ${used[0]}.`,
  ]
    .filter(Boolean)
    .join(" ");
}

const fixedPortAdvice = (readyOnPort: PortOptions["readyOnPort"]): string =>
  typeof readyOnPort === "number"
    ? `--ready-on-port ${readyOnPort} does not set the players' port. ${USE_PORT}`
    : USE_PORT;

interface Started {
  readonly servers: readonly GameServer[];
  readonly containers: readonly AgentContainer[];
  readonly isCurrent: (server: GameServer) => boolean;
  readonly signal: AbortSignal;
}

/** Messages about the addresses at which players would reach no game. It waits only while there are some. */
export async function checkAddresses(
  { servers, containers, isCurrent, signal }: Started,
  options: PortOptions,
): Promise<readonly string[]> {
  let sockets = await listeningSockets();
  if ((!sockets || options.parameter) && typeof options.readyOnPort === "number")
    return [`Note: ${fixedPortAdvice(options.readyOnPort)}`];
  const findClosed = () => {
    const listening = portsOf(sockets);
    return servers.flatMap((server) =>
      closedPorts(server, listening)
        .slice(0, 1)
        .map((port) => ({ ...port, server })),
    );
  };
  const findUnreachable = (): string[] => [...new Set(servers.filter(isCurrent).flatMap(addressCheck(sockets)))];
  const isPending = (): boolean => findClosed().some(({ server }) => isCurrent(server)) || findUnreachable().length > 0;
  const deadline = systemClock.monotonic() + BIND_GRACE_MS;
  while (isPending() && systemClock.monotonic() < deadline) {
    await systemClock.sleep(POLL_MS, signal);
    sockets = await listeningSockets();
  }
  const [closed, warnings] = [findClosed(), findUnreachable().map((warning) => `Warning: ${warning}`)];
  if (closed.length === 0) return warnings;
  const addresses = closed.map(
    ({ server, port, protocol }) => `${joinHostPort(server.status?.address, port)} (${protocol})`,
  );
  const current = closed.find(({ server }) => isCurrent(server));
  const advice = current
    ? portAdvice(await gamePorts(current.server, containers), current.port, options) ||
      `The game is Ready, but has opened no port yet. ${USE_PORT}`
    : "An earlier version is still in use there.";
  return [`Warning: nothing listens at ${addresses.join(", ")}. ${advice}`, ...warnings];
}

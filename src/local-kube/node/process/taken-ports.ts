/** Finds the ports of a container that another program has, just before its process starts. */
import type { Container } from "#api/core/pod.ts";
import { type PartialFamily, socketOwner } from "#runtime/socket-owner.ts";
import type { SocketTable } from "#runtime/socket-table.ts";
import type { Environment } from "../environment/container-environment.ts";

/** Such as `UDP/7000`. A port without a host port counts if the game is told to listen there, as with `portPolicy: None`. */
export function portsToOpen({ ports = [] }: Container, environment: Environment): readonly string[] {
  const isGiven = (port: number): boolean =>
    Object.entries(environment).some(([name, value]) => value === String(port) && /^(PORT$|STADION_PORT_)/.test(name));
  return ports.flatMap(({ hostPort, containerPort, protocol = "TCP" }) =>
    hostPort || isGiven(containerPort) ? `${protocol}/${hostPort || containerPort}` : [],
  );
}

/** `pod` finds the Pod's other processes, if it can have any. Their sockets do not count. */
export async function findTakenPorts(
  table: SocketTable,
  ports: readonly string[],
  pod: PartialFamily | undefined,
): Promise<readonly string[]> {
  if (!ports.some((port) => table.recent().has(port))) return [];
  // A shared read may still show the socket of the last run, or of the last server on this port.
  const listeners = table.current();
  const taken: string[] = [];
  for (const port of new Set(ports)) {
    const inodes = listeners.get(port)?.map(({ inode }) => inode);
    if (inodes && (!pod || (await socketOwner(inodes, pod)) === "Other")) taken.push(port);
  }
  return taken;
}

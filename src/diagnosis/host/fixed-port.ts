/**
 * Finds a game that listens on its `containerPort`. That works on Kubernetes, but the local cluster forwards no ports.
 * Such a fleet looks like a broken build: its first server is never reached, and the others find the port taken.
 */
import { GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { protocolsOf } from "#api/core/supervision.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Cause } from "#rules/allocation/allocation-status.ts";
import { listeningPorts } from "#runtime/listening-ports.ts";
import type { Source } from "../source.ts";

/** The name of this cause for people. JSON output keeps the reason `BrokenBuild`, on which scripts rely. */
export const FIXED_PORT = "Fixed port";

/** Advice by `namespace/name` of the fleet. */
export type FixedPorts = ReadonlyMap<string, string>;

/** Returns advice if a game of the fleet's current revision listens on its first container port, and not on its host port. */
export async function findFixedPort(
  { client, isLocal, openPorts }: Source,
  { metadata: { namespace }, status }: Fleet,
): Promise<string | undefined> {
  const set = status?.rollout?.gameServerSet;
  if (!isLocal || !set) return undefined;
  const { items } = await client.list(GAMESERVERS, { namespace, labelSelector: `${GAMESERVERSET_LABEL}=${set}` });
  const listening = await listeningPorts();
  for (const server of items) {
    const [{ hostPort, containerPort, protocol = "UDP" } = {}] = server.spec.ports ?? [];
    const open = (port: number | undefined): string | undefined =>
      protocolsOf(protocol)
        .map((each) => `${each}/${port}`)
        .find((each) => listening?.has(each));
    const fixed = hostPort && !open(hostPort) && open(containerPort);
    if (fixed && (await openPorts(server)).includes(fixed))
      return `The game listens on its containerPort, ${containerPort}, but the local cluster forwards no ports. Make it listen on $(PORT). For a single server, you can instead set "portPolicy: Static" and "hostPort: ${containerPort}".`;
  }
  return undefined;
}

/** Checks the fleets whose build seems broken. */
export async function findFixedPorts(
  source: Source,
  causes: readonly Cause[],
  fleets: readonly Fleet[],
): Promise<FixedPorts> {
  const broken = new Set(causes.flatMap((cause) => (cause.reason === "BrokenBuild" ? cause.fleets : [])));
  const found = new Map<string, string>();
  for (const fleet of fleets) {
    const advice = broken.has(objectKey(fleet)) && (await findFixedPort(source, fleet));
    if (advice) found.set(objectKey(fleet), advice);
  }
  return found;
}

/** Objects and queries for the controller tests. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Client } from "#kube/client.ts";
import { changeObject, templateOf } from "#tests/controller-harness/changes.ts";
import type { RigCluster } from "../rig/cluster.ts";

/** A standalone GameServer. */
export const serverNamed = (
  name: string,
  spec: Partial<GameServer["spec"]> = {},
  metadata: GameServer["metadata"] = {},
): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { ...metadata, name, namespace: "default" },
  spec: { ...templateOf("1").spec, ...spec },
});

export const changeFleet = (client: Client, name: string, spec: Partial<Fleet["spec"]>): Promise<void> =>
  changeObject(client, FLEETS, name, (fleet) => ({ ...fleet, spec: { ...fleet.spec, ...spec } }));

export async function serversOf(client: Client, fleet: string): Promise<readonly GameServer[]> {
  const labelSelector = `agones.dev/fleet=${fleet}`;
  return (await client.list(GAMESERVERS, { namespace: "default", labelSelector })).items;
}

export async function setsOf(client: Client, fleet: string) {
  const labelSelector = `agones.dev/fleet=${fleet}`;
  return (await client.list(GAMESERVERSETS, { namespace: "default", labelSelector })).items;
}

export const inState = (servers: readonly GameServer[], state: GameServerState): readonly GameServer[] =>
  servers.filter(({ metadata, status }) => status?.state === state && !metadata.deletionTimestamp);

/** Counts the servers in each state. Terminating servers count as Going. */
export function census(servers: readonly GameServer[]): Readonly<Record<string, number>> {
  const states: Record<string, number> = {};
  for (const { metadata, status } of servers) {
    const state = metadata.deletionTimestamp ? "Going" : (status?.state ?? "");
    states[state] = (states[state] ?? 0) + 1;
  }
  return states;
}

/** Allocates from the fleet. Returns the server's name, or undefined if none is available. */
export const allocate = (cluster: RigCluster, fleet: string): Promise<string | undefined> =>
  allocateBy(cluster, { "agones.dev/fleet": fleet });

/** Like `allocate`, with any labels. */
export const allocateBy = (
  cluster: RigCluster,
  matchLabels: Readonly<Record<string, string>>,
): Promise<string | undefined> => allocateWith(cluster, { selectors: [{ matchLabels }] });

/** Like `allocate`, with any spec. */
export async function allocateWith({ server }: RigCluster, spec: JsonObject): Promise<string | undefined> {
  const answer = await server.call("POST", "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations", {
    apiVersion: "allocation.agones.dev/v1",
    kind: "GameServerAllocation",
    spec,
  });
  const { status } = answer.body as { readonly status?: JsonObject };
  return status?.state === "Allocated" ? String(status.gameServerName) : undefined;
}

/** The servers' host ports, including duplicates. */
export const portsOf = (servers: readonly GameServer[]): readonly number[] =>
  servers.flatMap(({ status }) => (status?.ports ?? []).map(({ port }) => port));

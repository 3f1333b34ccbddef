/** Changes that users and games make in a cluster, and fleets to apply them to. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer, GameServerState } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";

/** Changes an object in the namespace `default`, retrying on conflicts. */
export async function changeObject<T extends KubeObject>(
  client: Pick<Client, "get" | "update">,
  type: ResourceType<T>,
  name: string,
  to: (object: T) => T,
): Promise<void> {
  try {
    await client.update(type, to(await client.get(type, "default", name)));
  } catch (error) {
    if (isConflict(error)) return changeObject(client, type, name, to);
    throw error;
  }
}

/** Requests a state as a game does through its SDK server. Does nothing if the server is gone. */
export async function askForState(
  client: Pick<Client, "get" | "update">,
  name: string,
  state: GameServerState,
): Promise<void> {
  try {
    await changeObject(client, GAMESERVERS, name, (server) => ({ ...server, status: { ...server.status, state } }));
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}

/** A fleet whose template is identified by its image version. */
export function fleetOf(name: string, replicas: number, version = "1", more: Partial<Fleet["spec"]> = {}): Fleet {
  return {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name, namespace: "default" },
    spec: { replicas, template: templateOf(version), ...more },
  };
}

export function templateOf(version: string): Fleet["spec"]["template"] {
  return {
    spec: {
      ports: [{ name: "play", containerPort: 7777 }],
      health: { disabled: true },
      template: { spec: { containers: [{ name: "game", image: `game:${version}`, command: ["game"] }] } },
    },
  };
}

/** The version of a server or a template, from its game's image. */
export const versionOf = ({ spec }: Pick<GameServer, "spec">): string =>
  spec.template.spec.containers[0]?.image?.split(":")[1] ?? "";

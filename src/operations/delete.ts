/** Deleting objects, and finding the game servers that end with them. */

import { FLEET_LABEL, GAMESERVERSET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES, NODES, PODS } from "#api/core/resources.ts";
import { isJsonObject } from "#api/meta/json.ts";
import { isLabelValue } from "#api/meta/names.ts";
import { controllerOf, type KubeObject, type ResourceType } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { DeleteOptions, ListOptions, Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { waitsForPlayers } from "#rules/gameserver/player-wait.ts";
import { isResource, type ObjectAddress } from "./resources.ts";

/** Resolves to false if the object remains for now, because of a finalizer or a grace period. */
export async function deleteObject(
  transport: Transport,
  { resource, namespace, name }: ObjectAddress,
  options?: DeleteOptions & { readonly dryRun?: readonly ["All"] },
): Promise<boolean> {
  const response = await transport.exchange({
    method: "DELETE",
    path: pathOf(resource, namespace, name),
    ...(options && { body: { apiVersion: "v1", kind: "DeleteOptions", ...options } }),
  });
  return !(isJsonObject(response) && isJsonObject(response.metadata) && response.metadata.deletionTimestamp);
}

/** The objects that a deletion removes, directly or through their owners. Each is listed once. */
export interface Affected {
  readonly fleets: readonly Fleet[];
  readonly sets: readonly GameServerSet[];
  readonly servers: readonly GameServer[];
}

/** Makes no request for kinds whose deletion ends no game server. */
export async function affectedBy(client: Reader, objects: readonly ObjectAddress[]): Promise<Affected> {
  const parts: Partial<Affected>[] = [];
  const groups = Map.groupBy(objects, ({ resource, namespace }) => `${pathOf(resource, namespace)}`);
  for (const group of groups.values()) {
    const [{ resource, namespace }] = group as [ObjectAddress];
    parts.push(...(await affectedByKind(client, resource, namespace, new Set(group.map(({ name }) => name)))));
  }
  const unique = <T extends KubeObject>(items: readonly T[]): T[] => [
    ...new Map(items.map((item) => [item.metadata.uid, item])).values(),
  ];
  return {
    fleets: unique(parts.flatMap(({ fleets = [] }) => fleets)),
    sets: unique(parts.flatMap(({ sets = [] }) => sets)),
    servers: unique(parts.flatMap(({ servers = [] }) => servers)),
  };
}

async function affectedByKind(
  client: Reader,
  resource: ResourceType<KubeObject>,
  namespace: string,
  names: ReadonlySet<string>,
): Promise<readonly Partial<Affected>[]> {
  const list = async <T extends KubeObject>(type: ResourceType<T>, options: ListOptions): Promise<readonly T[]> =>
    (await unlessNotFound(listAll(client, type, options)))?.items ?? [];
  // One object is the usual case, and must not cost a list of the whole namespace.
  const [only] = names.size === 1 ? [...names].filter((name) => isLabelValue(name).length === 0) : [];
  const labelled = (label: string): ListOptions => ({ namespace, labelSelector: only && `${label}=${only}` });
  const named = async <T extends KubeObject>(type: ResourceType<T>): Promise<T[]> =>
    (await list(type, { namespace, fieldSelector: only && `metadata.name=${only}` })).filter(({ metadata }) =>
      names.has(metadata.name ?? ""),
    );
  // A user, an allocation or `allocationOverflow` can change a server's labels. Its set still counts it.
  const serversOf = async (sets: readonly GameServerSet[], label: string): Promise<GameServer[]> => {
    const found = ownedBy(sets, await list(GAMESERVERS, labelled(label)));
    const counted = sets.reduce((sum, { status }) => sum + (status?.replicas ?? 0), 0);
    const isComplete =
      !only || found.filter((each) => !isBeingDeleted(each) && !waitsForPlayers(each)).length >= counted;
    return isComplete ? found : ownedBy(sets, await list(GAMESERVERS, { namespace }));
  };

  if (isResource(resource, GAMESERVERS)) return [{ servers: await named(GAMESERVERS) }];
  // A server's Pod has the server's name.
  if (isResource(resource, PODS)) return [{ servers: (await named(GAMESERVERS)).filter((it) => !isDevelopment(it)) }];
  if (isResource(resource, GAMESERVERSETS)) {
    const sets = await named(GAMESERVERSETS);
    return [{ sets, servers: await serversOf(sets, GAMESERVERSET_LABEL) }];
  }
  if (isResource(resource, FLEETS)) {
    const fleets = await named(FLEETS);
    // A set can lose its label too, and there are few of them.
    const sets = ownedBy(fleets, await list(GAMESERVERSETS, { namespace }));
    return [{ fleets, sets, servers: await serversOf(sets, FLEET_LABEL) }];
  }
  if (isResource(resource, NAMESPACES))
    return Promise.all(
      [...names].map(async (name) => ({
        fleets: await list(FLEETS, { namespace: name }),
        sets: await list(GAMESERVERSETS, { namespace: name }),
        servers: await list(GAMESERVERS, { namespace: name }),
      })),
    );
  if (isResource(resource, NODES))
    return [{ servers: (await list(GAMESERVERS, {})).filter(({ status }) => names.has(status?.nodeName ?? "")) }];
  if (!isResource(resource, CUSTOM_RESOURCE_DEFINITIONS)) return [];
  const isDefinitionOf = ({ plural, group }: ResourceType<KubeObject>): boolean => names.has(`${plural}.${group}`);
  if (isDefinitionOf(GAMESERVERS)) return [{ servers: await list(GAMESERVERS, {}) }];
  if (!isDefinitionOf(GAMESERVERSETS) && !isDefinitionOf(FLEETS)) return [];
  const all = await list(GAMESERVERSETS, {});
  const sets = isDefinitionOf(GAMESERVERSETS) ? all : ownedBy(await list(FLEETS, {}), all);
  return [{ servers: ownedBy(sets, await list(GAMESERVERS, {})) }];
}

/** Labels are not enough: a development server has its fleet's label, but is not deleted with it. */
function ownedBy<T extends KubeObject>(owners: readonly KubeObject[], objects: readonly T[]): T[] {
  const uids = new Set(owners.map(({ metadata }) => metadata.uid));
  return objects.filter((object) => uids.has(controllerOf(object)?.uid ?? ""));
}

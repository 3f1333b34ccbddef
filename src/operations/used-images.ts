/** Which images a cluster still needs, and for which fleets. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet, FleetSpec } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { CONTROLLER_REVISIONS, PODS } from "#api/core/resources.ts";
import { controllerOf, type KubeObject, objectKey, type ResourceType } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { revisionsOf } from "#rules/fleet/rollout.ts";

export interface ImageUse {
  readonly image: string;
  /** As `NAMESPACE/NAME`. Undefined if the user belongs to no fleet. */
  readonly fleet: string | undefined;
}

/** The fleet of a set or a server, as `NAMESPACE/NAME`. */
export function fleetKeyOf({ metadata: { namespace, labels } }: KubeObject): string | undefined {
  const name = labels?.[FLEET_LABEL];
  return name === undefined ? undefined : objectKey({ metadata: { namespace, name } });
}

/** If a CRD was deleted, so were its objects. */
const itemsOf = async <T extends KubeObject>(client: Reader, type: ResourceType<T>): Promise<readonly T[]> =>
  (await unlessNotFound(client.list(type)))?.items ?? [];

const usesIn = (spec: PodSpec | undefined, fleet: string | undefined): ImageUse[] =>
  [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].map(({ image = "" }) => ({ image, fleet }));

export const templateUses = (fleet: Fleet, { template }: Pick<FleetSpec, "template"> = fleet.spec): ImageUse[] =>
  usesIn(template.spec.template.spec, objectKey(fleet));

/** All fleets, and the images of them, their older sets and their revisions. */
export async function fleetUses(client: Reader): Promise<{ fleets: readonly Fleet[]; uses: ImageUse[] }> {
  const [fleets, sets, stored] = await Promise.all([
    itemsOf(client, FLEETS),
    itemsOf(client, GAMESERVERSETS),
    itemsOf(client, CONTROLLER_REVISIONS),
  ]);
  const uids = new Set(fleets.map(({ metadata }) => metadata.uid));
  const owned = sets.filter(({ metadata: { ownerReferences = [] } }) =>
    ownerReferences.every(({ uid }) => uids.has(uid)),
  );
  const revisions = Map.groupBy(stored, (revision) => controllerOf(revision)?.uid);
  const uses = [
    ...fleets.flatMap((fleet) =>
      [fleet.spec, ...revisionsOf(fleet, revisions.get(fleet.metadata.uid) ?? [])].flatMap((each) =>
        templateUses(fleet, each),
      ),
    ),
    ...owned.flatMap((set) => usesIn(set.spec.template.spec.template.spec, fleetKeyOf(set))),
  ];
  return { fleets, uses };
}

/** The images of game servers and Pods, which can outlast their fleet. */
export async function serverUses(client: Reader): Promise<ImageUse[]> {
  const [servers, pods] = await Promise.all([itemsOf(client, GAMESERVERS), itemsOf(client, PODS)]);
  // A server's Pod has its name.
  const fleets = new Map(servers.map((server) => [objectKey(server), fleetKeyOf(server)]));
  return [
    ...servers.flatMap((server) => usesIn(server.spec.template.spec, fleetKeyOf(server))),
    ...pods.flatMap((pod) => usesIn(pod.spec, fleets.get(objectKey(pod)))),
  ];
}

const imagesIn = (uses: readonly ImageUse[]): Set<string> => new Set(uses.map(({ image }) => image));

export const usedImages = async (client: Reader): Promise<Set<string>> => imagesIn((await fleetUses(client)).uses);

export const serverImages = async (client: Reader): Promise<Set<string>> => imagesIn(await serverUses(client));

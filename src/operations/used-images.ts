/** Which images a cluster still needs. */
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { CONTROLLER_REVISIONS, PODS } from "#api/core/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { revisionsOf } from "#rules/fleet/rollout.ts";

/** If a CRD was deleted, so were its objects. */
const itemsOf = async <T extends KubeObject>(client: Reader, type: ResourceType<T>): Promise<readonly T[]> =>
  (await unlessNotFound(client.list(type)))?.items ?? [];

const imagesIn = (spec: PodSpec | undefined): string[] =>
  [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].map(({ image = "" }) => image);

/** The images of fleets, their older sets and their revisions. */
export async function usedImages(client: Reader): Promise<Set<string>> {
  const [living, sets, stored] = await Promise.all([
    itemsOf(client, FLEETS),
    itemsOf(client, GAMESERVERSETS),
    itemsOf(client, CONTROLLER_REVISIONS),
  ]);
  const revisions = living.flatMap((fleet) => revisionsOf(fleet, stored)).map((spec) => ({ spec }));
  const uids = new Set(living.map(({ metadata }) => metadata.uid));
  const owned = sets.filter(({ metadata: { ownerReferences = [] } }) =>
    ownerReferences.every(({ uid }) => uids.has(uid)),
  );
  return new Set([...living, ...owned, ...revisions].flatMap(({ spec }) => imagesIn(spec.template.spec.template.spec)));
}

/** The images of game servers and Pods, which can outlast their fleet. */
export async function serverImages(client: Reader): Promise<Set<string>> {
  const [servers, pods] = await Promise.all([itemsOf(client, GAMESERVERS), itemsOf(client, PODS)]);
  return new Set([...servers.map(({ spec }) => spec.template), ...pods].flatMap(({ spec }) => imagesIn(spec)));
}

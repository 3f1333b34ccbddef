/** What the image map says about the snapshots that tags stand for. */
import {
  declaredFolder,
  type ImageCommand,
  mappedCommand,
  mappingOf,
  type Snapshot,
  sourceFolder,
} from "#api/stadion/image-map.ts";
import { usersOf } from "../fleet-mappings.ts";
import type { Cluster } from "../planned-cluster.ts";
import { isSameFolder } from "./paths.ts";

/** A fleet as `NAMESPACE/NAME`, its image, and the folder that its manifest declares. */
export interface Declaration {
  readonly image: string;
  readonly fleet: string;
  readonly folder: string;
}

/** The mappings of a tag that are in use. `kept` is the one that the fleet or its folder has. */
export function taggedMappings(
  cluster: Cluster,
  { image, fleet, folder }: Declaration,
): { readonly used: readonly ImageCommand[]; readonly kept?: ImageCommand | undefined } {
  const shared = cluster.images[image];
  if (!shared) return { used: [] };
  const { declaring, following } = usersOf(cluster, image);
  const used = [...declaring.values(), ...(following.length > 0 ? [mappingOf(shared)] : [])];
  const own = following.includes(fleet) ? mappingOf(shared) : declaring.get(fleet);
  const kept =
    own ??
    used.find((each) => isSameFolder(sourceFolder(each), folder)) ??
    used.find((each) => isSameFolder(declaredFolder(each), folder));
  return { used, kept };
}

const isUser = ({ uses }: Cluster, fleet: string, image: string): boolean =>
  uses.some((use) => use.image === image && use.fleet === fleet);

/** True if the fleet, or one of its revisions, has this snapshot for the image. */
export const hasRun = (cluster: Cluster, fleet: string, image: string, id: string): boolean =>
  mappedCommand(cluster.images, image, fleet)?.snapshot?.id === id && isUser(cluster, fleet, image);

const snapshotsOf = (shared: ImageCommand): Snapshot[] =>
  [shared, ...Object.values(shared.fleets ?? {}).map(({ mapping }) => mapping)].flatMap((each) => each.snapshot ?? []);

/** The other image as which the files `id` were released from this folder, or to this fleet. Undefined if this image has them. */
export function earlierImage(cluster: Cluster, { image, fleet, folder }: Declaration, id: string): string | undefined {
  const known = Object.entries(cluster.images).filter(([, shared]) =>
    snapshotsOf(shared).some((each) => each.id === id),
  );
  if (known.some(([name]) => name === image)) return undefined;
  return known.findLast(
    ([name, shared]) =>
      (mappingOf(shared, fleet).snapshot?.id === id && isUser(cluster, fleet, name)) ||
      snapshotsOf(shared).some((each) => each.id === id && isSameFolder(each.source, folder)),
  )?.[0];
}

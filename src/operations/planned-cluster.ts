/** What decides which files a fleet runs. A plan starts from the stored state, and adds its own changes. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { objectKey } from "#api/meta/object.ts";
import type { ImageMap } from "#api/stadion/image-map.ts";
import type { Reader } from "#kube/client.ts";
import { fleetUses, type ImageUse } from "./used-images.ts";

export interface Cluster {
  readonly images: ImageMap;
  /** By `NAMESPACE/NAME`. */
  readonly fleets: ReadonlyMap<string, Fleet>;
  readonly uses: readonly ImageUse[];
}

/** `images` is the map as just read. So the fleet of another command is in the map, in the list, or in both. */
export async function readCluster(client: Reader, images: ImageMap): Promise<Cluster> {
  const { fleets, uses } = await fleetUses(client);
  return { images, fleets: new Map(fleets.map((fleet) => [objectKey(fleet), fleet])), uses };
}

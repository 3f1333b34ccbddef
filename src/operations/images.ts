import type { Fleet, FleetSpec } from "#api/agones/fleet/fleet.ts";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { Container } from "#api/core/pod.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { objectKey } from "#api/meta/object.ts";
import { isAlreadyExists, isConflict, unlessNotFound } from "#api/meta/status.ts";
import {
  IMAGE_MAP_NAME,
  IMAGE_MAP_NAMESPACE,
  type ImageCommand,
  type ImageMap,
  imageMapData,
  mappedCommand,
  readImageMap,
} from "#api/stadion/image-map.ts";
import type { Client, Reader } from "#kube/client.ts";

/** A Fleet, a set, or anything else with their template. */
interface Templated {
  readonly spec: Pick<FleetSpec, "template">;
}

export const imagesOf = ({ spec }: Templated): readonly string[] =>
  (spec.template.spec.template.spec?.containers ?? []).map(({ image = "" }) => image);

/** The game's container. Empty if the template has none. */
export function gameOf({ spec }: FleetSpec["template"]): Partial<Container> {
  return (spec && gameContainer(spec)) ?? {};
}

/** The mapping that a fleet's game starts with. */
export const fleetMapping = (
  map: ImageMap,
  fleet: Fleet,
  template: FleetSpec["template"] = fleet.spec.template,
): ImageCommand | undefined => mappedCommand(map, gameOf(template).image ?? "", objectKey(fleet));

/** True if a fleet's servers run whatever is in a folder when they start. */
export function runsInPlace(map: ImageMap, fleet: Fleet): boolean {
  const mapping = fleetMapping(map, fleet);
  return mapping !== undefined && !mapping.snapshot;
}

export async function loadImages(client: Reader): Promise<ImageMap> {
  return readImageMap(await storedMap(client));
}

/** Updates the image map, retrying on conflict. If `change` returns undefined, nothing is written. */
export async function changeImages(
  client: Client,
  change: (map: ImageMap) => ImageMap | undefined | Promise<ImageMap>,
): Promise<void> {
  for (;;) {
    const stored = await storedMap(client);
    const next = await change(readImageMap(stored));
    if (!next) return;
    const data = imageMapData(next);
    try {
      if (stored) await client.update(CONFIG_MAPS, { ...stored, data } as typeof stored);
      else {
        const metadata = { name: IMAGE_MAP_NAME, namespace: IMAGE_MAP_NAMESPACE };
        await client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata, data } as Parameters<
          typeof client.create
        >[1]);
      }
      return;
    } catch (error) {
      if (!isConflict(error) && !isAlreadyExists(error)) throw error;
    }
  }
}

async function storedMap(client: Reader) {
  return unlessNotFound(client.get(CONFIG_MAPS, IMAGE_MAP_NAMESPACE, IMAGE_MAP_NAME));
}

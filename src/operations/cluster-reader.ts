/** Reads who uses which image, for one command, without listing all fleets again for each of its manifests. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { CONTROLLER_REVISIONS } from "#api/core/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { ImageMap } from "#api/stadion/image-map.ts";
import type { Reader } from "#kube/client.ts";
import { systemClock } from "#runtime/clock.ts";
import { isKind } from "./apply-batch.ts";
import { fleetUses, type ImageUse, templateUses } from "./used-images.ts";

/** How long a change by another program can go unnoticed, if it leaves the image map alone. */
const MAX_AGE_MS = 5_000;

export interface Cluster {
  readonly images: ImageMap;
  /** By `NAMESPACE/NAME`. */
  readonly fleets: ReadonlyMap<string, Fleet>;
  readonly uses: readonly ImageUse[];
}

interface Listing {
  /** As this command last read or wrote it. */
  images: ImageMap;
  readonly fleets: Map<string, Fleet>;
  readonly uses: ImageUse[];
  readonly expiresAt: number;
  /** The fleets that this command may have changed since the last read. */
  readonly applied: { readonly namespace: string; readonly name: string }[];
}

export class ClusterReader {
  readonly #client: Reader;
  #listing: Listing | undefined;

  constructor(client: Reader) {
    this.#client = client;
  }

  /**
   * `images` is the map as just read. If another command has changed it, the fleets are listed again, so that the fleet of that
   * command is in one of the two.
   */
  async read(images: ImageMap): Promise<Cluster> {
    for (const { namespace, name } of this.#listing?.applied.splice(0) ?? []) {
      await unlessNotFound(this.#client.get(FLEETS, namespace, name)).then(
        (fleet) => this.saw(`${namespace}/${name}`, fleet),
        () => this.readAnew(images),
      );
    }
    const known = this.#listing;
    const isCurrent = known && systemClock.monotonic() < known.expiresAt && deepEqual(known.images, images);
    return isCurrent ? { ...known, images } : this.readAnew(images);
  }

  async readAnew(images: ImageMap): Promise<Cluster> {
    const { fleets, uses } = await fleetUses(this.#client);
    const byKey = new Map(fleets.map((fleet) => [objectKey(fleet), fleet]));
    this.#listing = { images, fleets: byKey, uses, expiresAt: systemClock.monotonic() + MAX_AGE_MS, applied: [] };
    return { ...this.#listing };
  }

  /** Records a fleet that has just been read, or is missing. Its earlier images stay in use, as they do in its revisions. */
  saw(key: string, fleet: Fleet | undefined): void {
    const known = this.#listing?.fleets.get(key);
    if (known && known.metadata.uid !== fleet?.metadata.uid) this.#listing = undefined;
    if (!fleet) return;
    this.#listing?.fleets.set(key, fleet);
    if (known?.metadata.generation !== fleet.metadata.generation) this.#listing?.uses.push(...templateUses(fleet));
  }

  /** Call it with the map that this command stores. */
  willStore(images: ImageMap): void {
    if (this.#listing) this.#listing.images = images;
  }

  willApply(manifest: KubeObject, defaultNamespace: string): void {
    const { namespace, name } = manifest.metadata;
    if (isKind(manifest, FLEETS) && name)
      this.#listing?.applied.push({ namespace: namespace || defaultNamespace, name });
    else if ([FLEETS, GAMESERVERSETS, CONTROLLER_REVISIONS].some((type) => isKind(manifest, type)))
      this.#listing = undefined;
  }
}

/**
 * Plans which files the fleets of one `apply` get on a local cluster. It writes nothing, and does not know whether the command is
 * a dry run. Each step sees the changes of the steps before it.
 */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import type { ImageMap } from "#api/stadion/image-map.ts";
import { isKind } from "./apply-batch.ts";
import { asksForCopy, type CommandInputs, fileOf } from "./declared-folder.ts";
import { StadionError } from "./errors.ts";
import type { MapChange } from "./fleet-mappings.ts";
import { mapLocalFolder } from "./local-folder.ts";
import type { Cluster } from "./planned-cluster.ts";
import { readSnapshot, type SnapshotFiles } from "./snapshots/store.ts";
import { templateUses } from "./used-images.ts";

export interface Message {
  readonly kind: "warned" | "noted";
  readonly text: string;
}

/** What happens before one manifest is applied. */
export interface Step {
  readonly messages: readonly Message[];
  /** If set, the manifest is not applied. */
  readonly refusal?: StadionError;
  readonly change?: MapChange | undefined;
  /** The image map after the step. */
  readonly images: ImageMap;
  /** The fleet as the step expects it before and after. Undefined for other kinds, and if the API server rejects the fleet. */
  readonly fleet?: { readonly before: Fleet | undefined; readonly next: Fleet };
}

/** Yields one step for each manifest. */
export async function* planApply(
  manifests: readonly KubeObject[],
  stored: Cluster,
  inputs: CommandInputs,
): AsyncGenerator<Step, void> {
  const cluster = { images: stored.images, fleets: new Map(stored.fleets), uses: [...stored.uses] };
  const planned = new Map<string, SnapshotFiles>();
  for (const manifest of manifests) {
    const messages: Message[] = [];
    const next = inputs.previews.get(manifest);
    const fleet = next && !(next instanceof StadionError) && { next, before: cluster.fleets.get(objectKey(next)) };
    const step = { messages, ...(fleet && { fleet }) };
    try {
      if (isKind(manifest, FLEETS)) asksForCopy(manifest);
      if (next instanceof StadionError) throw next;
      const change =
        next &&
        (await mapLocalFolder(manifest, next, cluster, {
          ...inputs,
          own: manifest,
          manifest: fileOf(manifest),
          readSnapshot: async (snapshot) => {
            const files = planned.get(snapshot.id);
            return files ? { ...files, snapshot } : readSnapshot(inputs.dataDir, snapshot);
          },
          warned: (text) => messages.push({ kind: "warned", text }),
          noted: (text) => messages.push({ kind: "noted", text }),
        }));
      cluster.images = change?.images ?? cluster.images;
      if (change?.build) planned.set(change.build.snapshot.id, change.build);
      if (next) cluster.fleets.set(objectKey(next), next);
      if (next) cluster.uses.push(...templateUses(next));
      yield { ...step, change, images: cluster.images };
    } catch (error) {
      if (!(error instanceof StadionError)) throw error;
      yield { ...step, refusal: error, images: cluster.images };
    }
  }
}

/** Carries out the plan of an `apply` on a local cluster, or only reports it for a dry run. */
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { NAMESPACES } from "#api/core/resources.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { StatusError, unlessNotFound } from "#api/meta/status.ts";
import { type ImageMap, LOCAL_COPY_ANNOTATION, LOCAL_FOLDER_ANNOTATION } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { Applied } from "./apply.ts";
import { ApplyBatch, isKind } from "./apply-batch.ts";
import { planApply, type Step } from "./apply-plan.ts";
import type { CommandInputs } from "./declared-folder.ts";
import type { DeletionWait } from "./deletion-wait.ts";
import { StadionError } from "./errors.ts";
import { changesOthers, withAppliedNow } from "./fleet-mappings.ts";
import { changeImages, loadImages } from "./images.ts";
import { readCluster } from "./planned-cluster.ts";
import { serverUses } from "./used-images.ts";

export interface PlanOptions {
  readonly namespace: string;
  readonly dryRun?: boolean;
  readonly warned: (warning: string) => void;
  readonly noted?: (note: string) => void;
  readonly deletions?: DeletionWait;
  readonly signal?: AbortSignal | undefined;
}

interface Connection {
  readonly client: Client;
  readonly transport: Transport;
  readonly dataDir: string;
}

const has = ({ metadata }: KubeObject, annotation: string): boolean => metadata.annotations?.[annotation] !== undefined;

/** Moves the fleets without a folder behind the last copied one, whose tag they may need. */
function foldersFirst(manifests: readonly KubeObject[]): KubeObject[] {
  const end = manifests.findLastIndex(({ metadata }) => metadata.annotations?.[LOCAL_COPY_ANNOTATION] === "true") + 1;
  const waits = (each: KubeObject): boolean => isKind(each, FLEETS) && !has(each, LOCAL_FOLDER_ANNOTATION);
  const head = manifests.slice(0, end);
  return [...head.filter((each) => !waits(each)), ...head.filter(waits), ...manifests.slice(end)];
}

/** A step that another program or a failure has made stale is not carried out. The rest of the command is then planned again. */
export class PlannedApply {
  /** In the order in which they must be applied. */
  readonly manifests: readonly KubeObject[];
  readonly #client: Client;
  readonly #options: PlanOptions;
  readonly #previewer: ApplyBatch;
  readonly #previews = new Map<KubeObject, Fleet | StadionError>();
  readonly #inputs: Omit<CommandInputs, "serverUses">;
  #steps: AsyncGenerator<Step, void> | undefined;
  #done = 0;
  /** As this command has last read or written it. */
  #stored: ImageMap = {};
  #planned: ImageMap = {};

  constructor({ client, transport, dataDir }: Connection, manifests: readonly KubeObject[], options: PlanOptions) {
    const { namespace, deletions, signal } = options;
    this.manifests = foldersFirst(manifests);
    this.#client = client;
    this.#options = options;
    this.#previewer = new ApplyBatch(transport, manifests, namespace, { dryRun: true, deletions });
    this.#inputs = { client, dataDir, signal, previews: this.#previews, scans: new Map(), builds: new Map() };
  }

  /** The image map after the steps so far. */
  get images(): ImageMap {
    return this.#planned;
  }

  /** Takes the next step, and then calls `apply` for its manifest. Call it once for each of `manifests`, also after it has rejected. */
  async next(apply: () => Promise<Applied>): Promise<Applied> {
    const [index, { dryRun }] = [this.#done++, this.#options];
    const steps = this.#steps ?? (await this.#plan(index));
    // Unless the step succeeds, the later ones must not count on it.
    this.#steps = undefined;
    let taken = { steps, step: (await steps.next()).value as Step };
    for (let isFresh = false; !dryRun && !(await this.#store(taken.step, isFresh)); isFresh = true) {
      await this.#preview(this.manifests[index] as KubeObject);
      const again = await this.#plan(index);
      taken = { steps: again, step: (await again.next()).value as Step };
    }
    const { messages, refusal, fleet, images } = taken.step;
    for (const { kind, text } of messages) this.#options[kind]?.(text);
    this.#planned = images;
    if (refusal || !fleet) this.#steps = taken.steps;
    if (refusal) throw refusal;
    const applied = await apply();
    this.#steps = taken.steps;
    return applied;
  }

  async #plan(from: number): Promise<AsyncGenerator<Step, void>> {
    const client = this.#client;
    const fleets = this.manifests.filter((each) => isKind(each, FLEETS));
    let images = fleets.length > 0 ? await loadImages(client) : {};
    // A fleet that declares no folder may have an entry to give up, or get a snapshot that needs checking.
    const hasFolders =
      this.#previews.size > 0 ||
      fleets.some((each) => has(each, LOCAL_FOLDER_ANNOTATION)) ||
      Object.values(images).some((mapping) => mapping.fleets ?? mapping.copiedFromManifest);
    if (hasFolders && this.#previews.size === 0) {
      for (const manifest of this.manifests.slice(from)) await this.#preview(manifest);
      // A preview may have waited for a deletion.
      images = await loadImages(client);
    }
    this.#stored = images;
    const cluster = hasFolders ? await readCluster(client, images) : { images, fleets: new Map(), uses: [] };
    let servers: ReturnType<typeof serverUses> | undefined;
    const inputs = { ...this.#inputs, serverUses: () => (servers ??= serverUses(client)) };
    return planApply(this.manifests.slice(from), cluster, inputs);
  }

  /** Asks the API server what it would store. A fleet that it rejects gets no preview, and applying it reports the error. */
  async #preview(manifest: KubeObject): Promise<void> {
    const isFleet = isKind(manifest, FLEETS);
    if (!isFleet && !isKind(manifest, NAMESPACES)) return;
    try {
      const { object } = await this.#previewer.preview(manifest);
      if (isFleet) this.#previews.set(manifest, object as unknown as Fleet);
    } catch (error) {
      if (error instanceof StatusError) this.#previews.delete(manifest);
      else if (error instanceof StadionError && error.code === "Refused") this.#previews.set(manifest, error);
      else throw error;
    }
  }

  /** Stores a step's snapshot and mapping. Resolves with false if the step is stale. */
  async #store({ fleet, change }: Step, isFresh: boolean): Promise<boolean> {
    if (!fleet) return true;
    await change?.build?.keep();
    // Another program may have just made a fleet depend on a mapping that would change.
    if (change && !isFresh && changesOthers(this.#stored, change.images)) return false;
    const { namespace = "", name } = fleet.next.metadata;
    const current = name ? await unlessNotFound(this.#client.get(FLEETS, namespace, name)) : undefined;
    if (current?.metadata.uid !== fleet.before?.metadata.uid) return false;
    if (!semanticEqual(current?.spec.template, fleet.before?.spec.template)) return false;
    const [expected, wanted] = [this.#stored, change && withAppliedNow(change)];
    let isCurrent = false;
    await changeImages(this.#client, (stored) => {
      isCurrent = deepEqual(stored, expected);
      return isCurrent ? wanted : undefined;
    });
    if (wanted) this.#stored = wanted;
    return isCurrent;
  }
}

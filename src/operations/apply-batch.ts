/** Applies the manifests of one command or call, with checks and errors that need to know all of them. */

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment, isInSet, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { GAMESERVERALLOCATIONS } from "#api/allocation/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES } from "#api/core/resources.ts";
import { deepEqual, semanticEqual } from "#api/meta/equality.ts";
import { isJsonObject, type JsonObject } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { isAlreadyExists, isForbidden, isNotFound } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { nearestWord } from "#runtime/nearest-word.ts";
import { type Applied, type ApplyOptions, applyManifest, lastApplied } from "./apply.ts";
import { scales } from "./autoscalers.ts";
import { StadionError } from "./errors.ts";
import { explainRejection } from "./manifest-errors/explain.ts";
import { findField } from "./manifest-errors/field-path.ts";
import { type AnyResource, Resources, UnknownKindError } from "./resources.ts";

export const isKind = ({ apiVersion, kind }: KubeObject, type: Pick<AnyResource, "group" | "kind">): boolean =>
  kind === type.kind && (apiVersion.includes("/") ? apiVersion.split("/")[0] : "") === type.group;

const fleetNameOf = (autoscaler: KubeObject): string | undefined =>
  (autoscaler as { spec?: { fleetName?: string } }).spec?.fleetName;

/** The fields of a GameServer's spec from which its Pod is built. */
const POD_FIELDS = ["template", "container", "ports", "health", "sdkServer", "scheduling", "eviction"] as const;

interface Definition {
  readonly spec: {
    readonly group: string;
    readonly scope: string;
    readonly names: { readonly kind: string; readonly plural: string };
    readonly versions: readonly { readonly name: string }[];
  };
}

export class ApplyBatch {
  readonly #transport: Transport;
  readonly #resources: Resources;
  readonly #manifests: readonly KubeObject[];
  readonly #namespace: string;
  readonly #options: ApplyOptions;
  /** The names of stored and listed fleets, by namespace. `undefined` if they cannot be read. */
  readonly #fleets = new Map<string, Promise<ReadonlySet<string> | undefined>>();
  /** What a dry run has accepted so far, which the server does not know. */
  readonly #previewed = new Map<string, KubeObject>();
  readonly #definitions: Definition[] = [];

  constructor(transport: Transport, manifests: readonly KubeObject[], namespace: string, options: ApplyOptions) {
    this.#transport = transport;
    this.#resources = new Resources(transport);
    this.#manifests = manifests;
    this.#namespace = namespace;
    this.#options = options;
  }

  /** Call it for each manifest in order. Throws `ManifestError` if the server rejects the manifest. */
  async apply(manifest: KubeObject): Promise<Applied> {
    const applying = this.#options.dryRun ? this.preview(manifest) : this.#send(manifest);
    const applied = await applying.catch(async (error: unknown) => {
      throw await explainRejection(error, manifest, this.#resources);
    });
    this.#checkEmptyValues(manifest);
    if (isKind(manifest, FLEETAUTOSCALERS)) await this.#checkFleetName(manifest);
    if (isKind(manifest, FLEETS)) await this.#checkReplicas(manifest, applied);
    if (isKind(manifest, GAMESERVERS)) this.#checkServer(applied);
    return applied;
  }

  #send(manifest: KubeObject, onlyNew = false): Promise<Applied> {
    const options = { ...this.#options, onlyNew, keepsSize: this.#hasAutoscaler(manifest) };
    return applyManifest(this.#transport, manifest, this.#namespace, this.#resources, options);
  }

  /** The cluster keeps a fleet's size only for a stored autoscaler, and one in this batch may follow its fleet. */
  #hasAutoscaler(fleet: KubeObject): boolean {
    const targets = (each: KubeObject): boolean =>
      fleetNameOf(each) === fleet.metadata.name && this.#namespaceOf(each) === this.#namespaceOf(fleet);
    return isKind(fleet, FLEETS) && this.#manifests.some((each) => targets(each) && isKind(each, FLEETAUTOSCALERS));
  }

  #namespaceOf({ metadata }: KubeObject): string {
    return metadata.namespace || this.#namespace;
  }

  /** What the server would store, after the manifests that were previewed before. Needs the option `dryRun`. */
  async preview(manifest: KubeObject): Promise<Applied> {
    if (isKind(manifest, GAMESERVERALLOCATIONS)) await this.#checkAllocationPreview(manifest);
    const applied = await this.#send(manifest).catch((error: unknown) => this.#previewDependent(manifest, error));
    const { name } = manifest.metadata;
    if (name === undefined || isKind(manifest, GAMESERVERALLOCATIONS)) return applied;
    if (isKind(manifest, CUSTOM_RESOURCE_DEFINITIONS)) this.#definitions.push(manifest as unknown as Definition);
    const key = pathOf(applied.resource, this.#namespaceOf(manifest), name);
    const earlier = this.#previewed.get(key);
    this.#previewed.set(key, manifest);
    if (!earlier) return applied;
    const isSame = deepEqual(earlier as unknown as JsonObject, manifest as unknown as JsonObject);
    return { ...applied, outcome: isSame ? "unchanged" : "configured" };
  }

  /** Accepts an object whose namespace or definition an earlier manifest would have created. Rethrows other errors. */
  async #previewDependent(manifest: KubeObject, error: unknown): Promise<Applied> {
    const namespace = this.#namespaceOf(manifest);
    const created = (resource: AnyResource): Applied => {
      const metadata = { ...manifest.metadata, ...(resource.namespaced && { namespace }) };
      return { object: { ...manifest, metadata } as unknown as JsonObject, outcome: "created", resource };
    };
    const skipValidation = (missing: string): void =>
      this.#options.warned?.(
        `${manifest.kind} "${manifest.metadata.name}" was not validated, because ${missing} does not exist yet`,
      );
    const defined = error instanceof UnknownKindError && this.#definedResource(manifest);
    if (defined) {
      skipValidation("its definition");
      return created(defined);
    }
    const lacksNamespace = isNotFound(error) && error.status.details?.kind === NAMESPACES.plural;
    if (!lacksNamespace || !this.#previewed.has(pathOf(NAMESPACES, undefined, namespace))) throw error;
    // The server validates an object before it finds that the name is taken.
    const elsewhere = { ...manifest, metadata: { ...manifest.metadata, namespace: "default" } };
    await this.#send(elsewhere, true).catch((rejection: unknown) => {
      if (isForbidden(rejection)) skipValidation(`namespace ${namespace}`);
      else if (!isAlreadyExists(rejection)) throw rejection;
    });
    return created(await this.#resources.of(manifest));
  }

  #definedResource({ apiVersion, kind }: KubeObject): AnyResource | undefined {
    for (const { spec } of this.#definitions) {
      const { group, names, scope, versions } = spec;
      const version = versions.find(({ name }) => `${group}/${name}` === apiVersion)?.name;
      if (!version || names.kind !== kind) continue;
      const type = { group, version, kind, plural: names.plural, namespaced: scope === "Namespaced" };
      return { ...type, decode: (json) => json as unknown as KubeObject, names: [], subresources: [], verbs: [] };
    }
    return undefined;
  }

  /** An aggregated API that does not know `dryRun` would ignore it, and allocate a server. */
  async #checkAllocationPreview(manifest: KubeObject): Promise<void> {
    await this.#resources.of(manifest);
    const document = await this.#resources.openApi(manifest.apiVersion);
    if (!JSON.stringify(document?.paths ?? {}).includes('"dryRun"'))
      throw new StadionError("Refused", "this cluster's allocation API does not declare support for dry runs");
  }

  /** A patch removes such a key, and a creation stores an empty string or fails, depending on the server. */
  #checkEmptyValues(manifest: KubeObject): void {
    for (const field of ["metadata", "spec.template.metadata"].flatMap((at) => [`${at}.labels`, `${at}.annotations`])) {
      const { value } = findField(manifest as unknown as JsonObject, field);
      for (const [key, member] of Object.entries(isJsonObject(value) ? value : {}))
        if (member === null)
          this.#options.warned?.(
            `${manifest.kind} "${manifest.metadata.name}": ${field}[${key}] has no value: write "" for an empty string, or remove the key`,
          );
    }
  }

  async #checkReplicas(fleet: KubeObject, { object, resized }: Applied): Promise<void> {
    const { spec } = fleet as Partial<Fleet>;
    const runsOneGame = spec?.replicas === 1 && spec.strategy?.type === "Recreate" && !this.#hasAutoscaler(fleet);
    const shrinks = resized && resized.to <= resized.from;
    if (!shrinks && !runsOneGame) return;
    const path = pathOf(FLEETAUTOSCALERS, this.#namespaceOf(fleet));
    // The fleet has been applied, so this must not fail the command.
    const stored = await this.#transport.exchange({ method: "GET", path }).catch(() => ({ items: [] }));
    const { items } = stored as unknown as { items: readonly FleetAutoscaler[] };
    const autoscaler = items.find((each) => scales(each, object as unknown as KubeObject));
    if (runsOneGame && autoscaler && autoscaler.spec.policy.buffer?.maxReplicas !== 1)
      this.#options.warned?.(
        `Fleet "${fleet.metadata.name}": spec.replicas is 1, but FleetAutoscaler "${autoscaler.metadata.name}" can add servers. If they would overwrite each other's save, delete that autoscaler and apply again`,
      );
    else if (shrinks && (autoscaler || this.#hasAutoscaler(fleet)))
      this.#options.warned?.(
        `Fleet "${fleet.metadata.name}": spec.replicas shrinks it from ${resized.from} to ${resized.to}, which removes idle servers until its autoscaler adds them again. Remove spec.replicas from the manifest`,
      );
  }

  #checkServer({ object, before }: Applied): void {
    const server = object as unknown as GameServer;
    if (before && isTerminal(server) && !isInSet(server)) {
      this.#options.warned?.(
        `GameServer "${server.metadata.name}" is ${server.status?.state}: it has ended for good, and applying it does not restart it. Delete the server and apply it again, or use a Fleet`,
      );
      return;
    }
    if (!before || isDevelopment(server)) return;
    const differs = (field: string, a: JsonObject, b: JsonObject): boolean =>
      !semanticEqual((a.spec as JsonObject | undefined)?.[field], (b.spec as JsonObject | undefined)?.[field]);
    // The manifests are compared too, because an unchanged one drops the defaults inside a list.
    const changed = POD_FIELDS.filter(
      (field) => differs(field, before, object) && differs(field, lastApplied(before), lastApplied(object)),
    );
    if (changed.length > 0)
      this.#options.warned?.(
        `GameServer "${server.metadata.name}": the change to spec.${changed.join(", spec.")} does not reach its Pod. Delete the server and apply it again, or use a Fleet`,
      );
  }

  async #checkFleetName(autoscaler: KubeObject): Promise<void> {
    const namespace = this.#namespaceOf(autoscaler);
    const fleetName = fleetNameOf(autoscaler);
    if (!this.#fleets.has(namespace)) this.#fleets.set(namespace, this.#fleetNames(namespace));
    const names = await this.#fleets.get(namespace);
    if (!fleetName || !names || names.has(fleetName)) return;
    const meant = nearestWord(fleetName, [...names]);
    this.#options.warned?.(
      `FleetAutoscaler "${autoscaler.metadata.name}": spec.fleetName ${JSON.stringify(fleetName)} matches no fleet in namespace ${namespace}${meant ? `: did you mean ${meant}?` : ""}`,
    );
  }

  /** Includes the fleets of this batch, which may follow their autoscalers. */
  async #fleetNames(namespace: string): Promise<ReadonlySet<string> | undefined> {
    const listed = this.#manifests.filter((each) => isKind(each, FLEETS) && this.#namespaceOf(each) === namespace);
    try {
      const stored = await this.#transport.exchange({ method: "GET", path: pathOf(FLEETS, namespace) });
      const { items } = stored as unknown as { items: readonly KubeObject[] };
      return new Set([...items, ...listed].map(({ metadata }) => String(metadata.name)));
    } catch {
      // The autoscaler has been applied, so this must not fail the command.
      return undefined;
    }
  }
}

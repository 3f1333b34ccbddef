/** Reads what `describe` shows beside an object. */
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { EVENTS, PODS } from "#api/core/resources.ts";
import { controllerOf, type KubeObject, type ResourceType } from "#api/meta/object.ts";
import { isForbidden, unlessNotFound } from "#api/meta/status.ts";
import type { ListOptions, Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { scales } from "#operations/autoscalers.ts";
import { affectedBy } from "#operations/delete.ts";
import { type AnyResource, isResource } from "#operations/resources.ts";

/** A member is absent if it does not apply to the kind, or may not be read. */
export interface Related {
  readonly autoscalers?: readonly FleetAutoscaler[] | undefined;
  readonly sets?: readonly GameServerSet[] | undefined;
  readonly servers?: readonly GameServer[] | undefined;
  readonly pod?: Pod | undefined;
  /** Of the object, and of its autoscalers, sets and Pod. */
  readonly events?: readonly Event[] | undefined;
}

/** With more objects than this, one list of the whole namespace is cheaper than one for each object. */
const MAX_SEPARATE_LISTS = 5;

export class RelatedObjects {
  readonly #client: Reader;
  readonly #isMany: boolean;
  readonly #warn: (message: string) => void;
  readonly #warned = new Set<string>();
  readonly #lists = new Map<string, Promise<ReadonlyMap<unknown, readonly KubeObject[]>>>();

  /** `count` is the number of objects that will be described. */
  constructor(client: Reader, count: number, warn: (message: string) => void) {
    this.#client = client;
    this.#isMany = count > MAX_SEPARATE_LISTS;
    this.#warn = warn;
  }

  async of(resource: AnyResource, object: KubeObject): Promise<Related> {
    const client = this.#client;
    const { namespace = "", name = "" } = object.metadata;
    const isFleet = isResource(resource, FLEETS);
    const [autoscalers, owned, pod] = await Promise.all([
      isFleet ? this.#ifAllowed("autoscalers", this.#autoscalersOf(object)) : undefined,
      isFleet || isResource(resource, GAMESERVERSETS)
        ? this.#ifAllowed("sets and game servers", this.#ownedBy(resource, object))
        : undefined,
      isResource(resource, GAMESERVERS)
        ? this.#ifAllowed("Pods", unlessNotFound(client.get(PODS, namespace, name)))
        : undefined,
    ]);
    const found = { autoscalers, sets: isFleet ? owned?.sets : undefined, servers: owned?.servers, pod };
    const subjects = [object, ...(found.autoscalers ?? []), ...(found.sets ?? []), ...(pod ? [pod] : [])];
    const events = await this.#ifAllowed("events", Promise.all(subjects.map((subject) => this.#eventsOf(subject))));
    return { ...found, events: events?.flat() };
  }

  async #autoscalersOf(fleet: KubeObject): Promise<readonly FleetAutoscaler[]> {
    const { namespace, name } = fleet.metadata;
    const byFleet = await this.#listOnce(FLEETAUTOSCALERS, { namespace }, ({ spec }) => spec.fleetName);
    return (byFleet.get(name) ?? []).filter((autoscaler) => scales(autoscaler, fleet));
  }

  async #ownedBy(resource: AnyResource, object: KubeObject): Promise<Related> {
    const { namespace = "", name = "" } = object.metadata;
    if (!this.#isMany) return affectedBy(this.#client, [{ resource, namespace, name }]);
    const owned = async <T extends KubeObject>(type: ResourceType<T>, owners: readonly KubeObject[]): Promise<T[]> => {
      const byOwner = await this.#listOnce(type, { namespace }, (each) => controllerOf(each)?.uid);
      return owners.flatMap(({ metadata }) => byOwner.get(metadata.uid) ?? []);
    };
    const sets = isResource(resource, FLEETS) ? await owned(GAMESERVERSETS, [object]) : undefined;
    return { sets, servers: await owned(GAMESERVERS, sets ?? [object]) };
  }

  async #eventsOf({ kind, metadata: { namespace = "", name, uid } }: KubeObject): Promise<readonly Event[]> {
    const fieldSelector = this.#isMany ? undefined : `involvedObject.name=${name?.replace(/[\\,=]/g, "\\$&")}`;
    const byUid = await this.#listOnce(EVENTS, { namespace, fieldSelector }, (event) => event.involvedObject.uid);
    // The kubelet uses a node's name as its UID.
    return (kind === "Node" ? [uid, name] : [uid]).flatMap((key) => byUid.get(key) ?? []);
  }

  /** Each type must always get the same `keyOf`. */
  #listOnce<T extends KubeObject>(
    type: ResourceType<T>,
    options: ListOptions,
    keyOf: (object: T) => unknown,
  ): Promise<ReadonlyMap<unknown, readonly T[]>> {
    const key = JSON.stringify([type.plural, options]);
    const groups =
      this.#lists.get(key) ?? listAll(this.#client, type, options).then(({ items }) => Map.groupBy(items, keyOf));
    this.#lists.set(key, groups);
    return groups as Promise<ReadonlyMap<unknown, readonly T[]>>;
  }

  async #ifAllowed<T>(what: string, request: Promise<T>): Promise<T | undefined> {
    try {
      return await request;
    } catch (error) {
      if (!isForbidden(error)) throw error;
      if (!this.#warned.has(what)) this.#warn(`no permission to read ${what}`);
      this.#warned.add(what);
      return undefined;
    }
  }
}

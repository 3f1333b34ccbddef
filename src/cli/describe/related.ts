/** Reads what `describe` shows beside an object. */
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { Event } from "#api/core/event.ts";
import type { Pod } from "#api/core/pod.ts";
import { EVENTS, PODS } from "#api/core/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { isForbidden, unlessNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { autoscalersOf } from "#operations/autoscalers.ts";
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

/** With more objects than this, one list of a namespace's events is cheaper than one for each object. */
const MAX_SEPARATE_LISTS = 5;

export class RelatedObjects {
  readonly #client: Reader;
  readonly #count: number;
  readonly #warn: (message: string) => void;
  readonly #warned = new Set<string>();
  readonly #events = new Map<string, Promise<readonly Event[]>>();

  /** `count` is the number of objects that will be described. */
  constructor(client: Reader, count: number, warn: (message: string) => void) {
    this.#client = client;
    this.#count = count;
    this.#warn = warn;
  }

  async of(resource: AnyResource, object: KubeObject): Promise<Related> {
    const client = this.#client;
    const { namespace = "", name = "" } = object.metadata;
    const isFleet = isResource(resource, FLEETS);
    const [autoscalers, owned, pod] = await Promise.all([
      isFleet ? this.#ifAllowed("autoscalers", autoscalersOf(client, [object])) : undefined,
      isFleet || isResource(resource, GAMESERVERSETS)
        ? this.#ifAllowed("sets and game servers", affectedBy(client, [{ resource, namespace, name }]))
        : undefined,
      isResource(resource, GAMESERVERS)
        ? this.#ifAllowed("Pods", unlessNotFound(client.get(PODS, namespace, name)))
        : undefined,
    ]);
    const found = {
      autoscalers: autoscalers?.get(object),
      sets: isFleet ? owned?.sets : undefined,
      servers: owned?.servers,
      pod,
    };
    const subjects = [object, ...(found.autoscalers ?? []), ...(found.sets ?? []), ...(pod ? [pod] : [])];
    const events = await this.#ifAllowed("events", Promise.all(subjects.map((subject) => this.#eventsOf(subject))));
    return { ...found, events: events?.flat() };
  }

  async #eventsOf({ kind, metadata: { namespace = "", name, uid } }: KubeObject): Promise<readonly Event[]> {
    const fieldSelector =
      this.#count > MAX_SEPARATE_LISTS ? undefined : `involvedObject.name=${name?.replace(/[\\,=]/g, "\\$&")}`;
    const key = `${namespace}/${fieldSelector}`;
    const events = this.#events.getOrInsertComputed(key, () =>
      listAll(this.#client, EVENTS, { namespace, fieldSelector }).then(({ items }) => items),
    );
    // The kubelet uses a node's name as its UID.
    return (await events).filter(({ involvedObject: it }) => it.uid === uid || (kind === "Node" && it.uid === name));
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

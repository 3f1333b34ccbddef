/** The support dashboard's watches. They are the same for any number of visitors, whatever their pages. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Event } from "#api/core/event.ts";
import { CONTROLLER_REVISIONS, type ControllerRevision, EVENTS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Cluster } from "#diagnosis/checks.ts";
import { Source } from "#diagnosis/watch/source.ts";
import type { Clock } from "#runtime/clock.ts";
import { type Caches, ClusterCache } from "../cluster-cache.ts";
import type { Readers } from "../view-query.ts";

/** A namespace's cache, which also watches what a page of `stadion dashboard` watches for itself. */
class NamespaceCache extends ClusterCache {
  readonly readers: Readers;

  constructor(cluster: Cluster, clock: Clock, namespace: string) {
    super(cluster, clock, namespace);
    const scope = { namespace, clock };
    const events = new Source(cluster.client, EVENTS, { ...scope, transform: trimEvent });
    const revisions: Source<ControllerRevision> = new Source(cluster.client, CONTROLLER_REVISIONS, {
      ...scope,
      labelSelector: FLEET_LABEL,
    });
    events.informer.addIndex("uid", ({ involvedObject }) => [involvedObject.uid ?? ""]);
    for (const { informer } of [events, revisions]) void informer.run(this.signal);
    this.readers = { eventsOf: (uid) => events.lister.byIndex("uid", uid), historyOf: () => revisions };
  }

  /** Nodes are out of reach by design, so a visitor is not told to ask for them. */
  override get forbidden(): string[] {
    return super.forbidden.filter((plural) => plural !== this.nodes.plural);
  }
}

/** A busy namespace has many events, so each keeps only what the pages show. */
function trimEvent(event: Event): Event {
  const { apiVersion, kind, involvedObject, type, reason, message, count, series } = event;
  const { firstTimestamp, lastTimestamp, eventTime } = event;
  const { namespace, name, uid, resourceVersion, creationTimestamp } = event.metadata;
  return {
    ...{ apiVersion, kind, type, reason, message, count, series, firstTimestamp, lastTimestamp, eventTime },
    metadata: { namespace, name, uid, resourceVersion, creationTimestamp },
    involvedObject: { kind: involvedObject.kind, uid: involvedObject.uid },
  };
}

/** Watches each namespace from the start, so that it sees the ends that no visitor is waiting for. */
export class NamespaceCaches implements Caches {
  readonly restricted = true;
  readonly namespaces: readonly string[];
  readonly #caches: ReadonlyMap<string, NamespaceCache>;

  constructor(cluster: Cluster, clock: Clock, namespaces: readonly string[]) {
    this.namespaces = [...new Set(namespaces)];
    this.#caches = new Map(this.namespaces.map((name) => [name, new NamespaceCache(cluster, clock, name)]));
  }

  for(namespace: string): NamespaceCache {
    const cache = this.#caches.get(namespace);
    if (!cache) throw statusError("Forbidden", notShown(namespace));
    return cache;
  }

  stop(): void {
    for (const cache of this.#caches.values()) cache.stop();
  }
}

export const notShown = (namespace: string): string => `This dashboard does not show namespace ${namespace}`;

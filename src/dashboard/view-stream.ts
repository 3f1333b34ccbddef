/** Streams a view as server-sent events. Each event replaces the last, so a slow page skips states instead of queueing them. */

import { FLEET_LABEL } from "#api/agones/constants.ts";
import { CONFIG_MAPS, CONTROLLER_REVISIONS, EVENTS } from "#api/core/resources.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { byName } from "#api/meta/object-order.ts";
import { isForbidden, isNotFound } from "#api/meta/status.ts";
import { IMAGE_MAP_NAME, IMAGE_MAP_NAMESPACE, readImageMap } from "#api/stadion/image-map.ts";
import { describeStoreFailure } from "#diagnosis/allocations/decide-store-failure.ts";
import { Source } from "#diagnosis/watch/source.ts";
import { describeApiFailure } from "#kube/api-failure.ts";
import type { ListOptions } from "#kube/client.ts";
import { revisionSelector } from "#rules/fleet/rollout.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { ClusterCache } from "./cluster-cache.ts";
import { ownClusterName } from "./clusters.ts";
import { explain } from "./errors.ts";
import { fleetsView, fleetView, overviewView } from "./fleet-views.ts";
import { matchesView, matchView } from "./match-views.ts";
import type { Backend } from "./options.ts";
import { type Frame, MAX_CHOICES, type View } from "./protocol.ts";
import { serverView } from "./server-page.ts";
import { endedView, fallbacksOf, serversView } from "./server-views.ts";
import { refOf } from "./summaries.ts";
import type { Readers, ViewContext, ViewQuery } from "./view-query.ts";

const REFRESH_MS = 500;
/** Lets the page tell a quiet cluster from a lost connection. */
const HEARTBEAT_MS = 2000;

type Selectors = Pick<ListOptions, "namespace" | "fieldSelector" | "labelSelector">;

const IMAGE_MAP: Selectors = { namespace: IMAGE_MAP_NAMESPACE, fieldSelector: `metadata.name=${IMAGE_MAP_NAME}` };

/** The page has watches of its own, for as long as its view reads them. */
export function streamView(backend: Backend, query: ViewQuery, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const { caches, client, clock } = backend;
  const watches = new Map<string, { readonly source: Source<KubeObject>; readonly stop: AbortController }>();
  const used = new Set<string>();
  const watch = <T extends KubeObject>(type: ResourceType<T>, selectors: Selectors): Source<T> => {
    const key = JSON.stringify([type.plural, selectors]);
    used.add(key);
    const known = watches.get(key);
    if (known) return known.source as Source<T>;
    const source = new Source(client, type, { namespace: query.namespace, ...selectors, clock });
    const stop = new AbortController();
    watches.set(key, { source, stop });
    void source.informer.run(AbortSignal.any([signal, stop.signal]));
    return source;
  };
  const readers: Readers = {
    eventsOf: (uid) => watch(EVENTS, { fieldSelector: `involvedObject.uid=${uid}` }).lister.list(),
    historyOf: (fleet) => watch(CONTROLLER_REVISIONS, { labelSelector: fleet ? revisionSelector(fleet) : FLEET_LABEL }),
    images: backend.isLocal ? () => readImageMap(watch(CONFIG_MAPS, IMAGE_MAP).lister.list()[0]) : undefined,
  };
  const next = (): Snapshot => {
    const namespace = query.namespace || (caches.restricted || query.view === "allocate" ? backend.namespace : "");
    const cache = caches.for(namespace);
    const frame = buildFrame(backend, cache, { ...query, namespace }, readers);
    for (const [key, { stop }] of watches) {
      if (used.delete(key)) continue;
      stop.abort();
      watches.delete(key);
    }
    return { frame, cache };
  };
  return streamFrames(clock, next, signal);
}

/** A frame, and the cache that it was built from. */
interface Snapshot {
  readonly frame: Frame;
  readonly cache: ClusterCache;
}

export async function* streamFrames(
  clock: Clock,
  next: () => Snapshot,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let sentAt = clock.monotonic();
  for (let sent = ""; !signal.aborted;) {
    const { frame, cache } = next();
    const wasSettled = cache.isSettled;
    const json = JSON.stringify(frame);
    if (json !== sent || clock.monotonic() - sentAt >= HEARTBEAT_MS) {
      yield Buffer.from(json === sent ? ":\n\n" : `data: ${json}\n\n`);
      sentAt = clock.monotonic();
    }
    sent = json;
    const pause = clock.sleep(REFRESH_MS, signal).catch(() => {});
    await (wasSettled ? pause : Promise.race([pause, cache.settled]));
  }
}

export function buildFrame(backend: Backend, cache: ClusterCache, query: ViewQuery, readers: Readers): Frame {
  const { caches, clock, cluster, commandPrefix, readOnly, isLocal = false } = backend;
  const { outage } = cache;
  const { storeFailure } = cache.checks;
  return {
    cluster: ownClusterName(cache) ?? cluster,
    commandPrefix,
    readOnly,
    restricted: caches.restricted,
    namespace: query.namespace,
    namespaces: [...new Set([backend.namespace, ...caches.namespaces])].sort().slice(0, MAX_CHOICES),
    disconnected: outage ? (describeApiFailure(outage) ?? messageOf(outage)) : undefined,
    storeFailure: storeFailure && describeStoreFailure(storeFailure),
    forbidden: cache.forbidden,
    view: buildView({ cache, query, now: clock.now(), commandPrefix, isLocal, ...readers }),
  };
}

function buildView(context: ViewContext): View {
  const { cache, query } = context;
  if (!cache.isSettled) return { type: "loading", message: "" };
  const { informer, error } = query.view === "fleet" && cache.servers.informer.synced ? cache.fleets : cache.servers;
  if (!informer.synced) {
    if (isNotFound(error))
      return {
        type: "unavailable",
        message: "This cluster has no GameServer resource. Install Stadion or Agones on it.",
      };
    return { type: isForbidden(error) ? "forbidden" : "unavailable", message: explain(error) };
  }
  switch (query.view) {
    case "overview":
      return overviewView(context);
    case "fleets":
      return fleetsView(context);
    case "fleet":
      return fleetView(context);
    case "match":
      return matchView(context);
    case "matches":
      return matchesView(context);
    case "servers":
      return serversView(context);
    case "ended":
      return endedView(context);
    case "server":
      return serverView(context);
    case "allocate": {
      const fleets = cache.fleets.in(query.namespace).toSorted(byName).slice(0, MAX_CHOICES);
      return {
        type: "allocate",
        namespace: query.namespace,
        fleets: fleets.map((fleet) => refOf(fleet).name),
        parameters: fleets.flatMap((fleet) => {
          const names = fleet.spec.template.spec?.launch?.parameters?.map(({ name }) => name);
          return names ? { fleet: refOf(fleet).name, names } : [];
        }),
        fallbacks: fallbacksOf(context),
      };
    }
  }
}

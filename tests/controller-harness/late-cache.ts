import { onTestFinished } from "vitest";
import type { FleetOptions } from "#controllers/fleet/controller.ts";
import type { GameServerSetOptions } from "#controllers/gameserverset/options.ts";
import { createControllerInformers } from "#controllers/informers.ts";
import { PortAllocator } from "#controllers/ports/port-allocator.ts";
import { portRanges } from "#controllers/ports/port-range.ts";
import { EndingTracker } from "#end-tracking/tracker.ts";
import { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { type Runnable, runGroups } from "#runtime/runnable.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type EmbeddedTestApi, gates, openTestApi } from "./embedded-api.ts";

/** A single controller on the real API server, with a cache that can be made to lag. */
export interface LateCache {
  readonly api: EmbeddedTestApi;
  readonly clock: FakeClock;
  readonly ports: PortAllocator;
  /** Holds back the controller's watch events for this resource. */
  hide(plural: string): void;
  /** Delivers all held events. */
  show(plural: string): void;
}

/** Stops when the test ends. `wrapClient` wraps the controller's client. */
export async function withLateCache(
  create: (options: FleetOptions & GameServerSetOptions) => Runnable,
  wrapClient: (client: Client) => Client = (client) => client,
  portRange = { min: 7000, max: 7099 },
): Promise<LateCache> {
  const clock = new FakeClock();
  const api = await openTestApi({ clock, random: () => 0.5 });
  const hidden = new Map<string, PromiseWithResolvers<void>>();
  const show = (plural: string): void => {
    hidden.get(plural)?.resolve();
    hidden.delete(plural);
  };
  const disturbed = wrapClient(api.client);
  const client: Client = {
    ...disturbed,
    watch: async (type, options) => {
      const batches = await disturbed.watch(type, options);
      return (async function* () {
        for await (const batch of batches) {
          await hidden.get(type.plural)?.promise;
          yield batch;
        }
      })();
    },
  };
  const informers = createControllerInformers(client, { clock, log });
  const nodeCounts = new NodeCounts();
  nodeCounts.follow(informers);
  const ports = new PortAllocator(portRanges(portRange), { namedRanges: true });
  ports.follow(informers);
  const recorder = new FakeEventRecorder();
  const endings = new EndingTracker({ informers, clock, log });
  const addressGaps = { nodes: [] };
  const controller = create({
    client,
    informers,
    endings,
    nodeCounts,
    ports,
    addressGaps,
    gates,
    recorder,
    clock,
    log,
    workers: 2,
  });
  const stop = new AbortController();
  const running = runGroups([Object.values(informers), [endings, controller]], stop.signal, log);
  onTestFinished(async () => {
    for (const plural of [...hidden.keys()]) show(plural);
    stop.abort();
    await clock.advance(10);
    await running;
    await api.close();
  });
  await clock.advance(10);
  return { api, clock, ports, hide: (plural) => void hidden.set(plural, Promise.withResolvers()), show };
}

/** A client whose watches of a resource deliver no events, so only a list shows changes. */
export const withoutWatchOf =
  (plural: string) =>
  (client: Client): Client => ({
    ...client,
    watch: async (type, options) => {
      const batches = await client.watch(type, options);
      if (type.plural !== plural) return batches;
      return (async function* () {
        for await (const _ of batches) yield [];
      })();
    },
  });

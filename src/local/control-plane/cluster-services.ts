import { evictionBudget } from "#api/agones/cloud-product/eviction.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { createUpkeep } from "#local-kube/gc/upkeep.ts";
import { createScheduler } from "#local-kube/scheduler/scheduler.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { type Runnable, runGroups } from "#runtime/runnable.ts";

/** Garbage collection starts late, so that game servers start first. */
const UPKEEP_AFTER_MS = 1_000;

/** The scheduler and garbage collection, which Kubernetes would provide. Returns groups in start order. */
export function wireClusterServices(options: {
  client: Client;
  clock: Clock;
  log: Logger;
}): readonly (readonly Runnable[])[] {
  const { client, clock, log } = options;
  // Untrimmed objects: the scheduler needs the containers' resource requests.
  const informers = {
    pods: createInformer(client, PODS, { clock, log }),
    nodes: createInformer(client, NODES, { clock, log }),
  };
  const recorder = createEventRecorder(client, { component: "default-scheduler", clock, log });
  const scheduler = createScheduler({ client, informers, recorder, clock, log });
  const groups = createUpkeep({ client, informers, budgetFor: evictionBudget, clock, log });
  const upkeep: Runnable = {
    name: "upkeep",
    run: async (signal) => {
      await clock.sleep(UPKEEP_AFTER_MS, signal).catch(() => {});
      await runGroups(groups, signal, log);
    },
  };
  return [
    [informers.pods, informers.nodes],
    [recorder, scheduler, upkeep],
  ];
}

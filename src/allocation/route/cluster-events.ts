import { objectKey } from "#api/meta/object.ts";
import type { GameServerAllocationPolicy as Policy } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Writer } from "#kube/client.ts";
import { createEventRecorder, type EventRecorder, type EventRecorderOptions } from "#kube/runtime/event-recorder.ts";
import type { Runnable } from "#runtime/runnable.ts";
import type { ProbedPolicy } from "../report/health-reporter.ts";
import { MAX_PROBED_ENDPOINTS } from "./decide-probed.ts";

/** Kubernetes deletes an Event after an hour. */
const REPEAT_MS = 30 * 60_000;
const NOT_PROBED = `a replica probes at most ${MAX_PROBED_ENDPOINTS} endpoints, and this is one of the policies beyond that limit`;

type Options = Omit<EventRecorderOptions, "component"> & { readonly client: Writer };

/** Records on each policy when its cluster fails and when it is back. */
export class ClusterEvents implements Runnable {
  readonly name = "cluster events";
  readonly #options: Options;
  readonly #recorder: EventRecorder & Runnable;
  /** The last Warning of each policy that has not recovered since. */
  readonly #warned = new Map<string, { readonly reason: string; readonly at: number }>();

  constructor(options: Options) {
    this.#options = options;
    this.#recorder = createEventRecorder(options.client, { ...options, component: "multi-cluster-allocator" });
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#recorder.run(signal);
  }

  update(all: readonly Policy[], probed: readonly ProbedPolicy[]): void {
    const existing = new Set(all.map(objectKey));
    for (const key of this.#warned.keys()) if (!existing.has(key)) this.#warned.delete(key);
    for (const { policy, status } of probed) {
      if (status.state === "Down" || status.state === "Misconfigured")
        this.#warn(policy, `Cluster${status.state}`, status.lastError?.message ?? "");
      else if (status.state === "Healthy" && this.#warned.delete(objectKey(policy))) {
        this.#recorder.event(policy, "Normal", "ClusterHealthy", "The cluster takes requests again");
        this.#options.log.info({ policy: objectKey(policy) }, "cluster takes requests again");
      }
    }
    // One Warning for each namespace bounds the Events.
    const probedPolicies = new Set(probed.map(({ policy }) => policy));
    const others = all.filter((policy) => !probedPolicies.has(policy));
    for (const [first] of Map.groupBy(others, ({ metadata }) => metadata.namespace).values())
      if (first) this.#warn(first, "ClusterNotProbed", NOT_PROBED);
  }

  #warn(policy: Policy, reason: string, message: string): void {
    const { clock, log } = this.#options;
    const last = this.#warned.get(objectKey(policy));
    if (last?.reason === reason && clock.monotonic() - last.at < REPEAT_MS) return;
    this.#warned.set(objectKey(policy), { reason, at: clock.monotonic() });
    this.#recorder.event(policy, "Warning", reason, message);
    log.warn({ policy: objectKey(policy), reason, error: message }, "multi-cluster policy has a problem");
  }
}

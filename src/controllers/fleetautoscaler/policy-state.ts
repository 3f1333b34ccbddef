import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { UrlConfiguration, WasmPolicy } from "#api/autoscaling/policy.ts";
import type { ResolveService } from "#plugins/policy-server.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Recommendation } from "./decide-behavior.ts";
import type { Evaluation } from "./decide-status.ts";
import type { Asking, Reviewer, Reviewers } from "./evaluate.ts";
import { openWasmPlugin } from "./wasm-plugin.ts";
import { openWebhook } from "./webhook.ts";

/** Factories for webhook and Wasm reviewers. */
export interface ReviewerPorts {
  readonly webhook: (configuration: UrlConfiguration) => Reviewer;
  readonly wasm: (policy: WasmPolicy) => Reviewer;
}

/** An evaluation that has not been applied yet. */
export interface PendingResult {
  readonly evaluation: Evaluation;
  /** The fleet's replica count when the evaluation started. */
  readonly currentReplicas: number;
  /** When the evaluation expires, in monotonic milliseconds. */
  readonly freshUntil: number;
  /** When the fleet's size was changed for it, in milliseconds since the epoch. */
  readonly scaledAt?: number;
}

/**
 * The state for one generation of an autoscaler: the next sync time, the running or finished evaluation, and a
 * connection or module per chain entry. Each generation gets a new instance.
 */
export class PolicyState implements Reviewers {
  readonly uid: string;
  readonly generation: number | undefined;
  /** When the next evaluation is due, in monotonic milliseconds. Zero means immediately. */
  dueAt = 0;
  /** When the last evaluation began. */
  syncedAt = 0;
  asking = false;
  pending: PendingResult | undefined;
  /** The sizes wanted within the stabilization window, largest first. */
  history: readonly Recommendation[] | undefined;
  readonly #ports: ReviewerPorts;
  readonly #reviewers = new Map<number, Reviewer>();
  readonly #abort = new AbortController();

  constructor({ metadata }: FleetAutoscaler, ports: ReviewerPorts) {
    this.uid = metadata.uid ?? "";
    this.generation = metadata.generation;
    this.#ports = ports;
  }

  /** Aborts when it is closed. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  isOf({ metadata }: FleetAutoscaler): boolean {
    return metadata.uid === this.uid && metadata.generation === this.generation;
  }

  of(place: number, decision: Asking): Reviewer {
    const known = this.#reviewers.get(place);
    if (known) return known;
    const opened =
      decision.type === "askWebhook" ? this.#ports.webhook(decision.webhook) : this.#ports.wasm(decision.wasm);
    this.#reviewers.set(place, opened);
    return opened;
  }

  close(): void {
    this.#abort.abort(new Error("the autoscaler was changed or deleted"));
    for (const reviewer of this.#reviewers.values()) reviewer.close();
    this.#reviewers.clear();
  }
}

/** Creates reviewers: HTTP clients for webhooks, and worker threads for Wasm modules. */
export const openReviewers = (around: {
  readonly clock: Clock;
  readonly log: Logger;
  readonly resolveService?: ResolveService;
}): ReviewerPorts => ({
  webhook: (configuration) => openWebhook(configuration, around.clock, around.resolveService),
  wasm: (policy) => openWasmPlugin(policy, around),
});

/**
 * Assigns pods to nodes. A pod is tried when it is created, when a change could make it fit, and once a minute while
 * unschedulable. Decisions are recorded immediately in `ClusterLoad`, so that many bindings can be in flight.
 */

import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { objectKey } from "#api/meta/object.ts";
import { isConflict, isNotFound, isRejected, unlessNotFound } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import { pathOf } from "#kube/resource.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastThenSlow } from "#kube/runtime/rate-limiter.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { ClusterLoad } from "./cluster-load.ts";
import { chooseNode } from "./decide-node.ts";

export interface SchedulerOptions {
  readonly client: Pick<Client, "get" | "patch" | "raw">;
  /** Cluster-wide informers. They must sync before the scheduler runs. */
  readonly informers: { readonly pods: Informer<Pod>; readonly nodes: Informer<Node> };
  /** Writes as `default-scheduler`. */
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Pods that name another scheduler are ignored. */
export const SCHEDULER_NAME = "default-scheduler";
/** The maximum number of concurrent bindings. */
const WORKERS = 64;
/** Resources freed within this window trigger a single retry. */
const SETTLE_MS = 50;
const RETRY_MS = 60_000;
/**
 * How long to wait before reporting that there are no nodes. That is briefly normal at startup and while a node
 * re-registers.
 */
const NO_NODE_MS = 10_000;

/** Registers event handlers, so call it before starting the informers. */
export function createScheduler(options: SchedulerOptions): Runnable {
  return new Scheduler(options);
}

class Scheduler implements Runnable {
  readonly name = SCHEDULER_NAME;
  readonly #options: SchedulerOptions;
  readonly #load = new ClusterLoad();
  readonly #queue: Controller;
  /** Keys of unschedulable pods, in the order in which they failed. */
  readonly #waiting = new Set<string>();
  /** Like `#waiting`, for pods that would not fit on empty nodes either. Only a change to a node helps them. */
  readonly #waitingForNode = new Set<string>();
  #cancelRetry: (() => void) | undefined;
  /** When pods started waiting with no node in the cluster. */
  #noNodesSince: number | undefined;

  constructor(options: SchedulerOptions) {
    const { clock, log, informers } = options;
    this.#options = options;
    this.#queue = createController({
      name: SCHEDULER_NAME,
      reconcile: (key) => this.#schedule(key),
      workers: WORKERS,
      limiter: fastThenSlow(20, 1_000),
      clock,
      log,
    });
    informers.pods.addHandler({
      add: (pod) => this.#observe(pod),
      update: (pod) => this.#observe(pod),
      delete: (pod) => this.#gone(pod),
    });
    informers.nodes.addHandler({
      add: (node) => this.#nodeChanged(node),
      update: (node, old) => this.#nodeChanged(node, old),
      delete: ({ metadata }) => {
        this.#load.removeNode(metadata.name ?? "");
        this.#retryAll();
      },
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#queue.run(signal);
    this.#cancelRetry?.();
  }

  #observe(pod: Pod): void {
    if (this.#load.observe(pod)) this.#retrySoon();
    const key = objectKey(pod);
    if (!wantsNode(pod)) this.#stopWaiting(key);
    else if (!this.#waiting.has(key) && !this.#waitingForNode.has(key)) this.#queue.enqueue(key);
  }

  #stopWaiting(key: string): void {
    this.#waiting.delete(key);
    this.#waitingForNode.delete(key);
  }

  #gone(pod: Pod): void {
    this.#stopWaiting(objectKey(pod));
    if (this.#load.forget(pod.metadata.uid ?? "")) this.#retrySoon();
  }

  #nodeChanged(node: Node, old?: Node): void {
    this.#noNodesSince = undefined;
    this.#load.setNode(node);
    if (!old || !deepEqual(decisive(node), decisive(old))) this.#retryAll();
  }

  #retryAll(): void {
    for (const key of this.#waitingForNode) this.#waiting.add(key);
    this.#waitingForNode.clear();
    this.#retrySoon();
  }

  /** Retries unschedulable pods, because resources may have been freed. */
  #retrySoon(): void {
    if (this.#waiting.size === 0) return;
    this.#cancelRetry ??= this.#options.clock.after(SETTLE_MS, () => {
      this.#cancelRetry = undefined;
      const keys = [...this.#waiting];
      this.#waiting.clear();
      for (const key of keys) this.#queue.enqueue(key);
    });
  }

  async #schedule(key: string): Promise<Outcome> {
    const pod = this.#options.informers.pods.lister.get(key);
    if (!pod || !wantsNode(pod)) return;
    const begun = this.#load.assumedNode(pod.metadata.uid ?? "");
    if (begun !== undefined) return this.#bind(pod, begun);
    const candidates = this.#load.candidates();
    const choice = chooseNode(pod, candidates);
    if (choice.node === undefined) {
      this.#stopWaiting(key);
      (choice.dependsOnPods ? this.#waiting : this.#waitingForNode).add(key);
      if (candidates.length === 0) {
        this.#noNodesSince ??= this.#options.clock.monotonic();
        const left = this.#noNodesSince + NO_NODE_MS - this.#options.clock.monotonic();
        if (left > 0) return { requeueAfterMs: left };
      }
      await this.#reportUnschedulable(pod, choice.message);
      return { requeueAfterMs: RETRY_MS };
    }
    this.#stopWaiting(key);
    // Record the choice synchronously, so that the next decision includes it.
    this.#load.assume(pod, choice.node);
    return this.#bind(pod, choice.node);
  }

  /**
   * After a connection or server error, the binding may have succeeded or may still succeed. Its resources stay
   * reserved, and the same binding is retried until the result is definite.
   */
  async #bind(pod: Pod, node: string): Promise<Outcome> {
    const { client, recorder } = this.#options;
    const { namespace = "", name = "", uid = "" } = pod.metadata;
    const target = { apiVersion: "v1", kind: "Node", name: node };
    const binding = { apiVersion: "v1", kind: "Binding", metadata: { namespace, name, uid }, target };
    try {
      await client.raw("POST", pathOf(PODS, namespace, name, "binding"), binding);
    } catch (error) {
      // Assigned already, perhaps by an attempt of ours, or being deleted: an event is on its way.
      if (isConflict(error)) return { requeueAfterMs: RETRY_MS };
      if (!isRejected(error)) throw error;
      if (this.#load.unassume(uid)) this.#retrySoon();
      if (isNotFound(error)) return;
      throw error;
    }
    recorder.event(pod, "Normal", "Scheduled", `Successfully assigned ${namespace}/${name} to ${node}`);
  }

  async #reportUnschedulable(pod: Pod, message: string): Promise<void> {
    const { client, clock, recorder } = this.#options;
    const { namespace = "", name = "" } = pod.metadata;
    const reported = pod.status?.conditions?.find(({ type }) => type === "PodScheduled");
    if (reported?.status === "False" && reported.reason === "Unschedulable" && reported.message === message) return;
    recorder.event(pod, "Warning", "FailedScheduling", message);
    const lastTransitionTime = reported?.status === "False" ? reported.lastTransitionTime : timeText(clock.now());
    const condition = { type: "PodScheduled", status: "False", reason: "Unschedulable", message, lastTransitionTime };
    const patch = { status: { conditions: [{ lastProbeTime: null, ...condition }] } };
    await unlessNotFound(client.patch(PODS, namespace, name, { type: "strategic", patch }, "status"));
  }
}

/** True if this scheduler should assign the pod: it is not bound, terminated or gated. */
function wantsNode({ metadata, spec, status }: Pod): boolean {
  const { nodeName, schedulerName = SCHEDULER_NAME } = spec;
  const { schedulingGates = [] } = spec;
  if (nodeName || metadata.deletionTimestamp || schedulerName !== SCHEDULER_NAME) return false;
  return schedulingGates.length === 0 && status?.phase !== "Succeeded" && status?.phase !== "Failed";
}

/** The node fields that affect scheduling. Heartbeats are excluded. */
const decisive = ({ metadata, spec, status }: Node) => [
  metadata.labels,
  spec,
  status?.allocatable,
  status?.capacity,
  status?.nodeInfo?.containerRuntimeVersion,
];

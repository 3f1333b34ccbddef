/**
 * When a node's heartbeats stop, sets its Ready condition to Unknown and taints it until they resume. Running pods are
 * not evicted.
 */

import { type Node, type NodeCondition, readyCondition, type Taint } from "#api/core/node.ts";
import { type Lease, NODES } from "#api/core/resources.ts";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Client } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";

export interface NodeLifecycleOptions {
  readonly client: Pick<Client, "get" | "patch" | "updateStatus">;
  /** Synced before it runs; the Leases are those of `kube-node-lease`. */
  readonly informers: { readonly nodes: Informer<Node>; readonly leases: Informer<Lease> };
  readonly clock: Clock;
  readonly log: Logger;
}

export const NODE_LEASE_NAMESPACE = "kube-node-lease";
const CHECK_MS = 5_000;
/**
 * Consecutive checks without a heartbeat, 40 s in total. Counting checks instead of time avoids marking nodes
 * unreachable after this process was paused.
 */
const CHECKS = 8;
const UNREACHABLE: Taint = { key: "node.kubernetes.io/unreachable", effect: "NoSchedule" };
const REASON = "NodeStatusUnknown";

export function createNodeLifecycle(options: NodeLifecycleOptions): Runnable {
  return new NodeLifecycle(options);
}

class NodeLifecycle implements Runnable {
  readonly name = "node lifecycle";
  readonly #options: NodeLifecycleOptions;
  /** Each node's last heartbeat, and for how many checks it has been unchanged. */
  #lastSeen: ReadonlyMap<string, { readonly sign: string; readonly checks: number }> = new Map();

  constructor(options: NodeLifecycleOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    while (!signal.aborted) {
      for (const [node, silent] of this.#checkHeartbeats()) {
        try {
          await (silent ? this.#markUnreachable(node) : this.#markReachable(node));
        } catch (error) {
          // Changed meanwhile: the next check sees it.
          if (!isConflict(error) && !isNotFound(error))
            log.warn({ error, node: node.metadata.name }, "failed to update node status");
        }
      }
      await clock.sleep(CHECK_MS, signal).catch(() => {});
    }
  }

  /** Records each node's latest heartbeat. Returns every node, and whether its heartbeat has expired. */
  #checkHeartbeats(): readonly (readonly [Node, boolean])[] {
    const { nodes, leases } = this.#options.informers;
    const all = nodes.lister.list();
    this.#lastSeen = new Map(
      all.map((node) => {
        const { name = "" } = node.metadata;
        const renewed = leases.lister.get(`${NODE_LEASE_NAMESPACE}/${name}`)?.spec?.renewTime;
        const sign = `${renewed} ${readyCondition(node)?.lastHeartbeatTime}`;
        const before = this.#lastSeen.get(name);
        return [name, { sign, checks: before?.sign === sign ? before.checks + 1 : 0 }];
      }),
    );
    return all.map((node) => [node, (this.#lastSeen.get(node.metadata.name ?? "")?.checks ?? 0) >= CHECKS]);
  }

  async #markUnreachable(node: Node): Promise<void> {
    const { log } = this.#options;
    if (readyCondition(node)?.status !== "Unknown") {
      log.warn({ node: node.metadata.name }, "node lease expired");
      await this.#setReady(node, {
        status: "Unknown",
        reason: REASON,
        message: "The node's agent stopped renewing its lease.",
      });
    }
    if (!isTainted(node)) await this.#setTaints(node, (taints) => [...taints, UNREACHABLE]);
  }

  async #markReachable(node: Node): Promise<void> {
    const ready = readyCondition(node);
    if (ready?.status === "Unknown" && ready.reason === REASON) {
      this.#options.log.info({ node: node.metadata.name }, "node lease renewals resumed");
      const message = "The node's agent resumed renewing its lease.";
      await this.#setReady(node, { status: "True", reason: "KubeletReady", message });
    }
    if (isTainted(node)) await this.#setTaints(node, (taints) => taints.filter(({ key }) => key !== UNREACHABLE.key));
  }

  async #setReady({ metadata }: Node, change: Pick<NodeCondition, "status" | "reason" | "message">): Promise<void> {
    const { client, clock } = this.#options;
    const node = await client.get(NODES, "", metadata.name ?? "");
    const { conditions = [] } = node.status ?? {};
    const { lastHeartbeatTime } = readyCondition(node) ?? {};
    const ready = { type: "Ready", ...change, lastHeartbeatTime, lastTransitionTime: timeText(clock.now()) };
    const others = conditions.filter(({ type }) => type !== "Ready");
    await client.updateStatus(NODES, { ...node, status: { ...node.status, conditions: [...others, ready] } });
  }

  async #setTaints({ metadata }: Node, change: (taints: readonly Taint[]) => readonly Taint[]): Promise<void> {
    const { client } = this.#options;
    const node = await client.get(NODES, "", metadata.name ?? "");
    const taints = change(node.spec?.taints ?? []).map((taint) => ({ ...taint }));
    const { resourceVersion } = node.metadata;
    const patch = { metadata: { resourceVersion }, spec: { taints } };
    await client.patch(NODES, "", metadata.name ?? "", { type: "merge", patch });
  }
}

const isTainted = ({ spec }: Node): boolean => spec?.taints?.some(({ key }) => key === UNREACHABLE.key) ?? false;

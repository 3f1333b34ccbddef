/**
 * Plays a day in virtual time, with the real controllers and the local cluster's API server and scheduler.
 * Kubernetes' node controller and Pod garbage collector are simulated.
 */
import { crc32 } from "node:zlib";
import { defaultAllocation } from "#api/allocation/defaults.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Taint } from "#api/core/node.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { setReady } from "#tests/controller-harness/node-changes.ts";
import { seededRandom, withSeededJitter } from "#tests/controller-harness/random.ts";
import { openWorld, type World } from "#tests/controller-harness/world.ts";
import type { Day } from "./days.ts";
import { NAMESPACE, SYNC_SECONDS } from "./objects.ts";
import { type Cluster, playDay, type Score } from "./play.ts";

/** After this long without a heartbeat, Kubernetes marks a node unreachable, or removes the Pods of a deleted one. */
const NODE_GRACE_MS = 50_000;
const UNREACHABLE = "node.kubernetes.io/unreachable";
const UNREACHABLE_TAINTS: readonly Taint[] = [
  { key: UNREACHABLE, effect: "NoSchedule" },
  { key: UNREACHABLE, effect: "NoExecute" },
];
/** API requests take no virtual time. This stands for those that start a server on a real cluster. */
const START_LATENCY_SECONDS = 0.5;

/** The same day always gets the same score. Play one at a time, because this replaces `Math.random` meanwhile. */
export function playVirtualDay(day: Day): Promise<Score> {
  const seed = crc32(day.name);
  return withSeededJitter(seed, async () => {
    const world = await openWorld({ seed });
    try {
      world.startControllers();
      const startSeconds = day.startSeconds + START_LATENCY_SECONDS;
      const playing = playDay({ ...day, startSeconds }, new VirtualCluster(world, SYNC_SECONDS * seededRandom(seed)()));
      const settled = Promise.allSettled([playing]);
      while (!(await Promise.race([settled, false]))) await world.clock.advance(1000);
      return await playing;
    } finally {
      await world.close();
    }
  });
}

class VirtualCluster implements Cluster {
  readonly client: Client;
  readonly clock: Clock;
  readonly delaySeconds: number;
  readonly #world: World;
  readonly #cancelTimeouts = new Map<string, () => void>();
  readonly #unreachable = new Set<string>();

  constructor(world: World, delaySeconds: number) {
    this.client = world.api.client;
    this.clock = world.clock;
    this.delaySeconds = delaySeconds;
    this.#world = world;
  }

  async allocate(allocation: JsonObject): Promise<string | undefined> {
    const { spec } = defaultAllocation(allocation as unknown as GameServerAllocation, this.#world.gates);
    const result = await this.#world.request("", spec);
    return result.state === "Allocated" ? result.gameServer.metadata.name : undefined;
  }

  async heartbeat(node: string): Promise<void> {
    this.#cancelTimeouts.get(node)?.();
    const cancel = this.clock.after(NODE_GRACE_MS, () => void this.#onSilence(node));
    this.#cancelTimeouts.set(node, cancel);
    if (this.#unreachable.delete(node)) await this.#setUnreachableTaints(node, []);
  }

  async #onSilence(node: string): Promise<void> {
    if (!(await unlessNotFound(setReady(this.client, node, "Unknown")))) return this.#removePods(node);
    this.#unreachable.add(node);
    await this.#setUnreachableTaints(node, UNREACHABLE_TAINTS);
  }

  /** Keeps the node's other taints. */
  async #setUnreachableTaints(node: string, wanted: readonly Taint[]): Promise<void> {
    const { spec } = await this.client.get(NODES, "", node);
    const others = (spec?.taints ?? []).filter(({ key }) => key !== UNREACHABLE);
    const taints = [...others, ...wanted].map((taint) => ({ ...taint }));
    await this.client.patch(NODES, "", node, { type: "merge", patch: { spec: { taints } } });
  }

  async #removePods(node: string): Promise<void> {
    const { items } = await this.client.list(PODS);
    for (const { metadata } of items.filter(({ spec }) => spec.nodeName === node))
      await unlessNotFound(this.client.delete(PODS, NAMESPACE, metadata.name ?? "", { gracePeriodSeconds: 0 }));
  }
}

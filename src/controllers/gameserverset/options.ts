/** The dependencies and limits of the GameServerSet controller. */

import type { CloudProduct } from "#api/agones/cloud-product/cloud-product.ts";
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { NodeCounts } from "#kube/caches/node-counts.ts";
import type { Client } from "#kube/client.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { NodeTaints } from "#rules/gameserver/leaving-node.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { CreationMetrics, WorkQueueMetrics } from "#runtime/metrics.ts";
import type { AddressGaps } from "../gameserver/address-gaps.ts";
import type { ControllerInformers } from "../informers.ts";
import type { PortAllocator } from "../ports/port-allocator.ts";

export interface GameServerSetLimits {
  /** The maximum creations and deletions per pass. */
  readonly maxCreations: number;
  readonly maxDeletions: number;
  /** Requests in flight at once. */
  readonly creationParallelism: number;
  readonly deletionParallelism: number;
  /** The maximum number of starting servers per set. */
  readonly maxPending: number;
}

/** The defaults of Agones. */
export const DEFAULT_LIMITS: GameServerSetLimits = {
  maxCreations: 64,
  maxDeletions: 64,
  creationParallelism: 16,
  deletionParallelism: 64,
  maxPending: 5000,
};

export interface GameServerSetOptions {
  readonly client: Client;
  readonly informers: ControllerInformers;
  readonly nodeCounts: NodeCounts;
  readonly ports: PortAllocator;
  readonly addressGaps: Pick<AddressGaps, "nodes">;
  readonly gates: FeatureGates;
  readonly taints?: NodeTaints | undefined;
  readonly product?: CloudProduct | undefined;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly metrics?: WorkQueueMetrics;
  readonly creationMetrics?: CreationMetrics;
  readonly workers: number;
  readonly limits?: GameServerSetLimits;
  /** The user-facing name of the host port setting, for messages. */
  readonly portSetting?: string;
  /** The files that a game writes outlast its Pod even without a volume, as on the local cluster. */
  readonly keepsFiles?: boolean | undefined;
  /** The size to which an autoscaler may grow a fleet, if it has one. */
  readonly maxReplicasOf?: (fleet: Fleet) => number | undefined;
  readonly random?: () => number;
}

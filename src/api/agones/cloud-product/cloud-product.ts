/** Behavior that varies between Kubernetes products: validation, Pod metadata and host port assignment. */
import type { Pod } from "../../core/pod.ts";
import type { FieldError } from "../../meta/field.ts";
import type { ObjectMeta } from "../../meta/object.ts";
import type { FeatureGates } from "../feature-gates.ts";
import type { Eviction, GameServer, GameServerSpec } from "../gameserver/gameserver.ts";

export type CloudProductName = "generic" | "gke-autopilot";

/** First and last host port, both inclusive. */
export interface HostPortRange {
  readonly min: number;
  readonly max: number;
}

/** All functions are pure, and return the same reference if nothing changes. */
export interface CloudProduct {
  readonly name: CloudProductName;
  /** Product-specific validation of the defaulted spec at `path`. */
  readonly validateGameServerSpec: (spec: GameServerSpec, gates: FeatureGates, path: string) => readonly FieldError[];
  /** Validates the scheduling of a GameServer, GameServerSet or Fleet. */
  readonly validateScheduling: (scheduling: string | null | undefined, path: string) => readonly FieldError[];
  /** Adjusts a Pod's metadata and spec. Runs before `markEviction`. */
  readonly mutatePod: (pod: Pod, gameServer: GameServer) => Pod;
  /** Adds the labels and annotations that control a Pod's eviction. Throws `PodBuildError`. */
  readonly markEviction: (
    metadata: ObjectMeta,
    eviction: Eviction | null | undefined,
    gates: FeatureGates,
  ) => ObjectMeta;
  /**
   * Only for products that assign host ports themselves. Gives the server placeholder ports, which the port allocator
   * does not track. If absent, host ports come from the configured ranges.
   */
  readonly placeholderPorts?: (gameServer: GameServer, range: HostPortRange) => GameServer;
  /** The server with the host ports that its scheduled Pod got. Throws `CloudProductError`. */
  readonly portsFromPod: (gameServer: GameServer, pod: Pod) => GameServer;
  /** The product adds a node for a Pod whose ports are not free, so its server is not marked Unhealthy. */
  readonly waitsForFreePorts: boolean;
  /** The product may reject a Pod whose affinity names a node. */
  readonly limitsNodeAffinity: boolean;
}

/** The product's annotation on a Pod cannot be parsed. */
export class CloudProductError extends Error {
  override readonly name = "CloudProductError";
  readonly code = "CloudProductError";
}

/** What requests and the monitor need of the cluster that a policy names. */
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Call } from "../call.ts";
import type { Allocate, Outcome } from "../outcome.ts";
import type { HealthStatus } from "../report/health-reporter.ts";
import type { Standing } from "./decide-clusters.ts";

/** A call's visit to one cluster. */
export interface Visit extends Call {
  /** The remaining steps, which allocate in this cluster. */
  readonly local: Allocate;
  /**
   * The request has somewhere else to go, so the cluster gets only a share of the time. A request with an idempotency key
   * cannot leave once it was sent, and waits beyond the share for the outcome.
   */
  readonly hasFallback: boolean;
  /** The request has a result without this cluster, so it does not wait for an outage to end. */
  readonly isOptional: boolean;
  /** Makes retries safe for a request without an idempotency key. */
  readonly fallbackKey: string;
  /** Identifies the pin of a request with an idempotency key. */
  readonly pinId?: string | undefined;
}

/** Never rejects. */
export type Send = (allocation: GameServerAllocation, visit: Visit) => Promise<Outcome>;

export interface Cluster {
  readonly status: HealthStatus;
  /** It is down, and is not expected to respond to a lookup either. */
  readonly isDark: boolean;
  standing(): Standing;
  /** Call it as soon as a request has chosen the cluster, so that a recovering one gets one request at a time. */
  choose(): Send;
  /** Whether a dry run finds a server. It says nothing about the cluster's health. Never rejects. */
  finds(search: GameServerAllocation, call: Call, local: Allocate): Promise<boolean>;
  /** Starts a round of probes. */
  probe(): void;
  /** Running calls finish. */
  close(): void;
}

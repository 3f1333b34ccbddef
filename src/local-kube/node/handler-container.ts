/**
 * A handler container runs inside the node agent instead of as a process, and is selected by container name. The SDK
 * server is registered as `agones-gameserver-sidecar`.
 */
import type { Container, Pod } from "#api/core/pod.ts";
import type { ReportRun } from "#api/core/supervision.ts";
import type { JsonObject } from "#api/meta/json.ts";

export interface HandlerContainerContext {
  readonly pod: Pod;
  readonly container: Container;
  /** The container's environment with downward API and `$(VAR)` resolved, and its arguments. */
  readonly environment: Readonly<Record<string, string>>;
  readonly args: readonly string[];
  /** The state last passed to `save`, possibly by a previous agent. Initially undefined. */
  readonly saved: JsonObject | undefined;
  /** The handler's saved state in every pod on the node, whether or not it is running there. */
  allSaved(): Iterable<JsonObject | undefined>;
  /**
   * Persists a small state with the pod's. Resolves once it would survive a crash of every process. Calls must not
   * overlap.
   */
  save(state: JsonObject): Promise<void>;
}

export interface HandlerContainer {
  /** Variables for the pod's other containers. They override the pod's own entries. */
  readonly environment: Readonly<Record<string, string>>;
  /** Serves, without a socket, any HTTP probe in the pod that targets one of this container's ports. */
  probe(port: number, path: string): Promise<{ readonly status: number; readonly body: string }>;
  /** Decides for the pod's supervised container. */
  readonly reportRun?: ReportRun;
  /** Closes sockets and flushes queued writes, with a short timeout. */
  stop(): Promise<void>;
}

/** Resolves once the container is serving. A rejection is reported as a failed start and retried with back-off. */
export type StartHandlerContainer = (context: HandlerContainerContext) => Promise<HandlerContainer>;

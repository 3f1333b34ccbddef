import type { LoggedMatch } from "#api/core/logged-match.ts";
import type { NodeUsage } from "#api/core/usage.ts";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";

/** The node agent operations that commands use. `bin` supplies the socket client. */
export interface AgentPort {
  /**
   * `undefined` if no agent is listening. Rejects if it does not respond (see `isSilent`). Once `ready`, the agent has loaded its
   * Pods and adopted their processes.
   */
  identity(): Promise<AgentIdentity | undefined>;
  containers(): Promise<readonly AgentContainer[]>;
  /** The deleted pods whose logs are kept, newest first. */
  endedPods(): Promise<readonly AgentEndedPod[]>;
  /** The matches whose logs are kept, running or ended. */
  matches(): Promise<readonly LoggedMatch[]>;
  /** The last sample of memory and CPU. Rejects if there is none. */
  usage(): Promise<NodeUsage>;
  /**
   * `none` ends the game servers, `servers` leaves them running. With `now`, they get no grace period.
   * With `upgrade`, it rejects with `Conflict` if a game has just begun a match.
   */
  stop(keep: "servers" | "none", options?: { readonly now?: boolean; readonly upgrade?: boolean }): Promise<void>;
}

export interface AgentIdentity {
  readonly pid: number;
  readonly version: string;
  /** Distinguishes builds that have the same version. */
  readonly build?: string;
  /** The agent's arguments. */
  readonly settings?: readonly string[];
  readonly ready: boolean;
  /** Set while it is stopping its game servers, after which it exits. */
  readonly stopping?: true;
}

/** A process of a pod. */
export interface AgentContainer {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly pid?: number;
  readonly logFile: string;
  /** If it is being stopped, the end of its grace period in milliseconds since the epoch. */
  readonly killAt?: number;
  /** The ports, such as `UDP/7000`, that another program had when the process started. */
  readonly takenPorts?: readonly string[];
}

export interface AgentEndedPod {
  readonly namespace: string;
  readonly name: string;
  readonly fleet?: string;
  readonly kind: "failedMatch" | "match" | "failed" | "other";
  /** Milliseconds since the epoch. */
  readonly endedAt?: number;
  /** Of its game server. A stored log can lack these. */
  readonly serverUid?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly reason?: string;
  readonly wrapperVerdict?: WrapperVerdict;
  /** Set if the log has the output of this match alone. */
  readonly onlyMatchUid?: string;
  /** What the game wrote in its copied build. Without `folder`, none of it is kept. */
  readonly files?: { readonly folder?: string | undefined; readonly omitted: number };
}

/** Whether the error means that an agent is listening but not responding. */
export const isSilent = (error: unknown): boolean => (error as { readonly code?: unknown }).code === "AgentSilent";

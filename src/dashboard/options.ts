import type { LoggedMatch } from "#api/core/logged-match.ts";
import type { Cluster } from "#diagnosis/checks.ts";
import type { Client } from "#kube/client.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Caches } from "./cluster-cache.ts";
import type { MatchRow } from "./match-protocol.ts";

export interface MatchLogOptions {
  readonly tail: number;
  readonly follow: boolean;
  /** Is told if the lines may be incomplete. */
  readonly warn: (message: string) => void;
}

export interface DashboardOptions {
  readonly client: Client;
  readonly transport: Transport;
  readonly clock: Clock;
  /** 0 picks a free port. */
  readonly port: number;
  readonly readOnly: boolean;
  /** The cluster's name on the page, unless its allocation policies give one. */
  readonly cluster: string;
  /** Used when the page needs one namespace and none is selected. */
  readonly namespace: string;
  /** How a `stadion` command for this cluster starts, for hints. */
  readonly commandPrefix: string;
  /** Returns a shell command, free of credentials, that posts JSON to the allocator. */
  readonly curl: (json: string) => Promise<string>;
  /** The cluster runs this machine's programs, so a rollback can check that they are unchanged. It also keeps ended servers' logs. */
  readonly isLocal?: boolean;
  /** Of a local cluster. */
  readonly agent?: Cluster["agent"];
  /** Of a local cluster, which keeps the snapshots of copied builds there. */
  readonly dataDir?: string;
  /** The matches that a local cluster remembers, newest first. */
  readonly earlierMatches?: readonly LoggedMatch[];
  /** Yields the last lines of a match. Throws if they are gone, or mixed with those of other matches. */
  readonly matchLog?: (match: MatchRow, options: MatchLogOptions, signal: AbortSignal) => AsyncIterable<Buffer>;
  readonly onFleetDeleted?: (name: string) => Promise<void>;
}

/** What request handlers work with. */
export interface Backend extends Omit<DashboardOptions, "curl"> {
  readonly caches: Caches;
}

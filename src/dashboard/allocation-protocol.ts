/** The responses to the allocation page's requests. */
import type { Cause } from "#rules/allocation/allocation-status.ts";
import type { ServerRow } from "./protocol.ts";

export interface DryRun {
  readonly yaml: string;
  readonly curl: string;
  readonly multiCluster: boolean;
  /** The server on which the request's match ID or key is already running. The selectors then play no part. */
  readonly runningOn?: string | undefined;
  /** The position of the selector that gives the server. Absent if none does. */
  readonly used?: number | undefined;
  /** Why the request cannot get its world, or a server for its match ID, key or launch parameters. */
  readonly refusal?: string | undefined;
  /** The diagnosis, if no server matches. */
  readonly cause?: Pick<Cause, "message" | "advice" | "command"> | undefined;
  /** Why it is not known whether the match ID or key has been used. The other fields then assume that it has not. */
  readonly unknown?: string | undefined;
  /** Set if the request would get a last resort: the reason. */
  readonly lastResort?: string;
  readonly selectors: readonly {
    readonly candidates: number;
    readonly matched: number;
    readonly examples: readonly string[];
    readonly clauses: readonly {
      readonly clause: string;
      readonly removed: number;
      readonly examples: readonly string[];
    }[];
  }[];
}

export interface Allocation {
  readonly state: string;
  readonly name: string;
  /** The match ID or key already had this server. */
  readonly replayed?: boolean;
  /** Why there is no server, unless none matched. */
  readonly refusal?: string;
  readonly addresses: ServerRow["addresses"];
}

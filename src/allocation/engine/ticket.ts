import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec, SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import type { AllocationResult } from "#api/allocation/response.ts";
import { ANNOTATIONS_MAX_BYTES, entriesBytes } from "#api/meta/object.ts";
import type { CompiledSelector } from "./candidate-index.ts";

/** An allocation request in progress. Times are monotonic milliseconds. */
export interface Ticket {
  /** The arrival order. */
  readonly sequence: number;
  readonly namespace: string;
  readonly spec: GameServerAllocationSpec;
  readonly selectors: readonly CompiledSelector[];
  readonly signal: AbortSignal | undefined;
  readonly arrived: number;
  /** How long the caller said that it waits, or infinity. */
  readonly timeoutMs: number;
  readonly waitUntil: number;
  /** When the request stops retrying. */
  readonly deadline: number;
  /** Whether the request waits if no server matches. */
  waits: boolean;
  /** No server matched at some time. Until then, a request with `waitSeconds` is limited like any other. */
  hasWaited?: boolean;
  /** The namespace and fleet of the server that was selected last. */
  fleet?: string;
  outcome: PromiseWithResolvers<AllocationResult>;
  /** How often a server was selected. */
  attempts: number;
  /** Runs before each write with the version to be replaced, and returns an attempt mark. A rejection fails the request. */
  beforeWrite?: (server: GameServer) => Promise<string>;
  /** Another writer changed a selected server first. */
  lostRace?: boolean;
  /** The UIDs of servers that cannot accept this request, for example because their annotations are full. */
  unfit?: Set<string | undefined>;
  /** The last error from the API, other than a conflict. */
  error?: unknown;
  /** A merged write was rejected, so this request needs a write of its own. */
  alone?: boolean;
  /** From 0 to 1. It chooses the version during a canary release, and is kept for retries. */
  draw?: number;
  /** The Ready server that a write took, or may have taken. Merged requests share this, and count their remaining callers. */
  taken?: { readonly server: GameServer; callers: number };
  explanation?: readonly SelectorExplanation[];
}

export const matchesTicket = ({ namespace, selectors }: Ticket, server: GameServer): boolean =>
  server.metadata.namespace === namespace && selectors.some(({ matches }) => matches(server));

/** Once a server has rejected a request, sizes are checked in advance so that a full fleet does not cost a write for each server. */
export function fits({ unfit, spec }: Ticket, { metadata }: GameServer): boolean {
  if (!unfit) return true;
  return (
    !unfit.has(metadata.uid) &&
    entriesBytes({ ...metadata.annotations, ...spec.metadata?.annotations }) <= ANNOTATIONS_MAX_BYTES
  );
}

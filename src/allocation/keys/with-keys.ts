/** A request with keys records them, makes one conditional write, and then stores the result. */
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { statusError } from "#api/meta/status.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";
import { overloadFor } from "../admit/job.ts";
import type { AllocationCache } from "../select/allocation-cache.ts";
import type { Dispatcher } from "../write/dispatcher.ts";
import type { Ticket } from "../write/ticket.ts";
import { type KeyContext, NotRecorded, retrying } from "./key-record.ts";

export interface KeyedContext extends KeyContext {
  readonly cache: AllocationCache;
  readonly dispatcher: Dispatcher;
  /** The last keys for which this process allocated, oldest first. */
  readonly recentKeys: Set<string>;
  readonly nextMark: () => string;
}

export async function allocateWithKeys({ clock, dispatcher }: KeyedContext, ticket: Ticket): Promise<AllocationResult> {
  const { keys, call, spec } = ticket;
  const asksToWait = ticket.waits;

  const pass = async (isRetry: boolean, waits: boolean): Promise<AllocationResult> => {
    for (const key of keys) {
      const earlier = await key.check?.(isRetry);
      if (earlier) return call.followsMatch ? earlier : unlessExcluded(earlier, spec);
    }
    ticket.waits = waits;
    const result = await dispatcher.submit(ticket);
    for (const key of keys) await key.finish(result);
    return result;
  };
  const attempt = async (isRetry: boolean): Promise<AllocationResult> => {
    if (!asksToWait || !spec.idempotencyKey) return pass(isRetry, asksToWait);
    // The first pass does not wait, so that a repeat gets its result at once even if no server is available.
    const first = await pass(isRetry, false).catch((error: unknown) => {
      // If there is no time to look for that result, the request finds it when it records its key.
      if (!ticket.foundNoServer || error !== overloadFor(spec)) throw error;
    });
    return first?.state === "Allocated" ? first : pass(false, true);
  };

  try {
    return await retrying(clock, ticket.retryUntil, call.signal, attempt);
  } catch (error) {
    if (error instanceof NotRecorded) ticket.isInDoubt ||= keys.some((key) => key.mayHoldServer);
    else if (!ticket.isInDoubt && !call.signal.aborted) for (const key of keys) await key.withdraw?.().catch(() => {});
    throw error;
  }
}

function unlessExcluded(earlier: AllocationResult, { excludeServers }: GameServerAllocationSpec): AllocationResult {
  const name = earlier.state === "Allocated" ? earlier.gameServer.metadata.name : undefined;
  if (!name || !excludeServers?.includes(name)) return earlier;
  throw statusError(
    "Conflict",
    `spec.idempotencyKey: the key's server ${name} is in spec.excludeServers: use a new key`,
  );
}

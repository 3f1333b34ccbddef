/** A request with keys records them, makes one conditional write, and then stores the result. */
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { statusError } from "#api/meta/status.ts";
import type { AllocationResult } from "#rules/allocation/response.ts";
import { overloadFor } from "../admit/job.ts";
import type { AllocationCache } from "../select/allocation-cache.ts";
import type { Key, Ticket } from "../select/ticket.ts";
import type { Dispatcher } from "../write/dispatcher.ts";
import { type KeyContext, NotRecorded, retrying } from "./key-record.ts";

export interface KeyedContext extends KeyContext {
  readonly cache: AllocationCache;
  readonly dispatcher: Dispatcher;
  /** The last keys for which this process allocated, oldest first. */
  readonly recentKeys: Set<string>;
  readonly nextMark: () => string;
}

/**
 * Allocates for a request that has `ticket.keys`, so that each key gets at most one server, in this process or any other.
 *
 * - It resolves with an earlier request's result if a key has one, and otherwise with its own. A result with a server is
 *   stored under every key before the caller gets it.
 * - If another request changes a key's record first, it starts over, until `ticket.retryUntil` or until the caller leaves.
 * - It may reject although a key holds a server. It then sets `ticket.isInDoubt`, and the request must not be reported as refused.
 * - It sets `ticket.waits` for each pass, which tells the dispatcher whether to wait for a server.
 */
export async function allocateWithKeys(context: KeyedContext, ticket: Ticket): Promise<AllocationResult> {
  const { retryUntil, call, spec, waits } = ticket;
  const attempt = (isRetry: boolean): Promise<AllocationResult> =>
    waits && spec.idempotencyKey
      ? replayOrWait(context, ticket, isRetry)
      : replayOrAllocate(context, ticket, { isRetry, waits });
  try {
    return await retrying(context.clock, retryUntil, call.signal, attempt);
  } catch (error) {
    await settleKeys(ticket, error);
    throw error;
  }
}

interface Pass {
  /** A key's record has changed, so it must be read again. */
  readonly isRetry: boolean;
  /** Whether to wait if no server matches. */
  readonly waits: boolean;
}

/** One attempt with the keys: it returns an earlier result, or selects a server and stores the new one. Throws `StaleRecord` to start over. */
async function replayOrAllocate(
  { dispatcher }: KeyedContext,
  ticket: Ticket,
  { isRetry, waits }: Pass,
): Promise<AllocationResult> {
  const { keys } = ticket;
  for (const key of keys) {
    const earlier = await earlierResult(key, ticket, isRetry);
    if (earlier) return earlier;
  }
  ticket.waits = waits;
  // The committer records the keys just before it writes the server.
  const result = await dispatcher.submit(ticket);
  for (const key of keys) await key.finish(result);
  return result;
}

/** The result that a key already has, if the request may get it. */
export async function earlierResult(
  key: Key,
  { call, spec }: Ticket,
  isRetry: boolean,
): Promise<AllocationResult | undefined> {
  const earlier = await key.check?.(isRetry);
  return earlier && !call.followsMatch ? unlessExcluded(earlier, spec) : earlier;
}

/** Two passes. The first does not wait, so that a repeat gets its result at once even if no server is available. */
async function replayOrWait(context: KeyedContext, ticket: Ticket, isRetry: boolean): Promise<AllocationResult> {
  const first = await replayOrAllocate(context, ticket, { isRetry, waits: false }).catch((error: unknown) => {
    // If there is no time to look for that result, the request finds it when it records its key.
    if (!ticket.foundNoServer || error !== overloadFor(ticket.spec)) throw error;
  });
  return first?.state === "Allocated" ? first : replayOrAllocate(context, ticket, { isRetry: false, waits: true });
}

/** After a failure: notes whether a key may hold a server, or withdraws the records of a request that certainly has none. */
async function settleKeys(ticket: Ticket, error: unknown): Promise<void> {
  const { keys, call } = ticket;
  if (error instanceof NotRecorded) ticket.isInDoubt ||= keys.some((key) => key.mayHoldServer);
  else if (!ticket.isInDoubt && !call.signal.aborted) for (const key of keys) await key.withdraw?.().catch(() => {});
}

function unlessExcluded(earlier: AllocationResult, { excludeServers }: GameServerAllocationSpec): AllocationResult {
  const name = earlier.state === "Allocated" ? earlier.gameServer.metadata.name : undefined;
  if (!name || !excludeServers?.includes(name)) return earlier;
  throw statusError(
    "Conflict",
    `spec.idempotencyKey: the key's server ${name} is in spec.excludeServers: use a new key`,
  );
}

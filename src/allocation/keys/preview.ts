/** What a request would get now. It reads the request's key as the real request does, and writes nothing. */
import type { AllocationResult } from "#rules/allocation/response.ts";
import type { Ticket } from "../select/ticket.ts";
import { IdempotencyKey } from "./idempotency-key.ts";
import { retrying } from "./key-record.ts";
import { PinCheck } from "./one-place.ts";
import { earlierResult, type KeyedContext } from "./with-keys.ts";

export async function previewWithKeys(context: KeyedContext, ticket: Ticket): Promise<AllocationResult> {
  const { spec, call, retryUntil } = ticket;
  if (!spec.idempotencyKey) return context.dispatcher.preview(ticket);
  const key = new IdempotencyKey(context, ticket);
  return retrying(context.clock, retryUntil, call.signal, async () => {
    const earlier = await earlierResult(key, ticket, true);
    if (earlier) return earlier;
    if (call.mayBePinned) await new PinCheck(context, ticket).record();
    return context.dispatcher.preview(ticket);
  });
}

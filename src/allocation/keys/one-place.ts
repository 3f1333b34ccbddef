/**
 * Keeps a key in one place when its requests differ in `multiClusterSetting.enabled`. A local request writes the key's record and
 * then reads its pin. A multi-cluster request writes the pin and then reads the record. So at least one of two sees the other.
 */

import type { AllocationResult } from "#rules/allocation/response.ts";
import type { CallKind, Requester } from "../admit/admission.ts";
import { RETRY_MS } from "../admit/job.ts";
import { overloaded, Refusal } from "../failure.ts";
import type { Key } from "../select/ticket.ts";
import { type KeyContext, KeyRecord, retrying } from "./key-record.ts";

/** The route step then follows the key. Callers see this only if concurrent requests keep moving it. */
export const ELSEWHERE = new Refusal(overloaded("concurrent requests with this key: repeat it with the same key"));

/** For a local request. It must come after the idempotency key in the ticket's list. */
export class PinCheck implements Key {
  readonly calls = 1;
  readonly #pin: KeyRecord;

  constructor(context: KeyContext, requester: Requester) {
    this.#pin = new KeyRecord(context, "cluster", requester);
  }

  record(): Promise<undefined> {
    return this.#refuseIfPinned("record");
  }

  async finish({ state }: AllocationResult): Promise<void> {
    if (state !== "Allocated") await this.#refuseIfPinned("lookup");
  }

  async #refuseIfPinned(kind: CallKind): Promise<undefined> {
    if ((await this.#pin.read(kind))?.cluster !== undefined) throw ELSEWHERE;
  }
}

/** For a multi-cluster request that has registered in its pin. A policy can lead back to this cluster, so a use through that pin does not count. */
export async function isUsedLocally(context: KeyContext, requester: Requester, pinId?: string): Promise<boolean> {
  const record = new KeyRecord(context, "server", requester);
  const { deadline, signal } = requester.call;
  const state = await retrying(context.clock, deadline.atMost(RETRY_MS), signal, () => record.read("record"));
  return state !== undefined && (pinId === undefined || record.sourcePin !== pinId);
}

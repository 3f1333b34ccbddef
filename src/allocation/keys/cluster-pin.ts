import { randomUUID } from "node:crypto";
import { isRejected } from "#api/meta/status.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { CallKind, Requester } from "../admit/admission.ts";
import { type KeyContext, KeyRecord, retrying, StaleRecord } from "./key-record.ts";

const RETRY_MS = 10_000;
/** How long to wait for concurrent repeats to leave a cluster that this request has already tried. */
const RELEASE_WAIT_MS = 500;
/** Beyond this many senders, the pin lasts until the key expires. */
const MAX_SENDERS = 8;
const PERMANENT = "*";

/**
 * Keeps all requests with one idempotency key on one cluster. A request registers as a sender before it calls a cluster, and withdraws
 * only if it certainly allocated nothing. The key can move to another cluster only when it has no senders.
 */
export class ClusterPin {
  /** How often this request has registered. The key may have had no pin before each time, unlike before a move. */
  registrations = 0;
  readonly #context: KeyContext;
  readonly #record: KeyRecord;
  readonly #sender: string;
  /** A write of this request may have been applied although it failed. */
  #inDoubt = false;
  /** This request has withdrawn, and the record does not say so yet. */
  #isLeaving = false;
  /** A request is admitted once. */
  #kind: CallKind = "pin";

  constructor(context: KeyContext, requester: Requester) {
    this.#context = context;
    // After a server that did not load, the next try can withdraw the earlier one, and so leave the cluster.
    this.#sender = requester.call.caller.loadId || randomUUID();
    this.#record = new KeyRecord(context, "cluster", requester);
  }

  /** Changes when the key loses its pin and gets a new one. */
  get id(): string | undefined {
    return this.#record.uid;
  }

  /** The cluster that the key was pinned to when its record was last read or written. Undefined once its only sender has left. */
  get cluster(): string | undefined {
    return this.#isLeaving && this.#isOnlySender ? undefined : this.#record.state?.cluster;
  }

  /**
   * Registers for the cluster that the key is pinned to, or else for `preferred`, and returns its name. Undefined if there is
   * neither, or if the key stays pinned to a cluster that is not allowed. It leaves no registration behind if it rejects.
   */
  async acquire(
    preferred: string | undefined,
    isAllowed: (cluster: string) => boolean,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const released = Deadline.after(this.#context.clock, RELEASE_WAIT_MS);
    try {
      const acquired = await this.#retrying(signal, async () => {
        if (preferred === undefined) await this.#record.read(this.#kind);
        if (this.#isLeaving && preferred !== undefined && this.#isOnlySender) return this.#move(preferred);
        if (this.#isLeaving) await this.#withdraw();
        const { cluster = preferred, senders = [] } = this.#record.state ?? {};
        if (cluster === undefined) return undefined;
        if (isAllowed(cluster)) return this.#register(cluster, senders);
        if (!released.hasPassed) throw this.#record.stale("the key is pinned to another cluster");
        return undefined;
      });
      this.#kind = "record";
      signal.throwIfAborted();
      return acquired;
    } catch (error) {
      this.#release().catch(() => {});
      throw error;
    }
  }

  /** Reads the cluster that the key is pinned to, without registering for it. */
  async read(kind: CallKind, signal: AbortSignal): Promise<string | undefined> {
    return (await this.#retrying(signal, () => this.#record.read(kind), false))?.cluster;
  }

  /** The cluster certainly allocated nothing. The next `acquire` or `flush` records that, so that a move takes one write. */
  leave(): void {
    this.#isLeaving = true;
  }

  async flush(): Promise<void> {
    if (this.#isLeaving) await this.#release();
  }

  async #release(): Promise<void> {
    if (this.#inDoubt || this.#record.state?.senders?.includes(this.#sender))
      await this.#retrying(undefined, () => this.#withdraw());
  }

  get #isOnlySender(): boolean {
    const { senders = [] } = this.#record.state ?? {};
    return senders.length === 1 && senders[0] === this.#sender;
  }

  async #withdraw(): Promise<void> {
    if (this.#inDoubt) await this.#record.read("record");
    this.#inDoubt = false;
    const { cluster, senders = [] } = this.#record.state ?? {};
    const others = senders.filter((sender) => sender !== this.#sender);
    if (others.length < senders.length)
      await (others.length > 0 ? this.#record.write({ cluster, senders: others }) : this.#record.delete());
    this.#isLeaving = false;
  }

  /** The write fails if another sender has registered since. */
  async #move(cluster: string): Promise<string> {
    if (cluster !== this.#record.state?.cluster) await this.#record.write({ cluster, senders: [this.#sender] });
    this.#isLeaving = false;
    return cluster;
  }

  async #register(cluster: string, senders: readonly string[]): Promise<string> {
    if (!senders.includes(PERMANENT) && !senders.includes(this.#sender)) {
      const sender = senders.length < MAX_SENDERS ? this.#sender : PERMANENT;
      await this.#record.write({ cluster, senders: [...senders, sender] }, this.#kind).catch((error: unknown) => {
        this.#inDoubt ||= error instanceof StaleRecord && !isRejected(error.cause);
        throw error;
      });
    }
    this.#inDoubt = false;
    this.registrations++;
    return cluster;
  }

  #retrying<T>(signal: AbortSignal | undefined, step: () => Promise<T>, readsAgain = true): Promise<T> {
    const { clock } = this.#context;
    return retrying(clock, Deadline.after(clock, RETRY_MS), signal, async (isRetry) => {
      if (isRetry && readsAgain) await this.#record.read("record");
      return step();
    });
  }
}

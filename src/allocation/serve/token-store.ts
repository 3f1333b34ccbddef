import { ALLOCATORTOKENS, type AllocatorToken } from "#api/allocation/token.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import type { ReconnectableInformer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";

/** Limits how long a stalled watch can hide a revocation. */
export const VERIFY_INTERVAL_MS = 5000;
/** A replica that cannot list the tokens still starts, for the clients that have certificates. */
const FIRST_LIST_WAIT_MS = 5000;
const LIST_TIMEOUT_MS = 5000;

/** The cluster's AllocatorTokens. While the API server is down, the last known ones stay valid. */
export class TokenStore implements Runnable {
  readonly name = "allocator tokens";
  readonly #client: Reader;
  readonly #clock: Clock;
  readonly #informer: ReconnectableInformer<AllocatorToken>;
  /** What a list has shown in place of a cached object: a later version, or null if it is gone. */
  readonly #corrections = new WeakMap<AllocatorToken, AllocatorToken | null>();

  constructor(client: Reader, { clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.#client = client;
    this.#clock = clock;
    this.#informer = createInformer(client, ALLOCATORTOKENS, { clock, log });
    this.#informer.addIndex("sha256", ({ spec }) => [spec.sha256]);
  }

  get isLoaded(): boolean {
    return this.#informer.synced;
  }

  /** Includes expired tokens. A finalizer does not delay a revocation. */
  find(sha256: string): AllocatorToken | undefined {
    return this.#informer.lister
      .byIndex("sha256", sha256)
      .flatMap((cached) => (this.#corrections.has(cached) ? (this.#corrections.get(cached) ?? []) : cached))
      .find(({ metadata, spec }) => spec.sha256 === sha256 && !metadata.deletionTimestamp);
  }

  list(): AllocatorToken[] {
    return this.#informer.lister.list().flatMap(({ spec }) => this.find(spec.sha256) ?? []);
  }

  ready(): Promise<void> {
    const waited = new Promise<void>((end) => this.#clock.after(FIRST_LIST_WAIT_MS, end));
    return Promise.race([this.#informer.ready(), waited]);
  }

  async run(signal: AbortSignal): Promise<void> {
    const watching = this.#informer.run(signal);
    while (!signal.aborted) {
      // The informer logs the failures of the API server.
      await this.#clock
        .sleep(VERIFY_INTERVAL_MS, signal)
        .then(() => this.#verify(signal))
        .catch(() => {});
    }
    await watching;
  }

  /** The list begins after the cache is read, so it is never the older of the two. */
  async #verify(stop: AbortSignal): Promise<void> {
    const cached = this.#informer.lister.list();
    if (cached.length === 0) return;
    const { items } = await Deadline.after(this.#clock, LIST_TIMEOUT_MS).run(stop, (signal) =>
      listAll(this.#client, ALLOCATORTOKENS, { signal }),
    );
    const listed = new Map(items.map((token) => [token.metadata.uid, token]));
    const outdated = cached.filter(
      ({ metadata }) => listed.get(metadata.uid)?.metadata.resourceVersion !== metadata.resourceVersion,
    );
    for (const token of outdated) this.#corrections.set(token, listed.get(token.metadata.uid) ?? null);
    if (outdated.length > 0 || items.length > cached.length) this.#informer.reconnect();
  }
}

/** Whether objects of one kind exist, at no cost until somebody asks, and at a bounded cost then. */
import { isDns1123Subdomain } from "#api/meta/names.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isForbidden } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";

/** For how long a read is relied on, together with the watch. */
export const PERIOD_MS = 5000;
export const MAX_READS_PER_PERIOD = 20;
/** How long after its start a read is still waited for. */
export const PATIENCE_MS = 250;
const FORBIDDEN_PAUSE_MS = 60_000;

export interface ExistenceOptions {
  readonly client: Reader;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random?: (() => number) | undefined;
}

interface Read {
  readonly startedAt: number;
  readonly done: Promise<void>;
  isMissing?: boolean;
}

/** The watch may lag behind an object's creation, so a name that it lacks is also read. */
export class Existence implements Runnable {
  readonly name: string;
  readonly #type: ResourceType<KubeObject>;
  readonly #options: ExistenceOptions;
  readonly #informer: Informer<KubeObject>;
  readonly #reads = new Map<string, Read>();
  /** Resolves once a read has shown that the account may list the kind. */
  readonly #needed = Promise.withResolvers<void>();
  #signal: AbortSignal | undefined;
  #periodEnds = Number.NEGATIVE_INFINITY;
  #pausedUntil = Number.NEGATIVE_INFINITY;

  constructor(type: ResourceType<KubeObject>, options: ExistenceOptions) {
    const { client, clock, log, random } = options;
    this.name = `names of ${type.plural}`;
    this.#type = type;
    this.#options = options;
    this.#informer = createInformer(client, type, { clock, log, random, transform: onlyName });
    this.#informer.addIndex("namespace", ({ metadata }) => [metadata.namespace ?? ""]);
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    await Promise.race([this.#needed.promise, aborted(signal)]);
    if (!signal.aborted) await this.#informer.run(signal);
  }

  namesIn(namespace: string, limit: number): string[] {
    const objects = this.#informer.lister.byIndex("namespace", namespace);
    return objects.slice(0, limit).map(({ metadata }) => metadata.name ?? "");
  }

  /** False if in doubt. `namespace` is empty for a cluster-scoped kind. Waits for at most `limitMs`, and never rejects. */
  async isMissing(namespace: string, name: string, limitMs: number): Promise<boolean> {
    const { clock } = this.#options;
    const key = namespace ? `${namespace}/${name}` : name;
    if (isDns1123Subdomain(name).length > 0) return true;
    if (this.#informer.lister.get(key)) return false;
    const read = this.#readOf(key, namespace, name);
    if (!read) return false;
    const waitMs = Math.min(limitMs, read.startedAt + PATIENCE_MS - clock.monotonic());
    if (read.isMissing === undefined && waitMs > 0)
      await Deadline.after(clock, waitMs)
        .run(undefined, () => read.done)
        .catch(() => {});
    return read.isMissing === true && !this.#informer.lister.get(key);
  }

  #readOf(key: string, namespace: string, name: string): Read | undefined {
    const { client, clock } = this.#options;
    const now = clock.monotonic();
    if (!this.#signal || now < this.#pausedUntil) return undefined;
    if (now >= this.#periodEnds) {
      this.#reads.clear();
      this.#periodEnds = now + PERIOD_MS;
    }
    if (this.#reads.has(key) || this.#reads.size >= MAX_READS_PER_PERIOD) return this.#reads.get(key);
    const options = { ...(namespace && { namespace }), fieldSelector: `metadata.name=${name}` };
    const done = Deadline.after(clock, PERIOD_MS)
      .run(this.#signal, async (signal) => {
        const { items } = await client.list(this.#type, { ...options, signal });
        this.#needed.resolve();
        await this.#informer.ready();
        read.isMissing = items.length === 0;
      })
      .catch((error: unknown) => {
        read.isMissing = false;
        if (isForbidden(error)) this.#pausedUntil = clock.monotonic() + FORBIDDEN_PAUSE_MS;
      });
    const read: Read = { startedAt: now, done };
    this.#reads.set(key, read);
    return read;
  }
}

function onlyName({ apiVersion, kind, metadata: { name, namespace, uid, resourceVersion } }: KubeObject): KubeObject {
  return { apiVersion, kind, metadata: { name, namespace, uid, resourceVersion } };
}

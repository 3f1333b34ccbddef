import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { isExpired } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import type { Lister, ReconnectableInformer } from "#kube/runtime/informer.ts";
import { createInformer, type InformerOptions } from "#kube/runtime/shared-informer.ts";
import { silentLogger } from "#runtime/logger.ts";

/** An informer that exposes why it is failing, so that the page can say so. */
export class Source<T extends KubeObject> {
  readonly plural: string;
  readonly informer: ReconnectableInformer<T>;
  readonly lister: Lister<T>;
  /** Resolves after the first list, whether it succeeded or not. */
  readonly settled: Promise<void>;
  /** The last failure. Cleared when a watch opens. */
  error: unknown;

  constructor(client: Reader, type: ResourceType<T>, options: Omit<InformerOptions<T>, "log">) {
    const failed = Promise.withResolvers<void>();
    const fail = (error: unknown): never => {
      if (!isExpired(error)) {
        this.error = error;
        failed.resolve();
      }
      throw error;
    };
    const reader: Pick<Reader, "list" | "watch"> = {
      list: (...request) => client.list(...request).catch(fail),
      watch: async (...request) => {
        const events = await client.watch(...request).catch(fail);
        this.error = undefined;
        return events;
      },
    };
    this.plural = type.plural;
    this.informer = createInformer(reader, type, { ...options, log: silentLogger });
    this.lister = this.informer.lister;
    this.settled = Promise.race([this.informer.ready(), failed.promise]);
  }

  /** The objects of one namespace, or of all if it is empty. */
  in(namespace: string): readonly T[] {
    const all = this.lister.list();
    return namespace ? all.filter(({ metadata }) => metadata.namespace === namespace) : all;
  }
}

import { type KubeObject, objectKey } from "#api/meta/object.ts";
import type { InformerHandler } from "#kube/runtime/informer.ts";

/** Stands in for an informer whose events the test sends itself. Every index returns all objects. */
export class ScriptedInformer<T extends KubeObject> {
  readonly #objects = new Map<string, T>();
  readonly #handlers: InformerHandler<T>[] = [];
  readonly lister = {
    get: (key: string) => this.#objects.get(key),
    list: () => [...this.#objects.values()],
    byIndex: () => [...this.#objects.values()],
  };

  addHandler(handler: InformerHandler<T>): void {
    this.#handlers.push(handler);
  }

  /** Adds or updates the object. */
  put(object: T): void {
    const old = this.#objects.get(objectKey(object));
    this.#objects.set(objectKey(object), object);
    for (const handler of this.#handlers) {
      if (old) handler.update?.(object, old);
      else handler.add?.(object);
    }
  }

  delete(object: T): void {
    this.#objects.delete(objectKey(object));
    for (const handler of this.#handlers) handler.delete?.(object);
  }
}

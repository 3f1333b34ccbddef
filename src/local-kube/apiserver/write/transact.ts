/** Runs a write whose decision may have to wait for something (an admission plugin) without losing atomicity. */
import type { Mutation, Objects, StoredObject, WriteResult } from "../../store/objects.ts";

export type MaybePromise<T> = T | Promise<T>;

/** Like `then`, but synchronous when the value is not a promise. */
export function andThen<T, U>(value: MaybePromise<T>, next: (value: T) => MaybePromise<U>): MaybePromise<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}

class Waiting extends Error {
  readonly mutation: Promise<Mutation>;
  readonly base: number | undefined;

  constructor(mutation: Promise<Mutation>, base: number | undefined) {
    super("the write decision is still pending");
    this.mutation = mutation;
    this.base = base;
  }
}

/**
 * Commits the result of applying `plan` to the latest version. A synchronous plan runs atomically inside the store's
 * write. An asynchronous plan is committed only if the version it read is still the latest, and is rerun otherwise.
 * `plan` must therefore have no side effects.
 */
export async function transact(
  objects: Objects,
  collection: string,
  key: string,
  plan: (current: StoredObject | undefined) => MaybePromise<Mutation>,
): Promise<WriteResult> {
  let decided: { readonly base: number | undefined; readonly mutation: Mutation } | undefined;
  for (;;) {
    try {
      return await objects.write(collection, key, (current) => {
        if (decided && decided.base === current?.revision) return decided.mutation;
        const mutation = plan(current);
        if (mutation instanceof Promise) throw new Waiting(mutation, current?.revision);
        return mutation;
      });
    } catch (error) {
      if (!(error instanceof Waiting)) throw error;
      decided = { base: error.base, mutation: await error.mutation };
    }
  }
}

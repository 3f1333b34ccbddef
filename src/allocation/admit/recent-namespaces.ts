/** A namespace counts as active for this long after the start of its last call. */
const ACTIVE_MS = 5000;

/** Tells whether a namespace has the API server to itself, as far as this process knows. Times are monotonic. */
export class RecentNamespaces {
  #last = { namespace: "", at: Number.NEGATIVE_INFINITY };
  /** The last call of any other namespace than that one. */
  #otherAt = Number.NEGATIVE_INFINITY;

  called(namespace: string, now: number): void {
    if (namespace !== this.#last.namespace) this.#otherAt = this.#last.at;
    this.#last = { namespace, at: now };
  }

  hasOtherThan(namespace: string, now: number): boolean {
    return now - (namespace === this.#last.namespace ? this.#otherAt : this.#last.at) < ACTIVE_MS;
  }
}

import { type AllocatorError, InvalidRequestError, NotAuthorizedError } from "./errors.ts";

/** One refusal may come from an allocator that is stopping, or from credentials that are being rotated. */
const REFUSED_MS = 1000;
/** Long enough for an upgrade that began with the backend. */
const UNSUPPORTED_MS = 300_000;

/** Without a reason, it is from a gateway that does not route the call. */
const lacksCall = (error: AllocatorError): boolean =>
  error instanceof InvalidRequestError && (error.reason ?? "UNSUPPORTED") === "UNSUPPORTED";

/**
 * Owns the namespaces for which every endpoint refuses checks, and decides when that ends the loop.
 * A refusal for one namespace may only mean that a result is wrong. So it must last for all named ones, and the client's own.
 */
export class Refusals {
  readonly #own: string;
  #named: readonly string[] = [];
  /** `error` is set once the refusal has lasted too long. */
  readonly #refused = new Map<string, { readonly since: number; readonly error: AllocatorError | undefined }>();

  constructor(ownNamespace: string) {
    this.#own = ownNamespace;
  }

  /** Starts a round whose results are in these namespaces. */
  prune(named: ReadonlySet<string>): void {
    this.#named = [...named];
    for (const each of this.#refused.keys()) if (!named.has(each) && each !== this.#own) this.#refused.delete(each);
  }

  record(namespace: string, failures: readonly AllocatorError[], now: number): void {
    if (failures.length > 0 && failures.every((each) => each instanceof NotAuthorizedError || lacksCall(each))) {
      const since = this.#refused.get(namespace)?.since ?? now;
      const isFinal = now - since >= (failures.some(lacksCall) ? UNSUPPORTED_MS : REFUSED_MS);
      this.#refused.set(namespace, { since, error: isFinal ? failures[0] : undefined });
    } else this.#refused.delete(namespace);
  }

  /** The error that ends the loop, if any. */
  failure(): AllocatorError | undefined {
    const errors = [...this.#named, this.#own].map((each) => this.#refused.get(each)?.error);
    return this.#named.length > 0 && errors.every(Boolean) ? errors[0] : undefined;
  }

  /** Every named namespace is refused, and no result leads to a check of the client's own. */
  needsOwnCheck(): boolean {
    return this.#named.length > 0 && this.#named.every((each) => each !== this.#own && this.#refused.has(each));
  }
}

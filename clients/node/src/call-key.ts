/**
 * A call's idempotency key. The allocator decides which server a match has, so a new key only tells it to leave a cluster.
 * All other changes are for Agones, where the client has to replace a server.
 */
import { digest, type Plan } from "./request.ts";

/** Ends a key that is sent with only the selectors for Ready servers, so that a repeat with that key is the same request. */
const READY_ONLY = "-ready";

export class CallKey {
  value: string;
  readonly #plan: Plan;
  /** The servers and clusters that earlier keys led to. */
  readonly #passed: string[] = [];

  constructor(plan: Plan, first = plan.key) {
    this.#plan = plan;
    this.value = first;
    if (plan.replaces.length > 0) this.avoid(plan.replaces.join(","));
  }

  get isReadyOnly(): boolean {
    return this.value.endsWith(READY_ONLY) && this.#plan.readySelectors.length > 0;
  }

  /** The key depends only on what it avoids, so a repeat of the call finds the same replacement. False if the name is not new. */
  avoid(name: string): boolean {
    const times = this.#passed.filter((each) => each === name).length;
    this.#passed.push(name);
    this.value = digest(`${this.#plan.identity}\n${name}\n${times}`);
    return times === 0;
  }

  /** Follows a response with an ended or lost server. False if no key can avoid it. */
  passServer(name: string): boolean {
    if (!this.#plan.replaces.includes(name)) this.avoid(name);
    else if (this.#plan.readySelectors.length > 0 && !this.isReadyOnly) this.value += READY_ONLY;
    else return false;
    return true;
  }
}

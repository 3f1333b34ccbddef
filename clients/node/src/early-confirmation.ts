import type { Endpoint } from "./endpoint.ts";
import type { Body } from "./response.ts";

const MAX_DELAY_MS = 1000;

/** Confirms the best servers so far while a lookup waits for a slow cluster, so that their claims do not expire. */
export class EarlyConfirmation {
  readonly #dueAt: number;
  readonly #confirm: (server: Body, endpoint: Endpoint) => Promise<unknown>;
  readonly #timers: ReturnType<typeof setTimeout>[] = [];
  #highest = 0;

  /** Failures of `confirm` are ignored, because the confirmation by ID follows. */
  constructor(timeoutMs: number, confirm: (server: Body, endpoint: Endpoint) => Promise<unknown>) {
    this.#dueAt = performance.now() + Math.min(timeoutMs / 6, MAX_DELAY_MS);
    this.#confirm = confirm;
  }

  /** Takes one cluster's response to the lookup. */
  add({ servers }: Body, endpoint: Endpoint): void {
    for (const server of servers?.filter(({ state }) => state === "Running") ?? []) {
      const { generation = 0 } = server;
      this.#highest = Math.max(this.#highest, generation);
      const confirmIfBest = (): void => {
        if (generation === this.#highest) this.#confirm(server, endpoint).catch(() => {});
      };
      this.#timers.push(setTimeout(confirmIfBest, Math.max(0, this.#dueAt - performance.now())));
    }
  }

  /** Requests that have begun go on. */
  stop(): void {
    for (const timer of this.#timers) clearTimeout(timer);
  }
}

/** Runs work in sequential rounds. All calls made during a round share the next one. */
export class Rounds {
  readonly #work: () => Promise<void>;
  #last: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  /** `work` runs one round, covering every request made before it starts. */
  constructor(work: () => Promise<void>) {
    this.#work = work;
  }

  /** Settles with the first round that starts after this call. */
  next(): Promise<void> {
    this.#next ??= this.settled().then(() => {
      this.#next = undefined;
      return this.#work();
    });
    this.#last = this.#next;
    return this.#next;
  }

  /** Resolves once all requested rounds have finished or failed. */
  settled(): Promise<void> {
    return this.#last.catch(() => {});
  }
}

/** Refuses requests after an etcd restore, while a server in a match may still look Ready and its world closed. */
import { type MarkerOptions, readMarker } from "#kube/restore-marker.ts";
import { Deadline } from "#runtime/deadline.ts";
import { Refusal, statusFailure } from "../failure.ts";
import { refused, type Step } from "../outcome.ts";

/** Ends the pause if no controller does. It leaves time for a leader election and the controller's own wait. */
export const MAX_PAUSE_MS = 90_000;
const POLL_MS = 1000;

const RESTORED = refused(
  statusFailure("ServiceUnavailable", "etcd was restored, and running matches are still being recovered"),
);

export class RestorePause {
  readonly #options: MarkerOptions;
  #pause: { readonly restore: string; readonly until: Deadline } | undefined;
  #isFirstList = true;

  constructor(options: MarkerOptions) {
    this.#options = options;
  }

  /** For the GameServer informer, so that the pause begins before the cache has the restored servers. */
  readonly acceptList = async (signal: AbortSignal): Promise<boolean> => {
    const { clock, log } = this.#options;
    const restore = (await readMarker(this.#options, signal))?.restore;
    const isFirst = this.#isFirstList;
    this.#isFirstList = false;
    if (!restore || restore === this.#pause?.restore) return true;
    log.warn({}, "etcd was restored; refusing allocations until SDK servers have reported their matches");
    this.#pause = { restore, until: Deadline.after(clock, MAX_PAUSE_MS) };
    const over = this.#awaitRenewal(signal).catch((error: unknown) => {
      if (!signal.aborted) log.error({ error }, "Cannot read the restore marker");
    });
    // A new replica has to become ready, because extensions also serves the webhooks.
    if (isFirst) return true;
    // Requests that are already waiting for a server would take a restored one.
    await over;
    return false;
  };

  readonly refuse: Step = async (request, call, next) => (this.#isPaused ? RESTORED : next(request, call));

  throwIfPaused(): void {
    if (this.#isPaused) throw new Refusal(RESTORED.failure);
  }

  get #isPaused(): boolean {
    return this.#pause?.until.hasPassed === false;
  }

  async #awaitRenewal(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    while (this.#isPaused) {
      await clock.sleep(POLL_MS, signal);
      const marker = await readMarker(this.#options, signal);
      if (marker && !marker.restore) this.#pause = undefined;
    }
    log.info({}, "Allocating again after the restore");
  }
}

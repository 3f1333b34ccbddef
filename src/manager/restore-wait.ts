/** Keeps the controllers away from restored GameServers until their SDK servers have had time to correct them. */
import { CONFIG_MAPS } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { type Marker, type MarkerOptions, readMarker, renewed, tryReadMarker } from "#kube/restore-marker.ts";
import type { Runnable } from "#runtime/runnable.ts";

/** An SDK server needs two attempts, each after a backoff of up to 10 s, and one may first have to time out. */
export const SDK_SERVERS_WAIT_MS = 40_000;
/** Lets the controllers remove the servers that have ended since the snapshot, before allocation resumes. */
const CLEANUP_MS = 5000;
const RENEWAL_MS = 3_600_000;

/** Run it with the controllers. It renews the restore marker, which tells allocators that the wait is over. */
export class RestoreWait implements Runnable {
  readonly name = "restore marker";
  readonly #options: MarkerOptions & { readonly client: Pick<Client, "update"> };
  #waitedFor: string | undefined;
  #renewAt = 0;

  constructor(options: MarkerOptions & { readonly client: Pick<Client, "update"> }) {
    this.#options = options;
  }

  /** For the GameServer informer. No controller starts before that has accepted a list. */
  readonly acceptList = async (signal: AbortSignal): Promise<boolean> =>
    !(await this.#wait(await tryReadMarker(this.#options, signal), signal));

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    for (;;) {
      await clock.sleep(CLEANUP_MS, signal);
      if (clock.monotonic() < this.#renewAt) continue;
      await this.#renew(signal).catch((error: unknown) => {
        signal.throwIfAborted();
        log.warn({ error }, "Cannot renew the restore marker; retrying");
      });
    }
  }

  /** Returns whether it had to wait. */
  async #wait(marker: Marker | undefined, signal: AbortSignal): Promise<boolean> {
    const { clock, log } = this.#options;
    if (!marker?.restore || marker.restore === this.#waitedFor) return false;
    log.warn(
      { seconds: SDK_SERVERS_WAIT_MS / 1000 },
      "etcd was restored; waiting for SDK servers to report their matches",
    );
    await clock.sleep(SDK_SERVERS_WAIT_MS, signal);
    this.#waitedFor = marker.restore;
    this.#renewAt = 0;
    return true;
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { client, clock } = this.#options;
    const marker = await readMarker(this.#options, signal);
    // The informer may not have noticed the restore yet.
    if (await this.#wait(marker, signal)) return;
    if (marker) await client.update(CONFIG_MAPS, renewed(marker, clock.now()));
    this.#waitedFor = undefined;
    this.#renewAt = clock.monotonic() + RENEWAL_MS;
  }
}

import { SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { transition } from "#rules/match/transition.ts";
import type { Clock } from "#runtime/clock.ts";

/** How long one attempt waits for the reply, and how long that reply stays valid. */
const ATTEMPT_MS = 10_000;

/**
 * Precedes every ending by a timer. An SDK server may hold a call that it has acknowledged but not written, and it writes
 * its reply after all such calls. The caller then decides again, and writes conditionally on the version that it polled.
 *
 * Silence is counted in attempts that the API stored, so an outage or a pause of any length uses up only one.
 */
export class SdkCheck {
  readonly #clock: Clock;
  readonly #maxAttempts: number;
  #last: { readonly version: string; readonly attempt: number; readonly expiresAt: number } | undefined;

  constructor(clock: Clock, maxAttempts: number) {
    this.#clock = clock;
    this.#maxAttempts = maxAttempts;
  }

  /** Asks the SDK server if necessary. Poll again when the server changes, or after the returned time. */
  async poll(
    server: GameServer,
    update: (server: GameServer) => Promise<unknown>,
  ): Promise<"replied" | "silent" | { readonly requeueAfterMs: number }> {
    const { resourceVersion: version = "" } = server.metadata;
    const reply = server.metadata.annotations?.[SDK_REPLY_ANNOTATION];
    const last = this.#last;
    // The version that the attempt replaced can still show an earlier reply.
    const hasReplied = reply !== undefined && version !== last?.version;
    const leftMs = last ? Math.ceil(last.expiresAt - this.#clock.monotonic()) : 0;
    if (leftMs > 0) return hasReplied ? "replied" : { requeueAfterMs: leftMs };
    const unanswered = last && !hasReplied ? last.attempt : 0;
    if (unanswered >= this.#maxAttempts) return "silent";
    await update(transition(server, { type: "CheckSdk" }));
    this.#last = { version, attempt: unanswered + 1, expiresAt: this.#clock.monotonic() + ATTEMPT_MS };
    return { requeueAfterMs: ATTEMPT_MS };
  }
}

/** Reacts to a drain warning: tells the players, and ends the match before the deadline. */
import type { GameServer } from "./sdk-client.ts";

/** Time to save the match and call Shutdown. It also covers a clock that differs from the control plane's. */
const MARGIN_MS = 5000;
/** The longest delay that `setTimeout` accepts. */
const MAX_DELAY_MS = 2 ** 31 - 1;

export interface Match {
  /** Sends a line to every player. */
  announce(text: string): void;
  /** Saves the match and calls Shutdown. */
  finish(): void;
}

export class DrainWatcher {
  readonly #match: Match;
  /** The current warning as it was announced, or empty. */
  #warning = "";
  #timer: NodeJS.Timeout | undefined;

  constructor(match: Match) {
    this.#match = match;
  }

  /** While true, the server should not start another match. */
  get isDraining(): boolean {
    return this.#warning !== "";
  }

  /** Call this with every watch update. Updates repeat, so only a changed warning has an effect. */
  update({ object_meta: { annotations } }: GameServer): void {
    const reason = annotations["stadion.dev/drain-reason"];
    const deadline = annotations["stadion.dev/drain-deadline"] ?? "";
    const warning = reason === undefined ? "" : `DRAIN: ${reason} ${deadline}`.trim();
    if (warning === this.#warning) return;
    this.#warning = warning;
    clearTimeout(this.#timer);
    this.#match.announce(warning || "DRAIN CANCELLED");
    // Without a deadline, the match may run to its normal end.
    const delay = Date.parse(deadline) - MARGIN_MS - Date.now();
    if (warning && delay <= MAX_DELAY_MS) this.#timer = setTimeout(() => this.#match.finish(), Math.max(delay, 0));
  }
}

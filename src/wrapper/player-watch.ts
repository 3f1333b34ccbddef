/**
 * Turns the answers of `--players-command` into SDK calls.
 *
 * Both limits count rounds of one query each, and not time, so a pause of the machine brings neither closer.
 * Whatever is unknown starts the count again.
 */

import { LAST_ALLOCATED_ANNOTATION, SDK_PREFIX } from "#api/agones/constants.ts";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";
import {
  CLAIM_WINDOW_ANNOTATION,
  CLAIMED_ANNOTATION,
  WRAPPER_PLAYERS_ANNOTATION,
  WRAPPER_VERDICT_ANNOTATION,
} from "#rules/match/keys.ts";
import { verdictIn, verdictText } from "#rules/match/wrapper-verdict.ts";
import type { Clock } from "#runtime/clock.ts";
import { PLAYERS_COUNTER, type WrapperOptions } from "./options.ts";
import { noAnswerLine } from "./player-log.ts";
import type { NoAnswer } from "./query-players.ts";
import { isInMatch, type SdkReporter, type ServerView } from "./sdk-reporter.ts";

const ROUND_SECONDS = 5;
const ROUND_MS = ROUND_SECONDS * 1000;
/** The first queries come sooner, because a match may be waiting for its game to load. */
const QUICK_START = { queries: 10, ms: 1_000 };
/** A longer gap between two rounds is a pause, after which players and the game need time to recover. */
const MAX_GAP_MS = 3 * ROUND_MS;
/** An older answer ends no match. */
const MAX_ANSWER_AGE_MS = 1_000;
/** The least time between two logged failures, before and after the first answer. */
const LOG_GAP_MS = { starting: 60_000, running: 600_000 };
/** The annotation that is written before a match is ended. */
const EMPTY_KEY = "empty-at";

export interface PlayerWatchOptions extends Pick<WrapperOptions, "maxEmptySeconds" | "maxSilentSeconds"> {
  readonly query: (signal: AbortSignal) => Promise<number | NoAnswer>;
  readonly sdk: Pick<SdkReporter, "gameServer" | "setAnnotation" | "setCount" | "tryShutdown">;
  readonly clock: Clock;
  readonly log: (message: string) => void;
  /** Aborts when the game is asked to stop, or has exited. */
  readonly signal: AbortSignal;
}

/** Rounds in a row in which a match had no players. */
interface Emptiness {
  readonly allocation: string | undefined;
  /** When the first of them read the server, by the monotonic clock. A slow query makes that late in its round. */
  readonly since: number;
  /** From the first of them to the last. */
  seconds: number;
  /** The value that the last round has written to `EMPTY_KEY`. */
  mark?: string;
}

export class PlayerWatch {
  readonly #options: PlayerWatchOptions;
  #empty: Emptiness | undefined;
  #silentSeconds: number | undefined;
  /** Set from the limit until the next answer. */
  #silence: WrapperVerdict | undefined;
  #roundsWithoutPings = 0;
  #health: NonNullable<ServerView["spec"]>["health"];
  #hadPlayer = false;
  #loggedAt = -Infinity;

  constructor(options: PlayerWatchOptions) {
    this.#options = options;
  }

  /** Whether to send health pings. A game that is saving need not answer. */
  get isHealthy(): boolean {
    return this.#roundsWithoutPings === 0 || this.#options.signal.aborted;
  }

  /** A wrong command thus fails its release, and not a match. Rejects when the signal aborts. */
  async untilAnswer(): Promise<void> {
    const { clock, signal } = this.#options;
    for (let queries = 1; typeof (await this.#ask(LOG_GAP_MS.starting)) !== "number"; queries++)
      await clock.sleep(queries < QUICK_START.queries ? QUICK_START.ms : ROUND_MS, signal);
    this.#loggedAt = -Infinity;
  }

  /** Resolves once it has ended the match. Rejects when the signal aborts. */
  async follow(): Promise<void> {
    const { maxEmptySeconds = 0, sdk, clock, signal } = this.#options;
    let sinceLastRound = stopwatch(clock);
    for (;;) {
      const start = clock.monotonic();
      const answer = await this.#ask(LOG_GAP_MS.running);
      const answerAge = stopwatch(clock);
      // The read follows the query, so that it shows every allocation that the answer may not count yet.
      const server = await sdk.gameServer(signal);
      signal.throwIfAborted();
      if (sinceLastRound() > MAX_GAP_MS) this.#empty = this.#silentSeconds = undefined;
      sinceLastRound = stopwatch(clock);
      this.#health = server?.spec?.health ?? this.#health;
      this.#countSilence(answer);
      const isOver = this.#countEmptiness(answer, server);
      if (server) await this.#declare(isOver ? { limit: "Empty", seconds: maxEmptySeconds } : this.#silence, server);
      if (isOver && answerAge() <= MAX_ANSWER_AGE_MS && (await this.#endMatch())) return;
      await this.#markEmpty();
      await this.#publish(answer, server);
      await clock.sleep(Math.max(0, start + ROUND_MS - clock.monotonic()), signal);
    }
  }

  async #ask(logGapMs: number): Promise<number | NoAnswer> {
    const { query, clock, log, signal } = this.#options;
    const answer = await query(signal);
    if (typeof answer !== "number" && clock.monotonic() - this.#loggedAt >= logGapMs) {
      this.#loggedAt = clock.monotonic();
      log(noAnswerLine(answer.problem));
    }
    return answer;
  }

  #countSilence(answer: number | NoAnswer): void {
    const { maxSilentSeconds = Infinity, log } = this.#options;
    const isSilent = typeof answer !== "number" && !answer.isBroken;
    this.#silentSeconds = isSilent ? (this.#silentSeconds ?? -ROUND_SECONDS) + ROUND_SECONDS : undefined;
    if (!isSilent || (this.#silentSeconds ?? 0) < maxSilentSeconds) {
      this.#roundsWithoutPings = 0;
      if (typeof answer !== "number" || !this.#silence) return;
      log("the game answers --players-command again, so its health pings resume");
      this.#silence = undefined;
      return;
    }
    if (!this.#silence) {
      this.#silence = { limit: "Silent", seconds: maxSilentSeconds };
      log(
        `the game has not answered --players-command for ${maxSilentSeconds} seconds, so its health pings stop: ${answer.problem}`,
      );
    }
    // An SDK server that has restarted checks nothing until its first ping. So if the server has had twice the time
    // that it needs to fail, one round has pings again.
    const { period_seconds: period, failure_threshold: threshold } = this.#health ?? {};
    const patience = 2 * (period || 5) * ((threshold || 3) + 2);
    this.#roundsWithoutPings = this.#roundsWithoutPings * ROUND_SECONDS < patience ? this.#roundsWithoutPings + 1 : 0;
  }

  /** Returns whether the match is to be ended. An allocation starts the count again, because its players are on their way. */
  #countEmptiness(answer: number | NoAnswer, server: ServerView | undefined): boolean {
    const { [LAST_ALLOCATED_ANNOTATION]: allocation, [SDK_PREFIX + EMPTY_KEY]: stored } =
      server?.object_meta?.annotations ?? {};
    const { maxEmptySeconds = Infinity, clock } = this.#options;
    const last = this.#empty;
    if (answer !== 0 || !server || !isInMatch(server)) this.#empty = undefined;
    else if (!last || last.allocation !== allocation || (last.mark && last.mark !== stored))
      this.#empty = { allocation, since: clock.monotonic(), seconds: 0 };
    else last.seconds += ROUND_SECONDS;
    return this.#empty?.mark !== undefined && clock.monotonic() - this.#empty.since >= maxEmptySeconds * 1000;
  }

  /**
   * In the last round before the limit, writes a mark that the next round must read back. An SDK server that is cut off
   * from the API server still answers: it would miss a join, and store a Shutdown much later, when players may be back.
   */
  async #markEmpty(): Promise<void> {
    const { maxEmptySeconds = Infinity, sdk, clock, signal } = this.#options;
    if (!this.#empty || this.#empty.seconds + ROUND_SECONDS < maxEmptySeconds) return;
    this.#empty.mark = new Date(clock.now()).toISOString();
    await sdk.setAnnotation(EMPTY_KEY, this.#empty.mark, signal);
  }

  /** Stores or withdraws the verdict that `why` reports. It writes only a change, and the next round repeats a failed call. */
  async #declare(verdict: WrapperVerdict | undefined, server: ServerView): Promise<void> {
    const { sdk, signal } = this.#options;
    const annotations = server.object_meta?.annotations ?? {};
    if (verdict?.limit === verdictIn(annotations)?.limit) return;
    const text = verdict ? verdictText(verdict, annotations) : "";
    await sdk.setAnnotation(WRAPPER_VERDICT_ANNOTATION.slice(SDK_PREFIX.length), text, signal);
  }

  /** The usual stop follows, and lets the game save. That stop can begin before the call has returned. */
  async #endMatch(): Promise<boolean> {
    const { maxEmptySeconds = 0, sdk, log, signal } = this.#options;
    log(`the server has had no players for ${maxEmptySeconds} seconds, so its match is ended`);
    if (await sdk.tryShutdown(signal)) return true;
    this.#empty = undefined;
    return false;
  }

  /** Writes only what has changed. The next round repeats a failed call. */
  async #publish(answer: number | NoAnswer, server: ServerView | undefined): Promise<void> {
    const { sdk, signal } = this.#options;
    this.#hadPlayer ||= typeof answer === "number" && answer > 0;
    if (!server) return;
    this.#hadPlayer &&= isInMatch(server);
    const { [CLAIM_WINDOW_ANNOTATION]: claim, [CLAIMED_ANNOTATION]: claimed } = server.object_meta?.annotations ?? {};
    if (this.#hadPlayer && claim && claimed === undefined) await sdk.setAnnotation("claimed", "true", signal);
    if (typeof answer !== "number") return;
    // Nothing else tells a release or a drain that a server without a match has players.
    if (!isInMatch(server) && `${answer}` !== (server.object_meta?.annotations?.[WRAPPER_PLAYERS_ANNOTATION] ?? "0"))
      await sdk.setAnnotation(WRAPPER_PLAYERS_ANNOTATION.slice(SDK_PREFIX.length), `${answer}`, signal);
    const counter = server.status?.counters?.[PLAYERS_COUNTER];
    if (!counter) return;
    const count = Math.min(answer, Number(counter.capacity ?? 0));
    if (count !== Number(counter.count ?? 0)) await sdk.setCount(PLAYERS_COUNTER, count, signal);
  }
}

/** Returns a function for the milliseconds since now. Only the wall clock runs while a machine is suspended. */
function stopwatch(clock: Clock): () => number {
  const [monotonic, now] = [clock.monotonic(), clock.now()];
  return () => Math.max(clock.monotonic() - monotonic, clock.now() - now);
}

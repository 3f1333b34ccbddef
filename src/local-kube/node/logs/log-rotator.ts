/**
 * Rotates the logs of running containers and samples their sizes. Output reaches the files without the agent, so the
 * samples are the only source of timestamps, accurate to `LOOK_MS`.
 */
import { stat } from "node:fs/promises";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { rotateLog } from "./container-log.ts";

export interface LogRotatorOptions {
  /** The log files of running containers. */
  readonly files: () => Iterable<string>;
  /** The size at which a log is rotated. */
  readonly maxBytes: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The log's end offset at `time`, relative to the start of the current file. */
interface Mark {
  readonly time: number;
  readonly size: number;
}

const LOOK_MS = 5_000;
/** Check again sooner after a rotation, because the log may be growing fast. */
const LOOK_AGAIN_MS = 500;
const MAX_MARKS = 500;

export class LogRotator implements Runnable {
  readonly name = "container logs";
  readonly #options: LogRotatorOptions;
  readonly #marks = new Map<string, readonly Mark[]>();

  constructor(options: LogRotatorOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    while (!signal.aborted) {
      const moved = await this.look().catch((error: unknown) => {
        log.warn({ error }, "Failed to rotate container logs");
        return 0;
      });
      await clock.sleep(moved > 0 ? LOOK_AGAIN_MS : LOOK_MS, signal).catch(() => {});
    }
  }

  /** Checks all logs once. Resolves with the number of bytes rotated. */
  async look(): Promise<number> {
    const files = new Set(this.#options.files());
    let all = 0;
    for (const file of files) {
      const moved = await rotateLog(file, this.#options.maxBytes);
      all += moved;
      if (moved > 0) this.#marks.set(file, this.#shifted(file, moved));
      else this.#marks.set(file, await this.#marked(file));
    }
    for (const file of this.#marks.keys()) if (!files.has(file)) this.#marks.delete(file);
    return all;
  }

  /** Shifts the samples after a rotation, and drops those from before the rotated file. */
  #shifted(file: string, moved: number): readonly Mark[] {
    const marks = [...(this.#marks.get(file) ?? []), { time: this.#options.clock.now(), size: moved }];
    const shifted = marks.map(({ time, size }) => ({ time, size: size - moved }));
    const first = shifted.findLastIndex(({ size }) => size <= -moved);
    return shifted.slice(Math.max(0, first));
  }

  async #marked(file: string): Promise<readonly Mark[]> {
    const marks = this.#marks.get(file) ?? [];
    const size = await stat(file).then(
      (found) => found.size,
      () => 0,
    );
    if (size === (marks.at(-1)?.size ?? 0)) return marks;
    const thinned = marks.length < MAX_MARKS ? marks : marks.filter((_, index) => index % 2 === 1);
    return [...thinned, { time: this.#options.clock.now(), size }];
  }

  /**
   * An offset that precedes all output since `time`, and possibly some older lines. Without samples, it precedes the
   * whole log.
   */
  startOf(file: string, time: number): number {
    return this.#marks.get(file)?.findLast((mark) => mark.time <= time)?.size ?? Number.NEGATIVE_INFINITY;
  }

  /** The latest time at which the byte at `offset` can have been written. */
  timeAt(file: string, offset: number): number {
    return this.#marks.get(file)?.find((mark) => mark.size > offset)?.time ?? this.#options.clock.now();
  }
}

/** Writes log lines to standard output without blocking the event loop. Lines that cannot be written are dropped. */
import { fstatSync, writeFile, writeFileSync } from "node:fs";
import { systemClock } from "./clock.ts";

const STDOUT = 1;
/** New lines are dropped while this many characters are waiting for a slow reader or disk. */
export const MAX_BACKLOG = 1024 * 1024;
const FLUSH_TIMEOUT_MS = 2000;

interface Sink {
  /** Characters not yet written. */
  backlog(): number;
  /** Calls `done` when the text has been written or has failed. */
  write(text: string, done: () => void): void;
}

/** All loggers of a process share one sink, which keeps their lines in order. */
let sink: Sink | undefined;
let lastWrite: Promise<void> = Promise.resolve();
let dropped = 0;

export function writeLog(line: string): void {
  sink ??= openSink();
  if (sink.backlog() >= MAX_BACKLOG) dropped++;
  else enqueue(takeDropNotice() + line);
}

/** Call before exiting. Waits for the backlog, but gives up on a reader that has stalled. */
export function flushLog(): Promise<void> {
  if (dropped > 0) enqueue(takeDropNotice());
  return new Promise((resolve) => {
    const cancel = systemClock.after(FLUSH_TIMEOUT_MS, resolve);
    void lastWrite.then(cancel).then(resolve);
  });
}

function enqueue(text: string): void {
  lastWrite = new Promise((resolve) => sink?.write(text, resolve));
}

function takeDropNotice(): string {
  if (dropped === 0) return "";
  const time = new Date(systemClock.now()).toISOString();
  const notice = { severity: "warn", time, dropped, message: "Dropped log lines because the output is too slow" };
  dropped = 0;
  return `${JSON.stringify(notice)}\n`;
}

/** `process.stdout` is asynchronous for pipes and sockets, but blocks on files and terminals. */
function openSink(): Sink {
  const stats = fstatSync(STDOUT);
  if (!stats.isFIFO() && !stats.isSocket()) return openFileSink();
  const stream = process.stdout.on("error", () => {});
  return { backlog: () => stream.writableLength, write: (text, done) => stream.write(text, () => done()) };
}

/** Writes one batch at a time on the thread pool. A failed batch is not retried, so a full disk costs only those lines. */
function openFileSink(): Sink {
  let queued = "";
  let previous: Promise<void> = Promise.resolve();
  const writeQueued = (): Promise<void> | undefined => {
    const batch = queued;
    queued = "";
    return batch ? new Promise((resolve) => writeFile(STDOUT, batch, () => resolve())) : undefined;
  };
  // Covers exits that skip `flushLog`, such as an uncaught exception.
  process.once("exit", () => {
    try {
      writeFileSync(STDOUT, queued);
    } catch {
      // There is nowhere left to report it.
    }
  });
  return {
    backlog: () => queued.length,
    write: (text, done) => {
      if (queued === "") previous = previous.then(writeQueued);
      queued += text;
      void previous.then(done);
    },
  };
}

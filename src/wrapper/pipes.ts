/**
 * Real pipes for the game's standard streams. Node.js would use sockets, which Linux does not let a process open as
 * /dev/stdout or /dev/stdin, so a game started with `-logFile /dev/stdout` would fail or log nothing.
 */
import { type ChildProcess, execFileSync } from "node:child_process";
import { constants, fstatSync, lstatSync, mkdtempSync, openSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Transform, type Writable } from "node:stream";
import { writeToPipe } from "#runtime/write-to-pipe.ts";
import { filesOf } from "#supervision/process-tree.ts";

const INPUT = "/proc/self/fd/0";
const NEWLINE = 0x0a;
const MAX_HELD_BYTES = 4096;

/** File descriptors. */
export interface Pipe {
  readonly read: number;
  readonly write: number;
}

/** Returns none outside Linux, and without `mkfifo` or a writable temporary folder. */
export function openPipes(count: number): Pipe[] {
  if (process.platform !== "linux" || count === 0) return [];
  let folder: string | undefined;
  try {
    folder = mkdtempSync(join(tmpdir(), "stadion-wrap-"));
    const files = Array.from({ length: count }, (_, at) => join(folder as string, String(at)));
    execFileSync("mkfifo", files, { stdio: "ignore", env: { PATH: "/usr/bin:/bin" } });
    // Opening one end blocks until the other is open. A child's standard streams are made blocking when it starts.
    return files.map((file) => ({
      read: openSync(file, constants.O_RDONLY | constants.O_NONBLOCK),
      write: openSync(file, constants.O_WRONLY),
    }));
  } catch {
    return [];
  } finally {
    if (folder) rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Adds text to a container's standard input, which the game has inherited. Linux lets a reader open the pipe's other end.
 * Any other pipe is left alone, because the next program may read it.
 */
export function addToInput(text: string): void {
  try {
    // In a Pod, the first process holds the pipe. The local cluster opens it for writing too, which the link's mode shows.
    const isContainers =
      Object.values(filesOf(1)).includes(readlinkSync(INPUT)) || (lstatSync(INPUT).mode & constants.S_IWUSR) !== 0;
    if (isContainers && fstatSync(0).isFIFO()) writeToPipe(INPUT, text);
  } catch {
    // The system has no /proc.
  }
}

/** Copies the standard input to the game while it runs, in whole lines. Returns a function that writes further text between them. */
export function copyInput(to: Writable, game: ChildProcess): (text: string) => void {
  let isMidLine = false;
  const lines = process.stdin.on("error", () => {}).pipe(wholeLines());
  lines.pipe(to, { end: false });
  lines.on("data", (chunk: Buffer) => {
    isMidLine = chunk.at(-1) !== NEWLINE;
  });
  // A game that cannot start has no "exit" event.
  for (const event of ["exit", "close"]) game.once(event, () => process.stdin.destroy());
  return (text) => to.write(`${isMidLine ? "\n" : ""}${text}`);
}

/** Holds an unfinished line back until it is too long, or the input ends. */
function wholeLines(): Transform {
  let rest = Buffer.alloc(0);
  return new Transform({
    transform(chunk: Buffer, _, done) {
      const bytes = Buffer.concat([rest, chunk]);
      const whole = bytes.lastIndexOf(NEWLINE) + 1;
      const length = bytes.length - whole > MAX_HELD_BYTES ? bytes.length : whole;
      rest = bytes.subarray(length);
      done(null, bytes.subarray(0, length));
    },
    flush: (done) => done(null, rest),
  });
}

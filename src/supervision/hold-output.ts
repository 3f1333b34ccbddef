/** Keeps a saving game from dying of SIGPIPE when a signal has ended its logger or its launcher. `runner/output.go` has the same rules. */
import { closeSync, constants, openSync, readSync } from "node:fs";
import { attempt } from "#api/meta/attempt.ts";
import type { Clock } from "#runtime/clock.ts";
import { type Member, reads } from "./decide-roles.ts";
import { filesOf, isGone } from "./process-tree.ts";

const POLL_MS = 20;
const PIPE_BYTES = 64 * 1024;

/** Opens the pipes that the game writes to, and copies them to the log once their readers have exited. */
export function holdOutput(game: Member, all: readonly Member[], clock: Clock, log: (text: string) => void): void {
  const own = filesOf(process.pid);
  const skipped = [own[1], own[2]];
  for (const descriptor of ["1", "2"]) {
    const link = game.files[descriptor];
    // A script can keep a copy of the writing end, as of the pipe to the local cluster's log.
    const isReader = (each: Member): boolean => reads(each, link) && each.inputPipes.includes(link ?? "");
    const readers = skipped.includes(link) ? [] : all.filter(isReader);
    skipped.push(link);
    if (readers.length === 0) continue;
    const pipe = attempt(() =>
      openSync(`/proc/${game.pid}/fd/${descriptor}`, constants.O_RDONLY | constants.O_NONBLOCK),
    );
    if (pipe === undefined) continue;
    const buffer = Buffer.alloc(PIPE_BYTES);
    const copy = (): void => {
      const isLast = isGone(game);
      const bytes = readers.every(isGone) && attempt(() => readSync(pipe, buffer));
      if (bytes) log(buffer.toString("utf8", 0, bytes).trimEnd());
      if (isLast) closeSync(pipe);
      else clock.after(POLL_MS, copy);
    };
    copy();
  }
}

/** Reads from `/proc` which files are open. */
import { constants, lstatSync, readdirSync, readlinkSync } from "node:fs";
import { attempt } from "#api/meta/attempt.ts";

/** The real paths of the files that any process has open for writing. Empty outside Linux. Only root sees other users' processes. */
export function filesOpenForWriting(): ReadonlySet<string> {
  const pids = unlessGone(() => readdirSync("/proc")).filter((name) => /^\d+$/.test(name));
  const descriptors = pids.flatMap((pid) =>
    unlessGone(() => readdirSync(`/proc/${pid}/fd`).map((number) => `/proc/${pid}/fd/${number}`)),
  );
  // The mode of a descriptor's link is the one that its file was opened with.
  return new Set(
    descriptors.flatMap((link) =>
      unlessGone(() => (lstatSync(link).mode & constants.S_IWUSR ? [readlinkSync(link)] : [])),
    ),
  );
}

/** A process can exit or close a file at any time. */
function unlessGone(read: () => string[]): string[] {
  return attempt(read) ?? [];
}

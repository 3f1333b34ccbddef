/**
 * A test program that inspects a game while it has no free file descriptors, and prints the results as one line of
 * JSON. Its argument is the folder of the game's run. Start it with a low limit on open files.
 */
import { closeSync, openSync } from "node:fs";
import { commandLineOf, firstChild, isAlive, processesWith, readStat } from "#runtime/proc-files.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { createLinuxProcessHost } from "../process/linux-process-host.ts";

const [folder = ""] = process.argv.slice(2);
const codeOf = (error: unknown): unknown => (error as NodeJS.ErrnoException).code;

/** Uses up all file descriptors and returns a function that releases them. */
function exhaustDescriptors(): () => void {
  const taken: number[] = [];
  try {
    for (;;) taken.push(openSync("/dev/null", "r"));
  } catch {
    return () => taken.splice(0).forEach(closeSync);
  }
}

const thrown = (read: (pid: number) => unknown): unknown => {
  try {
    read(process.pid);
    return undefined;
  } catch (error) {
    return codeOf(error);
  }
};

const clock = new FakeClock();
const [adopted] = (await createLinuxProcessHost({ clock }).recover(folder)).values();
let ended = false;
const end = adopted?.ended.then(() => {
  ended = true;
});

// Load lazily imported modules while files can still be opened.
await processesWith("PATH");
const release = exhaustDescriptors();
const readErrors = [readStat, firstChild, commandLineOf].map(thrown);
const alive = isAlive({ pid: process.pid, startTime: "1" });
const all = await processesWith("PATH").then(() => undefined, codeOf);
const recovered = await createLinuxProcessHost({ clock })
  .recover(folder)
  .then(() => undefined, codeOf);
await clock.advance(2_000);
release();
await clock.advance(2_000);
const [later] = (await createLinuxProcessHost({ clock }).recover(folder)).keys();
console.log(JSON.stringify({ readErrors, alive, all, recovered, ended, later }));

process.once("message", async () => {
  adopted?.kill();
  for (;;) {
    await clock.advance(500);
    if (ended) break;
  }
  await end;
  process.disconnect?.();
});

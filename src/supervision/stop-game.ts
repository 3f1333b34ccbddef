/**
 * Stops a game by its declared target, or else by the default rules. A stop reads in one direction: `process-tree.ts` takes a
 * snapshot, `decide-declared-stop.ts` or `decide-guessed-stop.ts` makes a plan from it, and `declared-stop.ts` or
 * `guess-stop.ts` carries that out through a `Stopper`.
 */
import { stopGameDirectly, stopThroughCommand } from "./declared-stop.ts";
import { guessStop } from "./guess-stop.ts";
import { pollUntil, REACTION_MS, type StopOptions, type StopRequest } from "./stop-request.ts";
import { Stopper } from "./stopper.ts";

/** Resolves once the last process has exited. */
export async function stopGame(request: StopRequest, options: StopOptions): Promise<void> {
  const stopper = new Stopper(request, options);
  try {
    if (request.target === "Command") await stopThroughCommand(stopper);
    // Only Linux shows who holds a port.
    else if (request.target === "Game" && process.platform === "linux") await stopGameDirectly(stopper);
    else await guessStop(stopper);
    // The command's exit code arrives just after its exit.
    await pollUntil(() => stopper.steps.logExits(), options.clock, REACTION_MS);
  } finally {
    stopper.end();
  }
}

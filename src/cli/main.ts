import { CommanderError } from "commander";
import { TransportError } from "#kube/transport/transport.ts";
import { AnswerLost } from "#local/connection.ts";
import { EXIT_CODES, firstOf, ProgramEnded, StadionError } from "#operations/errors.ts";
import { explainError } from "#runtime/explain-error.ts";
import { createProgram, type ProgramOptions } from "./program.ts";

/** The conventional exit code after SIGINT. */
const INTERRUPTED = 130;

/** Runs one command; `words` excludes the program name. Prints any error and returns the exit code. Never rejects. */
export async function runCommand(words: readonly string[], options: ProgramOptions): Promise<number> {
  try {
    const program = await createProgram(options, words);
    await program.parseAsync(words, { from: "user" });
    return 0;
  } catch (thrown) {
    const error = firstOf(thrown);
    // Commander has already printed the error.
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : EXIT_CODES.Usage;
    if (error instanceof ProgramEnded) return error.exitCode;
    if (options.interrupted.aborted) return INTERRUPTED;
    // The reader closed the pipe, as `head` does.
    if (options.unread.aborted) return 0;
    const failure = error instanceof TransportError ? unanswered(error) : error;
    if (!(failure instanceof StadionError && failure.message === ""))
      options.terminal.err(`error: ${explainError(failure)}`);
    return failure instanceof StadionError ? EXIT_CODES[failure.code] : EXIT_CODES.Refused;
  }
}

function unanswered(cause: TransportError): StadionError {
  const why = cause.cause instanceof Error ? cause.cause.message : cause.message;
  if (cause instanceof AnswerLost)
    return new StadionError(
      "AnswerLost",
      `the connection closed before the cluster responded (${why}): the request may have been applied`,
      { cause },
    );
  return new StadionError("NotRunning", `the cluster is not responding (${why})`, { cause });
}

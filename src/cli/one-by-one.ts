import { StatusError } from "#api/meta/status.ts";
import { StadionError, type StadionErrorCode } from "#operations/errors.ts";
import { ManifestError } from "#operations/manifest-errors/source.ts";
import { messageOf } from "#runtime/describe-error.ts";
import type { Terminal } from "./output.ts";

export interface OneByOneOptions<T> {
  readonly name: (item: T) => string;
  readonly act: (item: T) => Promise<void>;
  /** Earlier errors to report along with those of the items. */
  readonly before?: readonly StadionError[];
}

/**
 * Processes items sequentially. As in kubectl, an item's error is printed immediately and the remaining items still
 * run. The command then fails with `Refused`, or `NotAllocated` if that was the only kind of error. Other failures,
 * such as a lost connection or Ctrl-C, stop it immediately.
 */
export async function oneByOne<T>(
  terminal: Terminal,
  items: readonly T[],
  { name, act, before = [] }: OneByOneOptions<T>,
): Promise<void> {
  const errorCodes = new Set<StadionErrorCode>(before.map(({ code }) => code));
  for (const { message } of before) terminal.err(`error: ${message}`);
  for (const item of items) {
    try {
      await act(item);
    } catch (error) {
      const code = error instanceof StatusError ? "Refused" : error instanceof StadionError ? error.code : "Usage";
      if (items.length + before.length === 1 || !(code === "Refused" || code === "NotAllocated")) throw error;
      errorCodes.add(code);
      terminal.err(`error: ${error instanceof ManifestError ? error.message : withName(messageOf(error), name(item))}`);
    }
  }
  if (errorCodes.size > 0) throw StadionError.alreadyReported(errorCodes.has("Refused") ? "Refused" : "NotAllocated");
}

/** Prefixes the object's name unless the message already contains it. */
const withName = (message: string, name: string): string =>
  message.includes(JSON.stringify(name.replace(/^.*\//, ""))) ? message : `${name}: ${message}`;

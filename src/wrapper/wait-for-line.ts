/** Waits until a game's output shows that it accepts players. */
import type { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { stripVTControlCharacters } from "node:util";

export const MAX_LINE_CHARS = 16_384;

/** Resolves at the first matching line of any stream. An unfinished line counts too, since a prompt has no newline. */
export function waitForLine(streams: readonly Readable[], pattern: RegExp): Promise<void> {
  return new Promise((resolve) => {
    let hasMatched = false;
    for (const stream of streams) {
      const decoder = new StringDecoder();
      let unfinished = "";
      stream.on("data", (chunk: Buffer) => {
        if (hasMatched) return;
        const lines = (unfinished + decoder.write(chunk)).split(/[\r\n]/).map((line) => line.slice(0, MAX_LINE_CHARS));
        unfinished = lines.at(-1) ?? "";
        hasMatched = lines.some((line) => pattern.test(stripVTControlCharacters(line)));
        if (hasMatched) resolve();
      });
    }
  });
}

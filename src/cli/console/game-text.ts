/** Shows a game's output without letting it control the terminal. */
import type { Writable } from "node:stream";
import { printable } from "#api/meta/printable.ts";

/** The parameters of SGR that set or reset a colour or its intensity. Others can hide text. */
const PARAMETER = String.raw`(?:[34]8;5;\d{1,3}|[34]8;2(?:;\d{1,3}){3}|0?[012]|22|[349][0-79]|10[0-7])`;
const COLOUR = new RegExp(String.raw`(\x1b\[(?=[\d;]{0,64}m)(?:${PARAMETER}(?:;${PARAMETER})*)?m)`);
// biome-ignore lint/suspicious/noControlCharactersInRegex: matches the start of a colour sequence or of CRLF
const UNFINISHED = /\x1b(?:\[[\d;]{0,64})?$|\r$/;
const RESET = "\x1b[m";
/** A longer line is broken, so that memory stays bounded. */
const MAX_LINE_LENGTH = 65_536;

/** Like `printable`, but keeps colours. They end with the text. */
export function withColours(text: string): string {
  const parts = text.split(COLOUR).map((part, at) => (at % 2 === 1 ? part : printable(part)));
  return parts.join("") + (parts.length > 1 ? RESET : "");
}

/** Applies `withColours` to a stream. The start of a sequence waits for its rest. Call it without a chunk at the end. */
export function colourFilter(): (chunk?: Uint8Array) => string {
  const decoder = new TextDecoder();
  let held = "";
  return (chunk) => {
    const text = held + decoder.decode(chunk, { stream: chunk !== undefined });
    held = (chunk && UNFINISHED.exec(text)?.[0]) ?? "";
    return withColours(text.slice(0, text.length - held.length));
  };
}

/** Yields the lines that each chunk completes, without their line breaks. An unterminated last line counts. */
export async function* textLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string[]> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split(/\r?\n/);
    rest = (lines.at(-1) ?? "").length > MAX_LINE_LENGTH ? "" : (lines.pop() ?? "");
    if (lines.length > 0) yield lines;
  }
  if (rest) yield [rest];
}

/** Resolves when the stream has taken the data, so that a slow reader slows the source. */
export const written = (stream: Writable, data: string | Uint8Array): Promise<void> =>
  new Promise((resolve, reject) => stream.write(data, (error) => (error ? reject(error) : resolve())));

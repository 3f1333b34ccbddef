/** Shows a game's output without letting it control the terminal. */
import type { Writable } from "node:stream";
import { printable } from "#api/meta/printable.ts";
import type { Clock } from "#runtime/clock.ts";

/** The parameters of SGR that set or reset a colour or its intensity. Others can hide text. */
const PARAMETER = String.raw`(?:[34]8;5;\d{1,3}|[34]8;2(?:;\d{1,3}){3}|0?[012]|22|[349][0-79]|10[0-7])`;
const COLOUR = new RegExp(String.raw`(\x1b\[(?=[\d;]{0,64}m)(?:${PARAMETER}(?:;${PARAMETER})*)?m)`);
// biome-ignore lint/suspicious/noControlCharactersInRegex: matches the start of a colour sequence, and returns that may end a line
const UNFINISHED = /\r{0,64}\x1b(?:\[[\d;]{0,64})?$|\r{1,64}$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: matches the sequences that erase a line
const ERASE = /\x1b\[[012]?K/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: matches the moves to the start of a line
const RETURN = /\r|\x1b\[[01]?G/;
/** After this much silence, an unfinished line is taken for a prompt. */
const PROMPT_MS = 500;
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
  rest += decoder.decode();
  if (rest) yield [rest];
}

/** Like `textLines`, for a person: each redrawing of a line is a line, and so is a prompt that has waited for a moment. */
export async function* screenLines(chunks: AsyncIterable<Uint8Array>, clock: Clock): AsyncGenerator<string[]> {
  const decoder = new TextDecoder();
  const source = chunks[Symbol.asyncIterator]();
  let rest = "";
  /** The start of the current line has been shown, so its line break alone is no new line. */
  let isBegun = false;
  const take = (text: string, endsLine: boolean): string[] => {
    const drawings = text.replace(ERASE, "").split(RETURN).filter(Boolean);
    const isEmptyLine = endsLine && !isBegun && drawings.length === 0;
    isBegun = !endsLine && (isBegun || drawings.length > 0);
    return isEmptyLine ? [""] : drawings;
  };
  const takeRest = (length: number): string[] => {
    const text = rest.slice(0, length);
    rest = rest.slice(length);
    return take(text, false);
  };
  try {
    for (;;) {
      const next = source.next();
      const shown = rest && (await isSilent(next, clock)) ? takeRest(rest.replace(UNFINISHED, "").length) : [];
      if (shown.length > 0) yield shown;
      const { done, value } = await next;
      const whole = (rest + decoder.decode(value, { stream: !done })).split("\n");
      rest = whole.pop() ?? "";
      const lines = whole.flatMap((line) => take(line, true));
      const unfinished = takeRest(done || rest.length > MAX_LINE_LENGTH ? rest.length : rest.lastIndexOf("\r") + 1);
      if (lines.length + unfinished.length > 0) yield [...lines, ...unfinished];
      if (done) return;
    }
  } finally {
    // It waits for the read that is under way.
    source.return?.().catch(() => {});
  }
}

function isSilent(next: Promise<unknown>, clock: Clock): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const cancel = clock.after(PROMPT_MS, () => resolve(true));
  const heard = (): void => resolve(false);
  next.then(heard, heard);
  return promise.finally(cancel);
}

/** Takes a stream's chunks. Call it without one at the end. */
export type Output = (bytes?: Buffer) => Promise<void>;

/** Passes on whole lines that start with `prefix`, so that several streams can share an output. */
export function withPrefix(prefix: string, output: Output): Output {
  // Latin-1 turns each byte into one character, and back.
  let rest = "";
  return async (bytes) => {
    const lines = (rest + (bytes?.toString("latin1") ?? "")).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > (bytes ? MAX_LINE_LENGTH : 0)) {
      lines.push(rest);
      rest = "";
    }
    if (lines.length > 0) await output(Buffer.from(lines.map((line) => `${prefix}${line}\n`).join(""), "latin1"));
  };
}

/** Resolves when the stream has taken the data, so that a slow reader slows the source. */
export const written = (stream: Writable, data: string | Uint8Array): Promise<void> =>
  new Promise((resolve, reject) => stream.write(data, (error) => (error ? reject(error) : resolve())));

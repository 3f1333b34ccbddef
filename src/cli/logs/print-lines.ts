import type { Terminal } from "../output.ts";

const NEWLINE = Buffer.from("\n");

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Prints a log in whole lines, so that several can be interleaved. */
export async function printLines(chunks: Chunks, terminal: Terminal, prefix: string): Promise<void> {
  const head = Buffer.from(prefix);
  for await (const line of splitLines(chunks)) printLine(Buffer.concat([head, line]), terminal);
}

/** A pipe or file gets the log's own bytes, even if they are not UTF-8. */
export function printLine(line: Buffer, terminal: Terminal): void {
  if (terminal.outBytes) terminal.outBytes(Buffer.concat([line, NEWLINE]));
  else terminal.out(line.toString());
}

/** Yields lines without their line breaks. An unterminated last line counts, even if the stream fails. */
export async function* splitLines(chunks: Chunks): AsyncGenerator<Buffer> {
  const pieces: Uint8Array[] = [];
  try {
    for await (const chunk of chunks) {
      let start = 0;
      for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10, start)) {
        yield Buffer.concat([...pieces.splice(0), chunk.subarray(start, end)]);
        start = end + 1;
      }
      if (start < chunk.length) pieces.push(chunk.subarray(start));
    }
  } finally {
    if (pieces.length > 0) yield Buffer.concat(pieces);
  }
}

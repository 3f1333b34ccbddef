import type { Terminal } from "../output.ts";

const NEWLINE = Buffer.from("\n");

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Prints a log in whole lines, so that several can be interleaved. */
export async function printLines(chunks: Chunks, terminal: Terminal, prefix: string): Promise<void> {
  // Latin-1 turns each byte into one character, and back.
  const head = Buffer.from(prefix).toString("latin1");
  const prefixed = (block: Buffer): Buffer =>
    Buffer.from(head + block.toString("latin1").split("\n").join(`\n${head}`), "latin1");
  for await (const block of splitBlocks(chunks)) await printBlock(prefix ? prefixed(block) : block, terminal);
}

/** Adds a line break, and waits for a slow reader. A pipe or file gets the log's own bytes, even if they are not UTF-8. */
export async function printBlock(block: Buffer, terminal: Terminal): Promise<void> {
  if (terminal.outBytes) terminal.outBytes(Buffer.concat([block, NEWLINE]));
  else terminal.out(block.toString());
  await terminal.drained?.();
}

/** Yields one or more whole lines at a time, without the last line break. An unterminated line counts, even if the stream fails. */
export async function* splitBlocks(chunks: Chunks): AsyncGenerator<Buffer> {
  const pieces: Uint8Array[] = [];
  try {
    for await (const chunk of chunks) {
      const end = chunk.lastIndexOf(10);
      if (end >= 0) yield Buffer.concat([...pieces.splice(0), chunk.subarray(0, end)]);
      if (end + 1 < chunk.length) pieces.push(chunk.subarray(end + 1));
    }
  } finally {
    if (pieces.length > 0) yield Buffer.concat(pieces);
  }
}

/** Yields lines without their line breaks. */
export async function* splitLines(chunks: Chunks): AsyncGenerator<Buffer> {
  for await (const block of splitBlocks(chunks))
    for (const line of block.toString("latin1").split("\n")) yield Buffer.from(line, "latin1");
}

/** The process's own `Terminal`. Games and players write much of the text that commands print, so none of it is trusted. */

import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { printable } from "#api/meta/printable.ts";
import type { Terminal } from "./output.ts";

export interface OutputStream {
  readonly isTTY?: boolean;
  readonly writableNeedDrain?: boolean;
  write(data: string | Uint8Array, written?: () => void): unknown;
}

export interface Keyboard {
  readonly isTTY: boolean;
  /** Called only to ask, because opening standard input affects child processes that share it. */
  readonly open: () => Readable;
  /** The variable `CI`. Some CI systems run their scripts in a pseudo-terminal. */
  readonly ci: string | undefined;
}

/** Text is made printable even in a pipe, whose reader may be a terminal. Only `outBytes` writes unchanged. */
export function createTerminal(stdout: OutputStream, stderr: OutputStream, keyboard?: Keyboard): Terminal {
  const isAttended = stdout.isTTY && stderr.isTTY && keyboard?.isTTY && ["", "0", "false"].includes(keyboard.ci ?? "");
  const printer = (stream: OutputStream) => (line: string) => void stream.write(`${printable(line)}\n`);
  return {
    out: printer(stdout),
    err: printer(stderr),
    drained: async () => {
      // An empty write completes after those before it, or fails with them.
      if (stdout.writableNeedDrain) await new Promise<void>((resolve) => stdout.write("", () => resolve()));
    },
    ...(!stdout.isTTY && { outBytes: (bytes: Uint8Array) => void stdout.write(bytes) }),
    ...(isAttended && {
      ask: async (prompt: string, signal: AbortSignal) => {
        stderr.write(printable(prompt));
        const line = await readLine(keyboard.open(), signal);
        if (line === undefined) stderr.write("\n");
        return line ?? "";
      },
    }),
  };
}

async function readLine(input: Readable, signal: AbortSignal): Promise<string | undefined> {
  // A manifest may have been read from it.
  if (input.readableEnded || signal.aborted) return undefined;
  const lines = createInterface({ input, terminal: false, signal });
  try {
    for await (const line of lines) return line;
    return undefined;
  } finally {
    lines.close();
  }
}

/** The process's own `Terminal`. Games and players write much of the text that commands print, so none of it is trusted. */
import type { Terminal } from "./output.ts";

export interface OutputStream {
  readonly isTTY?: boolean;
  write(data: string | Uint8Array): unknown;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: matches colour sequences
const DECORATION = /\x1b\[[\d;]{0,64}m|\r(?=\n|$)/g;
const CONTROL = /[^\P{Cc}\n\t]/gu;

/** Removes colours and CRLF's carriage returns, and shows any other control character as an escape such as `\x1b`. */
const printable = (text: string): string =>
  text.replace(DECORATION, "").replace(CONTROL, (found) => `\\x${found.charCodeAt(0).toString(16).padStart(2, "0")}`);

/** Output to a pipe or file is unchanged. */
export function createTerminal(stdout: OutputStream, stderr: OutputStream): Terminal {
  const printer = (stream: OutputStream) => (line: string) =>
    void stream.write(`${stream.isTTY ? printable(line) : line}\n`);
  return {
    out: printer(stdout),
    err: printer(stderr),
    ...(!stdout.isTTY && { outBytes: (bytes: Uint8Array) => void stdout.write(bytes) }),
  };
}

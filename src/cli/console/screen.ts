/** The two sides of a console: the lines that are typed or piped in, and the game's output above them. */
import { clearScreenDown, createInterface, moveCursor } from "node:readline";
import { addAbortSignal, Readable } from "node:stream";
import { printable } from "#api/meta/printable.ts";
import type { Session } from "../session.ts";
import { textLines, withColours, written } from "./game-text.ts";

export interface Screen {
  readonly isInteractive: boolean;
  /** Ends at Ctrl-D, or at the end of a pipe. */
  readonly lines: AsyncIterable<string>;
  /** Resolves when the lines have been written. */
  show(lines: readonly string[]): Promise<void>;
  /** Prints a message of the command itself. */
  note(text: string): void;
}

/** `signal` closes the screen. On a terminal, Ctrl-C calls `leave`. */
export function openScreen({ stdio, terminal }: Session, signal: AbortSignal, leave: () => void): Screen {
  const { stdin, stdout } = stdio;
  const filter = stdout.isTTY ? withColours : printable;
  const show = (lines: readonly string[]) => written(stdout, lines.map((line) => `${filter(line)}\n`).join(""));
  if (!stdin.isTTY || !stdout.isTTY) {
    return { isInteractive: false, lines: pipedLines(addAbortSignal(signal, stdin)), show, note: terminal.err };
  }

  const editor = createInterface({ input: stdin, output: stdout, terminal: true, signal });
  const lines = new Readable({ objectMode: true, read: () => {} });
  let isOpen = true;
  const erasePrompt = (): void => {
    const { cols, rows } = editor.getCursorPos();
    moveCursor(stdout, -cols, -rows);
    clearScreenDown(stdout);
  };
  const abovePrompt = <T>(print: () => T): T => {
    if (!isOpen) return print();
    erasePrompt();
    const result = print();
    // Readline moves up by the rows of a long line before it draws it again.
    stdout.write("\n".repeat(editor.getCursorPos().rows));
    editor.prompt(true);
    return result;
  };
  editor.on("SIGINT", leave);
  // Readline stays paused after Ctrl-Z.
  editor.on("SIGCONT", () => editor.resume());
  editor.on("line", (line) => {
    // When a terminal is lost, readline reports the unfinished line too.
    if (stdin.readableEnded) return;
    lines.push(line);
    editor.prompt();
  });
  editor.on("close", () => {
    isOpen = false;
    erasePrompt();
    lines.push(null);
  });
  editor.prompt();
  return {
    isInteractive: true,
    lines,
    show: (text) => abovePrompt(() => show(text)),
    note: (text) => abovePrompt(() => terminal.err(text)),
  };
}

/** Readline would also end a line at a carriage return, which must be refused. */
async function* pipedLines(input: Readable): AsyncGenerator<string> {
  for await (const lines of textLines(input)) yield* lines;
}

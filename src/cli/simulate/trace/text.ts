/** Reads a trace file as text, in pieces, whatever its encoding. */
import { isUtf8 } from "node:buffer";
import { createReadStream } from "node:fs";
import { addAbortSignal } from "node:stream";
import { StadionError } from "#operations/errors.ts";
import { MAX_BYTES, MAX_LINE_LENGTH, MAX_LINES, TraceError } from "./options.ts";

/** The encoding, the separator and the columns are detected from this much of the file. */
const HEAD_BYTES = 2 * MAX_LINE_LENGTH;

const BINARY_FORMATS: readonly (readonly [magic: string, advice: string])[] = [
  ["504b0304", "a spreadsheet workbook or a ZIP archive: save the sheet as CSV"],
  ["d0cf11e0", "an Excel workbook: save the sheet as CSV"],
  ["1f8b", "compressed: decompress it, or pipe it to --trace -"],
];

/** The text of a file, or of standard input for `-`, with `\n` as line end. The first piece is the file's head. */
export async function* readText(file: string, signal: AbortSignal): AsyncGenerator<string> {
  const checkLines = lineChecker();
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let afterReturn = false;
  for await (const bytes of readBytes(file, signal)) {
    decoder ??= new TextDecoder(encodingOf(bytes));
    const decoded: string = decoder.decode(bytes, { stream: true });
    const text = decoded.slice(afterReturn && decoded.startsWith("\n") ? 1 : 0).replace(/\r\n?/g, "\n");
    if (decoded) afterReturn = decoded.endsWith("\r");
    if (text.includes("\0")) throw new TraceError("the file is not text: export the trace as CSV");
    checkLines(text);
    yield text;
  }
}

async function* readBytes(file: string, signal: AbortSignal): AsyncGenerator<Buffer> {
  const head: Buffer[] = [];
  let size = 0;
  try {
    const stream = addAbortSignal(signal, file === "-" ? process.stdin : createReadStream(file));
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > MAX_BYTES) break;
      head.push(chunk);
      if (size >= HEAD_BYTES) yield Buffer.concat(head.splice(0));
    }
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const why = code === "ENOENT" ? "no such file" : code === "EISDIR" ? "it is a folder" : message;
    throw new StadionError("Usage", `cannot read ${file}: ${why}`, { cause });
  }
  if (size > MAX_BYTES) throw new TraceError(`the file is larger than the limit of ${MAX_BYTES / 2 ** 30} GiB`);
  if (head.length > 0) yield Buffer.concat(head);
}

function encodingOf(head: Buffer): string {
  const start = head.subarray(0, 4).toString("hex");
  const binary = BINARY_FORMATS.find(([magic]) => start.startsWith(magic));
  if (binary) throw new TraceError(`the file is ${binary[1]}`);
  if (start.startsWith("feff") || head[0] === 0) return "utf-16be";
  if (start.startsWith("fffe") || head[1] === 0) return "utf-16le";
  // The head may end inside a character. Excel on Windows saves plain "CSV" in the system's code page.
  return isUtf8(head.subarray(0, head.findLastIndex((byte) => byte < 0x80) + 1)) ? "utf-8" : "windows-1252";
}

/** Returns a function that takes each piece of the text, and throws once a limit on lines is exceeded. */
function lineChecker(): (text: string) => void {
  let line = 1;
  let length = 0;
  return (text) => {
    for (const [position, part] of text.split("\n").entries()) {
      if (position > 0) line += 1;
      length = (position > 0 ? 0 : length) + part.length;
      if (length > MAX_LINE_LENGTH)
        throw new TraceError(`the line is longer than the limit of ${MAX_LINE_LENGTH} characters`, line);
    }
    if (line - (length === 0 ? 1 : 0) > MAX_LINES)
      throw new TraceError(`the file has more than the limit of ${MAX_LINES} lines: export fewer samples`);
  };
}

import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { attempt } from "#api/meta/attempt.ts";

/** Bytes to read from the end of the log. */
const TAIL = 16 * 1024;

/** Why a program exited: the message of its last log record if that is an error, or of an uncaught error. Omits the stack. */
export function exitReason(logFile: string): readonly string[] {
  const lines = tail(logFile).trimEnd().split("\n");
  const record = readRecord(lines.at(-1) ?? "");
  if (record !== undefined) return record.split("\n").filter((line) => line !== "" && !isStack(line));
  const said = lines.findLast((line) => line !== "" && !isStack(line) && !/^\s|^[}\]]|^Node\.js v/.test(line));
  return said === undefined ? [] : [said];
}

interface LogRecord {
  readonly severity?: string;
  readonly message?: string;
  readonly error?: { readonly message?: string };
}

const isStack = (line: string): boolean => /^ +at /.test(line);

/** The message of an error record, an empty string for other records, and `undefined` for plain text. */
function readRecord(line: string): string | undefined {
  try {
    const { severity, message, error } = JSON.parse(line) as LogRecord;
    if (severity !== "error" && severity !== "fatal") return "";
    return [message, error?.message].filter(Boolean).join(": ");
  } catch {
    return undefined;
  }
}

function tail(file: string): string {
  const descriptor = attempt(() => openSync(file, "r"));
  if (descriptor === undefined) return "";
  try {
    const { size } = fstatSync(descriptor);
    const bytes = Buffer.alloc(Math.min(TAIL, size));
    return bytes.toString("utf8", 0, readSync(descriptor, bytes, 0, bytes.length, size - bytes.length));
  } finally {
    closeSync(descriptor);
  }
}

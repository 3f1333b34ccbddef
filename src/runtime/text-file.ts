/** Reads the YAML and JSON files that users write. Each error's message completes a sentence whose subject is the file. */
import type { Readable } from "node:stream";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { InputLimitError } from "#api/meta/input-limits.ts";

export class EncodingError extends Error {
  override readonly name = "EncodingError";
  readonly code = "Encoding";
}

/** Stops reading beyond `maxBytes`, and rejects with `InputLimitError`. */
export async function readBytes(input: Readable, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of input as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) throw new InputLimitError(`is larger than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, which is what `>` writes in Windows PowerShell.
 * Throws `EncodingError` for other bytes, unless `fatal` is false.
 */
export function decodeText(bytes: Uint8Array, { fatal = true }: { readonly fatal?: boolean } = {}): string {
  try {
    const text = new TextDecoder(getBOMEncoding(bytes) ?? "utf-8", { fatal }).decode(bytes);
    // Neither format allows a zero character. UTF-32, and UTF-16 without a mark, decode to them.
    if (!(fatal && text.includes("\0"))) return text;
  } catch {
    // The decoder's error names no position or remedy.
  }
  throw new EncodingError("is not valid UTF-8, or UTF-16 with a byte order mark: save it as UTF-8");
}

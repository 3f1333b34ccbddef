/** Incrementally splits a stream of concatenated JSON objects. */
import { type MessageMemory, PartialMessage } from "./partial-message.ts";
import { RpcError } from "./rpc-error.ts";

/**
 * Yields each object's text as soon as it is complete, skipping whitespace between objects. Throws `InvalidArgument`
 * for other separators or a truncated object, and `ResourceExhausted` if an object exceeds `limit` bytes or the buffer
 * budget is exhausted.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split this function when you rewrite it
export async function* jsonObjects(
  chunks: AsyncIterable<Uint8Array>,
  limit: number,
  memory: MessageMemory,
): AsyncGenerator<string> {
  const begun = new PartialMessage(memory);
  let depth = 0;
  let quoted = false;
  let escaped = false;
  const checkSize = (size: number): void => {
    if (size > limit) throw new RpcError("ResourceExhausted", `a request message exceeds ${limit} bytes`);
  };
  try {
    for await (const chunk of chunks) {
      let start = 0;
      for (let at = 0; at < chunk.length; at++) {
        const byte = chunk[at];
        if (escaped) escaped = false;
        else if (quoted) {
          if (byte === 0x5c) escaped = true;
          else if (byte === 0x22) quoted = false;
        } else if (byte === 0x7b) {
          if (depth++ === 0) start = at;
        } else if (depth === 0) {
          if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09)
            throw new RpcError("InvalidArgument", "the request body must be a sequence of JSON objects");
        } else if (byte === 0x22) quoted = true;
        else if (byte === 0x7d && --depth === 0) {
          checkSize(begun.size + at + 1 - start);
          yield Buffer.concat([begun.bytes, chunk.subarray(start, at + 1)]).toString("utf8");
          begun.clear();
        }
      }
      if (depth === 0) continue;
      begun.add(chunk.subarray(start), limit);
      checkSize(begun.size);
    }
  } finally {
    begun.clear();
  }
  if (depth > 0) throw new RpcError("InvalidArgument", "the request body ends in the middle of a JSON object");
}

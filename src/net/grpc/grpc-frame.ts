/** gRPC message framing (grpc.io, "gRPC over HTTP2"): a compression flag byte, a four-byte length, then the payload. */
import type { gunzipSync } from "node:zlib";
import { type MessageMemory, PartialMessage } from "./partial-message.ts";
import { RpcError } from "./rpc-error.ts";

const HEAD_BYTES = 5;

/** The usual gRPC request size limit. Responses are unlimited. */
export const MAX_BYTES = 4 * 1024 * 1024;

/** Supported request encodings. */
export const ENCODINGS = "identity,deflate,gzip";

/** Loaded on demand: few games use compression, and zlib is slow to load. */
const UNPACK: ReadonlyMap<string, () => typeof gunzipSync> = new Map([
  ["deflate", () => process.getBuiltinModule("node:zlib").inflateSync],
  ["gzip", () => process.getBuiltinModule("node:zlib").gunzipSync],
]);

/** Frames an outgoing message, without compression. */
export function frame(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, HEAD_BYTES);
  return bytes;
}

/** Reassembles one call's messages from chunks. */
export class FrameReader {
  readonly #encoding: string;
  readonly #memory: MessageMemory;
  readonly #maxBytes: number;
  #rest: PartialMessage | undefined;

  /** `encoding` is the request's `grpc-encoding`. It applies to messages flagged as compressed. */
  constructor(memory: MessageMemory, encoding = "identity", maxBytes = MAX_BYTES) {
    this.#memory = memory;
    this.#encoding = encoding;
    this.#maxBytes = maxBytes;
  }

  /** The message that is incomplete, if any. Each message has its own object. */
  get partial(): object | undefined {
    return this.#rest;
  }

  /**
   * Returns the completed frames, to pass to `open`. Throws `ResourceExhausted` if a message is too large or the buffer
   * budget is exhausted. Do not read further after an error.
   */
  read(chunk: Buffer): readonly Buffer[] {
    this.#rest?.add(chunk, this.#frameEnd(this.#rest.bytes, 0));
    const bytes = this.#rest?.bytes ?? chunk;
    const frames: Buffer[] = [];
    let start = 0;
    for (let end = this.#frameEnd(bytes, 0); end <= bytes.length; end = this.#frameEnd(bytes, start)) {
      frames.push(bytes.subarray(start, end));
      start = end;
    }
    if (start > 0) this.drop();
    if (start < bytes.length && !this.#rest) {
      this.#rest = new PartialMessage(this.#memory);
      this.#rest.add(bytes.subarray(start), 0);
    }
    return frames;
  }

  /**
   * Returns a frame's payload. Throws `Unimplemented` for an unsupported encoding, `Internal` if decompression fails,
   * and `ResourceExhausted` if the result is too large.
   */
  open(frame: Buffer): Buffer {
    const [flag] = frame;
    const bytes = frame.subarray(HEAD_BYTES);
    if (flag === 0) return bytes;
    if (flag !== 1 || this.#encoding === "identity")
      throw new RpcError("Internal", `invalid compression flag ${flag} for encoding ${this.#encoding}`);
    const unpack = UNPACK.get(this.#encoding);
    if (!unpack)
      throw new RpcError(
        "Unimplemented",
        `unsupported message encoding ${this.#encoding}; supported encodings: ${ENCODINGS}`,
      );
    try {
      return unpack()(bytes, { maxOutputLength: this.#maxBytes });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE")
        throw new RpcError(
          "ResourceExhausted",
          `received message that decompresses to more than ${this.#maxBytes} bytes`,
        );
      throw new RpcError("Internal", "failed to decompress the message", { cause: error });
    }
  }

  /** Releases any incomplete message. */
  drop(): void {
    this.#rest?.clear();
    this.#rest = undefined;
  }

  /** The end offset of the frame at `start`, or an offset past the buffer if its header is incomplete. */
  #frameEnd(bytes: Buffer, start: number): number {
    if (bytes.length - start < HEAD_BYTES) return Number.POSITIVE_INFINITY;
    const length = bytes.readUInt32BE(start + 1);
    if (length > this.#maxBytes)
      throw new RpcError("ResourceExhausted", `received message larger than max (${length} vs. ${this.#maxBytes})`);
    return start + HEAD_BYTES + length;
  }
}

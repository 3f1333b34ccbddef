/** Buffers for incomplete messages. A game can leave many calls unfinished, so a listener's calls share one budget. */
import { RpcError } from "./rpc-error.ts";

/** Four SDK messages of the maximum size. Typical messages are a thousand times smaller. */
export const MAX_HELD_BYTES = 16 * 1024 * 1024;

/** Tracks the memory held by one listener's incomplete messages. */
export class MessageMemory {
  readonly #limit: number;
  #held = 0;

  constructor(limit = MAX_HELD_BYTES) {
    this.#limit = limit;
  }

  /** Throws `ResourceExhausted` if the budget would be exceeded. */
  take(bytes: number): void {
    if (this.#held + bytes > this.#limit)
      throw new RpcError("ResourceExhausted", `incomplete messages exceed the buffer limit of ${this.#limit} bytes`);
    this.#held += bytes;
  }

  give(bytes: number): void {
    this.#held -= bytes;
  }
}

/** Accumulates a message. Pieces are copied, because a small slice could retain a large socket buffer. */
export class PartialMessage {
  readonly #memory: MessageMemory;
  #bytes = Buffer.alloc(0);
  #size = 0;

  constructor(memory: MessageMemory) {
    this.#memory = memory;
  }

  get size(): number {
    return this.#size;
  }

  /** The bytes received so far. Do not modify them. */
  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#size);
  }

  /**
   * Appends in amortized linear time, never allocating beyond `end`, the message's expected size. Throws
   * `ResourceExhausted` if the listener's budget is exhausted.
   */
  add(piece: Uint8Array, end: number): void {
    const size = this.#size + piece.length;
    if (size > this.#bytes.length) {
      const room = Math.max(size, Math.min(2 * this.#bytes.length, end));
      this.#memory.take(room - this.#bytes.length);
      const bytes = Buffer.allocUnsafeSlow(room);
      bytes.set(this.bytes);
      this.#bytes = bytes;
    }
    this.#bytes.set(piece, this.#size);
    this.#size = size;
  }

  /** Resets the buffer. Previously returned `bytes` remain valid. */
  clear(): void {
    this.#memory.give(this.#bytes.length);
    this.#bytes = Buffer.alloc(0);
    this.#size = 0;
  }
}

/** @module-tag extra */
import { deflateSync, gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { FrameReader, frame } from "./grpc-frame.ts";
import { MessageMemory } from "./partial-message.ts";

const readerOf = (encoding?: string) => new FrameReader(new MessageMemory(), encoding);
const messagesIn = (reader: FrameReader, bytes: Buffer) => reader.read(bytes).map((whole) => reader.open(whole));

/** A frame with the compressed flag set. */
function compressed(bytes: Buffer): Buffer {
  const framed = frame(bytes);
  framed[0] = 1;
  return framed;
}

it("reads the same messages however the bytes are split into chunks", { tags: "main" }, async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 6 });
  await fc.assert(
    fc.property(messages, fc.array(fc.nat(60), { maxLength: 12 }), (sent, sizes) => {
      const reader = readerOf();
      let bytes = Buffer.concat(sent.map(frame));
      const read: Buffer[] = [];
      for (const size of [...sizes, bytes.length]) {
        read.push(...messagesIn(reader, bytes.subarray(0, size)));
        bytes = bytes.subarray(size);
      }
      expect(read.map((message) => message.toString("hex"))).toEqual(
        sent.map((message) => Buffer.from(message).toString("hex")),
      );
    }),
  );
});

it("decompresses only messages that have the compressed flag", { tags: "main" }, () => {
  const plain = Buffer.from("a message");
  for (const [encoding, pack] of [
    ["gzip", gzipSync],
    ["deflate", deflateSync],
  ] as const) {
    const both = Buffer.concat([compressed(pack(plain)), frame(plain)]);
    expect(messagesIn(readerOf(encoding), both)).toEqual([plain, plain]);
  }
});

it("rejects a compressed message without an encoding, and an unknown flag byte", { tags: "main" }, () => {
  for (const flag of [1, 2, 255]) {
    const framed = frame(Buffer.from("x"));
    framed[0] = flag;
    expect(() => messagesIn(readerOf(flag === 1 ? undefined : "gzip"), framed)).toThrow(
      expect.objectContaining({ code: "Internal" }),
    );
  }
});

it("does not decompress a message until it is opened", { tags: "main" }, () => {
  const packed = compressed(Buffer.from("not packed at all"));
  expect(readerOf("gzip").read(Buffer.concat([packed, packed]))).toEqual([packed, packed]);
});

it("reads a long message byte by byte and reserves no more than its length", () => {
  const memory = new MessageMemory();
  const reader = new FrameReader(memory);
  const message = Buffer.alloc(100_000, "abc");
  const bytes = frame(message);
  for (let at = 0; at < bytes.length - 1; at++)
    if (reader.read(bytes.subarray(at, at + 1)).length > 0) expect.fail("it is not whole");
  // The rest of the 16 MiB allowance is still available.
  expect(() => memory.take(16 * 1024 * 1024 - bytes.length)).not.toThrow();
  expect(messagesIn(reader, bytes.subarray(-1))).toEqual([message]);
});

it("limits the total memory of incomplete messages, and frees it when they complete or are dropped", () => {
  const memory = new MessageMemory();
  const partial = frame(Buffer.alloc(4 * 1024 * 1024)).subarray(0, -1);
  const full = expect.objectContaining({ code: "ResourceExhausted" });
  const open = Array.from({ length: 3 }, () => new FrameReader(memory));
  for (let n = 0; n < 10; n++) {
    for (const reader of open) reader.read(partial);
    expect(open.map((reader) => reader.read(Buffer.alloc(1)).length)).toEqual([1, 1, 1]);
  }
  for (let n = 0; n < 10; n++) {
    for (const reader of open) reader.read(partial);
    const another = new FrameReader(memory);
    another.read(partial.subarray(0, 1));
    expect(() => {
      for (let at = 1; at < partial.length; at += 64 * 1024) another.read(partial.subarray(at, at + 64 * 1024));
    }).toThrow(full);
    for (const reader of [...open, another]) reader.drop();
  }
});

it("rejects an unknown encoding, corrupt data, and messages over 4 MiB before or after decompression", () => {
  const read = (bytes: Buffer, encoding?: string) => messagesIn(readerOf(encoding), bytes);
  const rpcError = (code: string) => expect.objectContaining({ code });
  const long = Buffer.alloc(4 * 1024 * 1024 + 1);
  expect(() => read(compressed(Buffer.from("x")), "snappy")).toThrow(rpcError("Unimplemented"));
  expect(() => read(compressed(Buffer.from("x")), "gzip")).toThrow(rpcError("Internal"));
  expect(() => read(frame(long).subarray(0, 5))).toThrow(rpcError("ResourceExhausted"));
  expect(() => read(compressed(gzipSync(long)), "gzip")).toThrow(rpcError("ResourceExhausted"));
  expect(read(frame(long.subarray(1)))).toHaveLength(1);
});

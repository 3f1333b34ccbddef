import { Readable, Writable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { printLines } from "./logs/print-lines.ts";
import { writeResult } from "./printers.ts";
import { createTerminal } from "./terminal.ts";

function stream(isTTY: boolean) {
  const written: Buffer[] = [];
  return {
    isTTY,
    write: (data: string | Uint8Array) => written.push(Buffer.from(data)),
    bytes: () => Buffer.concat(written),
  };
}

test.each([true, false])("text is printable on both streams, if isTTY is %s", (isTTY) => {
  const [out, err] = [stream(isTTY), stream(isTTY)];
  const terminal = createTerminal(out, err);
  terminal.out("\x1b[2J\u202e");
  terminal.err("\x1b[2J\u202e");
  expect([String(out.bytes()), String(err.bytes())]).toEqual(["\\x1b[2J\\u202e\n", "\\x1b[2J\\u202e\n"]);
});

test("a pipe gets the result of a JSONPath template unchanged", () => {
  const out = stream(false);
  writeResult(createTerminal(out, out), "jsonpath={.x}", "\x1b[31m\u202e");
  expect(String(out.bytes())).toBe("\x1b[31m\u202e\n");
});

test("asks only if all three streams are a terminal, outside CI", async () => {
  const open = (out: boolean, err: boolean, isTTY: boolean, ci?: string, input = ["ye", "s\nmore\n"]) =>
    createTerminal(stream(out), stream(err), { isTTY, ci, open: () => Readable.from(input) }).ask;
  const { signal } = new AbortController();
  expect(await open(true, true, true)?.("?", signal)).toBe("yes");
  expect(await open(true, true, true, "false", [])?.("?", signal)).toBe("");
  for (const ask of [
    open(false, true, true),
    open(true, false, true),
    open(true, true, false),
    open(true, true, true, "true"),
  ])
    expect(ask).toBeUndefined();
});

test("a log reaches a pipe unchanged and a terminal without control characters, however it is split", async () => {
  const log = Buffer.concat([Buffer.from("\ufeff日本\x1b[2J\r\n"), Uint8Array.from({ length: 256 }, (_, i) => i)]);
  const print = async (isTTY: boolean) => {
    const out = stream(isTTY);
    await printLines(Readable.from([...log].map((byte) => Buffer.of(byte))), createTerminal(out, out), "");
    return out.bytes();
  };
  expect(await print(false)).toEqual(Buffer.concat([log, Buffer.from("\n")]));
  const shown = String(await print(true));
  expect(shown).toContain("日本\\x1b[2J\n");
  expect(shown.replace(/[\n\t]/g, "")).not.toMatch(/\p{Cc}/u);
});

test.each([1, 3, 100])("each line of a log gets the prefix, in chunks of %i bytes", async (size) => {
  const [log, out] = [Buffer.from("a\n\n\xff\rb\n\n\nc", "latin1"), stream(false)];
  const chunks = Array.from({ length: Math.ceil(log.length / size) }, (_, at) =>
    log.subarray(at * size, (at + 1) * size),
  );
  await printLines(chunks, createTerminal(out, out), "> ");
  expect(out.bytes().toString("latin1")).toBe("> a\n> \n> \xff\rb\n> \n> \n> c\n");
});

test.each(["resumes", "leaves"])("a log is read no further until a paused reader %s", async (action) => {
  const line = Buffer.from(`${"x".repeat(99)}\n`);
  let read = 0;
  function* log(): Generator<Buffer> {
    for (; read < 100; read++) yield line;
  }
  const reader = Promise.withResolvers<Error | undefined>();
  let received = 0;
  const pipe = new Writable({
    highWaterMark: 200,
    write: (chunk: Buffer, _, written) => {
      received += chunk.length;
      void reader.promise.then(written);
    },
  }).on("error", () => {});
  const printed = printLines(log(), createTerminal(pipe, pipe), "");
  await setImmediate();
  expect(read).toBeLessThan(5);
  reader.resolve(action === "leaves" ? new Error("EPIPE") : undefined);
  await printed;
  await setImmediate();
  expect(received).toBe(line.length * (action === "leaves" ? 1 : 100));
});

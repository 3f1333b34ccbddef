import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { InputLimitError } from "#api/meta/input-limits.ts";
import { decodeText, EncodingError, readBytes } from "./text-file.ts";

const TEXT = "# 城 \ufffd\r\npassword: château\n";
const utf16 = (text: string) => Buffer.from(text, "utf16le");
const withBytes = (before: string, hex: string) => Buffer.concat([Buffer.from(before), Buffer.from(hex, "hex")]);

test.each([
  ["UTF-8", Buffer.from(TEXT)],
  ["UTF-8 with a byte order mark", Buffer.from(`\ufeff${TEXT}`)],
  ["UTF-16LE with a byte order mark", utf16(`\ufeff${TEXT}`)],
  ["UTF-16BE with a byte order mark", utf16(`\ufeff${TEXT}`).swap16()],
])("reads %s", (_name, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT);
});

test.each([
  ["Windows-1252", Buffer.from("a: 1\r\nb: größe\r\nc: é", "latin1")],
  ["a last byte in Windows-1252", Buffer.from("a: 1\n\nb: café", "latin1")],
  ["Windows-1252 pasted into UTF-8", withBytes(`${TEXT}b: `, "93619420")],
  ["Windows-1251", withBytes("a: ", "efe0f0eeebfc0a")],
  ["GBK", withBytes("\na: ", "b7fecef1c6f70a")],
  ["Shift JIS", withBytes("\na: ", "8365835883670a")],
  ["UTF-16 without a byte order mark", utf16("a: 1\n")],
  ["UTF-16 that is cut short", utf16("\ufeffa: 1\n").subarray(0, -1)],
  ["UTF-32LE", withBytes("", "fffe000061000000")],
  ["UTF-32BE without a byte order mark", withBytes("", "000000610000003a")],
])("refuses %s", (_name, bytes) => {
  expect(() => decodeText(bytes)).toThrow(EncodingError);
});

test("stops reading an endless input at the limit", async () => {
  const endless = new Readable({ read: () => endless.push(Buffer.alloc(100)) });
  await expect(readBytes(endless, 1000)).rejects.toThrow(InputLimitError);
  expect(endless.destroyed).toBe(true);
  expect(await readBytes(Readable.from([Buffer.alloc(1000)]), 1000)).toHaveLength(1000);
});

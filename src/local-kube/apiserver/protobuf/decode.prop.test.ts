import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { cases } from "#tests/random-cases.ts";
import { decodeProtobuf } from "./decode.ts";
import { ProtobufError } from "./wire.ts";

const bodies = Object.values(
  JSON.parse(readFileSync(new URL("./fixtures/client-go.json", import.meta.url), "utf8")) as Record<
    string,
    { hex: string }
  >,
).map(({ hex }) => new Uint8Array(Buffer.from(hex, "hex")));
const body = fc.constantFrom(...bodies);

/** Returns the object, or undefined on ProtobufError. Any other error fails the test. */
function attempt(bytes: Uint8Array): object | undefined {
  try {
    return decodeProtobuf(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(ProtobufError);
    return undefined;
  }
}

describe("decodeProtobuf on hostile bytes", () => {
  it("throws only ProtobufError for random bytes, with or without the magic prefix", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        expect(attempt(bytes)).toBeUndefined();
        attempt(Buffer.concat([Buffer.from("k8s\0"), bytes]));
      }),
    );
  });

  it("decodes a truncated body or throws ProtobufError", async () => {
    await fc.assert(
      fc.property(body, fc.double({ min: 0, max: 1, noNaN: true }), (bytes, part) => {
        attempt(bytes.subarray(0, Math.floor(part * bytes.length)));
      }),
    );
  });

  it("decodes a corrupted body or throws ProtobufError", async () => {
    const change = fc.tuple(fc.nat(), fc.nat(255));
    await fc.assert(
      fc.property(body, fc.array(change, { minLength: 1, maxLength: 4 }), (bytes, changes) => {
        const changed = new Uint8Array(bytes);
        for (const [at, value] of changes) changed[at % changed.length] = value;
        attempt(changed);
      }),
      { numRuns: cases(2000) },
    );
  });
});

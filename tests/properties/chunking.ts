/** Chunking changes nothing: a reader gives the same result wherever its input is split. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Writable } from "node:stream";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, onTestFinished } from "vitest";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { cases } from "#tests/random-cases.ts";

/** Has characters of one to four bytes. */
export const WIDE_TEXT = "aé世🎮";

/** Text of wide characters and these further pieces. */
export const textWith = (...pieces: readonly string[]): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...WIDE_TEXT, " ", ...pieces), maxLength: 16 });

interface Reader<Input> {
  readonly input: fc.Arbitrary<Input>;
  readonly encode: (input: Input) => Uint8Array | string;
  readonly read: (chunks: readonly Buffer[], input: Input) => unknown;
  /** By default, the result for a single chunk. */
  readonly expected?: (input: Input) => unknown;
  /** The number of inputs in CI. */
  readonly runs?: number;
}

function cutAt(bytes: Buffer, offsets: readonly number[]): Buffer[] {
  const ends = [...new Set([...offsets, bytes.length])].filter((end) => end > 0).sort((a, b) => a - b);
  return ends.map((end, at) => bytes.subarray(ends[at - 1] ?? 0, end));
}

/** Reads each input whole, byte by byte, and cut at random offsets. */
export function expectSameForAnyChunks<Input>({ input, encode, read, expected, runs = 100 }: Reader<Input>) {
  return fc.assert(
    fc.property(input, fc.array(fc.nat(), { minLength: 1, maxLength: 6 }), async (value, cuts) => {
      const bytes = Buffer.from(encode(value));
      const whole = await read(cutAt(bytes, []), value);
      if (expected) expect(whole).toEqual(expected(value));
      for (const offsets of [[...bytes.keys()], cuts.map((cut) => cut % (bytes.length + 1))])
        expect(await read(cutAt(bytes, offsets), value)).toEqual(whole);
    }),
    { numRuns: cases(runs) },
  );
}

export async function* streamOf(chunks: readonly Buffer[]): AsyncGenerator<Buffer> {
  yield* chunks;
}

/** Writes each chunk only after a reader in this process has had its turn. */
export async function writeApart(stream: Writable, chunks: readonly Buffer[]): Promise<void> {
  for (const chunk of chunks) {
    await new Promise((resolve) => stream.write(chunk, resolve));
    await nextTurn();
    await nextTurn();
  }
}

/**
 * A proxy for a port on loopback, until the test ends. It cuts the bytes of both directions inside every wide character, between
 * CR and LF, and at random offsets. A reader in another process needs `pauseMs` to see the pieces apart.
 */
export async function splittingProxy(port: number, pauseMs = 0): Promise<number> {
  const random = seededRandom(fc.readConfigureGlobal().seed ?? 1);
  const sockets: Socket[] = [];
  const copy = async (from: Socket, to: Socket): Promise<void> => {
    for await (const bytes of from.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      const offsets = [...bytes.entries()].filter(([, byte]) => byte > 0x7f || byte === 0x0a || random() < 0.05);
      for (const piece of cutAt(bytes, [1, ...offsets.map(([at]) => at)])) {
        await writeApart(to, [piece]);
        if (pauseMs > 0) await sleep(pauseMs);
      }
    }
    to.end();
  };
  const options = { noDelay: true, allowHalfOpen: true };
  const server = createServer(options, (near) => {
    const far = connect({ ...options, host: "127.0.0.1", port });
    for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
    copy(near, far).catch(() => far.destroy());
    copy(far, near).catch(() => near.destroy());
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type LogChunk, readLog, stampLines } from "./log-reader.ts";
import { LogRotator } from "./log-rotator.ts";

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-log-"));
  file = join(folder, "0.log");
});
afterEach(() => rmSync(folder, { recursive: true }));

const textOf = async (chunks: AsyncIterable<LogChunk>) =>
  Buffer.concat((await Array.fromAsync(chunks)).map(({ bytes }) => bytes)).toString();
const read = (...args: Parameters<typeof readLog>) => textOf(readLog(...args));
const createRotator = (clock: FakeClock, maxBytes = 1_000_000) =>
  new LogRotator({ files: () => [file], maxBytes, clock, log: silentLogger });

test("records the approximate time of each line", async () => {
  const clock = new FakeClock();
  const rotator = createRotator(clock);
  const start = clock.now();
  for (const line of ["one\n", "two\n", "three\n"]) {
    appendFileSync(file, line);
    await clock.advance(10_000);
    await rotator.look();
  }
  expect(rotator.startOf(file, start + 25_000)).toBe(8);
  expect(rotator.startOf(file, start + 5_000)).toBe(Number.NEGATIVE_INFINITY);
  expect(rotator.startOf(file, start + 30_000)).toBe(14);
  const stamped = await textOf(stampLines(readLog(file, {}), (offset) => rotator.timeAt(file, offset)));
  expect(stamped).toBe("2030-01-01T00:00:10.000Z one\n2030-01-01T00:00:20.000Z two\n2030-01-01T00:00:30.000Z three\n");
});

test("keeps approximate line times across a rotation", async () => {
  const clock = new FakeClock();
  const rotator = createRotator(clock, 12);
  const start = clock.now();
  for (const line of ["one\n", "two\n", "three\n", "four\n"]) {
    appendFileSync(file, line);
    await clock.advance(10_000);
    await rotator.look();
  }
  const stamped = stampLines(readLog(file, {}), (offset) => rotator.timeAt(file, offset));
  const times = [10, 20, 30, 40].map((second) => `2030-01-01T00:00:${second}.000Z`);
  expect((await textOf(stamped)).split("\n")).toEqual(
    ["one", "two", "three", "four", ""].map((line, index) => (line ? `${times[index]} ${line}` : "")),
  );
  expect(readFileSync(file, "utf8")).toBe("four\n");
  const since = (seconds: number) => read(file, { startAt: rotator.startOf(file, start + seconds * 1000) });
  expect(await since(25)).toBe("three\nfour\n");
  expect(await since(35)).toBe("four\n");
  expect(await since(5)).toBe("one\ntwo\nthree\nfour\n");
});

test("rotates a log only once it exceeds maxBytes, and later output goes to the emptied file", async () => {
  const rotator = createRotator(new FakeClock(), 10);
  writeFileSync(file, "0123456789");
  await rotator.look();
  expect(readFileSync(file, "utf8")).toBe("0123456789");
  appendFileSync(file, "x");
  await rotator.look();
  expect(readFileSync(`${file}.1`, "utf8")).toBe("0123456789x");
  appendFileSync(file, "new");
  expect(readFileSync(file, "utf8")).toBe("new");
});

test("checks again soon after a rotation, in case of a flood", async () => {
  const clock = new FakeClock();
  const stop = new AbortController();
  writeFileSync(file, "0123456789x");
  const running = createRotator(clock, 10).run(stop.signal);
  const older = () => (existsSync(`${file}.1`) ? readFileSync(`${file}.1`, "utf8") : "");
  await expect.poll(older).toBe("0123456789x");
  appendFileSync(file, "and so forth");
  await expect
    .poll(async () => {
      await clock.advance(100);
      return older();
    })
    .toBe("and so forth");
  expect(clock.monotonic()).toBeLessThan(5_000);
  stop.abort();
  await running;
});

test("reads the last lines across blocks, whether the last one is complete or not", async () => {
  const long = Array.from({ length: 30_000 }, (_, index) => `line ${index}`);
  writeFileSync(file, `${long.join("\n")}\n`);
  expect(await read(file, { tailLines: 2 })).toBe("line 29998\nline 29999\n");
  expect((await read(file, { tailLines: 20_000 })).split("\n")).toHaveLength(20_001);
  expect(await read(file, { tailLines: 40_000 })).toBe(readFileSync(file, "utf8"));
  appendFileSync(file, "half");
  expect(await read(file, { tailLines: 2 })).toBe("line 29999\nhalf");
  expect(await read(file, { tailLines: 5, startAt: 1_000_000 })).toBe("");
});

test("follows a log through a truncation and stops when the container ends", async () => {
  const clock = new FakeClock();
  let ended = false;
  let text = "";
  const follow = async () => {
    const chunks = readLog(file, {}, { clock, ended: () => ended, signal: new AbortController().signal });
    for await (const { bytes } of chunks) text += bytes.toString();
  };
  const seen = (want: string) =>
    vi.waitFor(async () => {
      await clock.advance(200);
      expect(text).toBe(want);
    });
  writeFileSync(file, "a long beginning\n");
  const following = follow();
  await seen("a long beginning\n");
  appendFileSync(file, "more\n");
  await seen("a long beginning\nmore\n");
  writeFileSync(file, "fresh\n");
  await seen("a long beginning\nmore\nfresh\n");
  appendFileSync(file, "last\n");
  ended = true;
  await seen("a long beginning\nmore\nfresh\nlast\n");
  await following;
});

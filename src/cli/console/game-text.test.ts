import { PassThrough, Readable } from "node:stream";
import { expect, test, vi } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { colourFilter, screenLines, textLines, withColours, withPrefix } from "./game-text.ts";

const RESET = "\x1b[m";

test.each(["31", "1;92", "38;5;208", "48;2;1;2;3", "0"])("keeps the colour %s, and ends it", (colour) => {
  expect(withColours(`a\x1b[${colour}mb`)).toBe(`a\x1b[${colour}mb${RESET}`);
});

test.each([
  ["\x1b]52;c;aGk=\x07", String.raw`\x1b]52;c;aGk=\x07`],
  ["\x1b[2J\x1b[6n", String.raw`\x1b[2J\x1b[6n`],
  ["\x9b2J\x7f", String.raw`\x9b2J\x7f`],
  ["a\rb\b", String.raw`a\x0db\x08`],
  ["\x1b[31;8mhidden", "hidden"],
  ["\x1b\x1b[8m[2J", String.raw`\x1b[2J`],
])("shows %j as text, wherever a chunk ends", (text, shown) => {
  const bytes = Buffer.from(text);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const filter = colourFilter();
    expect(filter(bytes.subarray(0, cut)) + filter(bytes.subarray(cut)) + filter()).toBe(shown);
  }
});

test("joins a colour that is split between chunks", () => {
  const filter = colourFilter();
  expect(filter(Buffer.from("\x1b[3")) + filter(Buffer.from("1mred"))).toBe(`\x1b[31mred${RESET}`);
});

test("yields whole lines, and does not hold an endless one", async () => {
  const linesOf = async (chunks: string[]) =>
    (await Array.fromAsync(textLines(Readable.from(chunks.map((each) => Buffer.from(each)))))).flat();
  expect(await linesOf(["a\r", "\nb\rc", "d\n\ne"])).toEqual(["a", "b\rcd", "", "e"]);
  const pieces = await linesOf(Array(100).fill("x".repeat(10_000)));
  expect(pieces.join("")).toHaveLength(1_000_000);
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(100_000);
});

test.each([
  ["> \r\x1b[KA player has joined\n", ["> ", "A player has joined"]],
  ["\rSaving 50%\rSaving 100%\r\n\r\nend", ["Saving 50%", "Saving 100%", "", "end"]],
  ["é\x1b[2K\x1b[1Gb\x1b[2J\n\n", ["é", "b\x1b[2J", ""]],
])("shows each redrawing in %j as a line, wherever a chunk ends", async (text, lines) => {
  const bytes = Buffer.from(text);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const chunks = Readable.from([bytes.subarray(0, cut), bytes.subarray(cut)]);
    expect((await Array.fromAsync(screenLines(chunks, new FakeClock()))).flat()).toEqual(lines);
  }
});

test("shows a prompt once, after a silence", async () => {
  const [log, clock] = [new PassThrough(), new FakeClock()];
  const lines = screenLines(log, clock);
  log.write("Which world? ");
  const prompt = lines.next();
  await vi.waitFor(() => expect(clock.pending).toBe(1));
  await clock.advance(1000);
  expect((await prompt).value).toEqual(["Which world? "]);
  log.end("\nLoaded\n");
  expect((await Array.fromAsync(lines)).flat()).toEqual(["Loaded"]);
});

test("prefixes whole lines, and keeps their bytes", async () => {
  const writes: string[] = [];
  const output = withPrefix("[a] ", async (bytes) => void writes.push(bytes?.toString("latin1") ?? ""));
  for (const chunk of ["on", "e\n\n\xff", "two"]) await output(Buffer.from(chunk, "latin1"));
  await output();
  expect(writes).toEqual(["[a] one\n[a] \n", "[a] \xfftwo\n"]);
});

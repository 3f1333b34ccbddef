/** Library paths in programs that need no compiler. `original-code.test.ts` has those of a real one. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listTree } from "#runtime/file-tree.ts";
import { originalCodeWarnings } from "./original-code.ts";
import { folderWith } from "./testing/folders.ts";

const TAGS = { NULL: 0, NEEDED: 1, RPATH: 15, RUNPATH: 29 };
type Entry = readonly [keyof typeof TAGS, string];

/** Its strings are in the second of two loaded segments, whose address differs from its place in the file. */
function elf(bits: 32 | 64, entries: readonly Entry[]): Buffer {
  const [file, size] = [Buffer.alloc(2048), bits / 8];
  const [segments, dynamic, strings] = [64, 512, 1024];
  file.write(`\x7fELF${bits === 32 ? "\x01" : "\x02"}\x01`, "latin1");
  file.writeUInt32LE(segments, bits === 32 ? 28 : 32);
  file.writeUInt16LE(3, bits === 32 ? 44 : 56);
  const rows = [
    [1, 0, 0x8000, 0x1000],
    [2, dynamic, 0x9000, 256],
    [1, strings, 0x9000, 1024],
  ] as const;
  for (const [at, [type, offset, address, length]] of rows.entries())
    for (const [word, value] of [type, offset, address, 0, length].entries())
      file.writeUInt32LE(value, segments + at * (bits === 32 ? 32 : 56) + word * size);
  const table = [5, 0x9000];
  let end = 1;
  for (const [tag, text] of entries) {
    table.push(TAGS[tag], end);
    end += file.write(text, strings + end) + 1;
  }
  for (const [at, value] of table.entries()) file.writeUInt32LE(value, dynamic + at * size);
  return file;
}

/** `@` stands for the build's folder. */
async function warningsOf(entries: readonly Entry[], { bits = 64 as 32 | 64, path = "bin/game", mode = 0o755 } = {}) {
  const root = folderWith({ "bin/": "" });
  const own = entries.map(([tag, text]): Entry => [tag, text.replaceAll("@", root)]);
  writeFileSync(join(root, path), elf(bits, own), { mode });
  return originalCodeWarnings(root, { root, entries: await listTree(root) }, []);
}

const ORIGIN = [expect.stringContaining("Link it with a RUNPATH that starts with $ORIGIN")];

test.for([32, 64] as const)("a %i-bit program that loads libraries from the original folder", async (bits) => {
  expect(await warningsOf([["RUNPATH", "/opt/lib:@/lib"]], { bits })).toEqual(ORIGIN);
  expect(await warningsOf([["RPATH", "@"]], { bits })).toEqual(ORIGIN);
  const needed: Entry[] = [
    ["NEEDED", "libc.so.6"],
    ["NEEDED", "@/librules.so"],
  ];
  expect(await warningsOf(needed, { bits })).toEqual([expect.stringContaining("Give its libraries a soname")]);
  expect(await warningsOf(needed.slice(0, 1), { bits })).toEqual([]);
});

test("RUNPATH hides RPATH, and nothing counts after the table's end", async () => {
  for (const first of ["RUNPATH", "NULL"] as const)
    expect(
      await warningsOf([
        [first, "/opt/lib"],
        ["RPATH", "@"],
      ]),
    ).toEqual([]);
});

test("the original folder does no harm after the same folder of the copy", async () => {
  for (const origin of ["$ORIGIN", "$\x7bORIGIN}"])
    expect(await warningsOf([["RUNPATH", `${origin}/../lib:@/lib`]])).toEqual([]);
  for (const list of ["@/lib:$ORIGIN/../lib", "$ORIGIN/lib:@/lib"])
    expect(await warningsOf([["RUNPATH", list]])).toEqual(ORIGIN);
});

test("a library counts without the right to run, unlike other files", async () => {
  for (const [path, expected] of Object.entries({
    "a.so": ORIGIN,
    "a.so.1.20": ORIGIN,
    "a.node": ORIGIN,
    "a.so.debug": [],
  }))
    expect(await warningsOf([["RUNPATH", "@"]], { path, mode: 0o644 }), path).toEqual(expected);
});

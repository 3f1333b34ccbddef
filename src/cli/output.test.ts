import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { printable } from "#api/meta/printable.ts";
import { columnWriter, formatted, serverTable, textTable } from "./output.ts";

test("columns fit their widest cell, without borders or trailing spaces", () => {
  expect(
    textTable(
      ["NAME", "AGE"],
      [
        ["a-long-name", "1s"],
        ["b", ""],
      ],
    ),
  ).toBe("NAME         AGE\na-long-name  1s\nb");
});

test.each([
  ["日本", "日本  "],
  ["🎮👨‍👩‍👧", "🎮👨‍👩‍👧  "],
  ["e\u0301", "e\u0301     "],
  ["\x1b[31mred\x1b[0m", "red   "],
  ["a\x07", "a\\x07 "],
  ["a\nb\tc", "a b c "],
])("the cell %j is as wide as it appears", (cell, shown) => {
  expect(textTable(["PLAYER", "X"], [[cell, "x"]])).toBe(`PLAYER  X\n${shown}  x`);
});

test("later rows keep the column widths, and widen them when needed", () => {
  const write = columnWriter();
  expect(
    write([
      ["NAME", "STATE"],
      ["a-long-name", "Ready"],
    ]),
  ).toBe("NAME         STATE\na-long-name  Ready");
  expect(write([["b", "Allocated"]])).toBe("b            Allocated");
  expect(write([["a-still-longer-name", "x"]])).toBe("a-still-longer-name  x");
});

const table = {
  columnDefinitions: [{ name: "Name" }, { name: "Age" }, { name: "Address", priority: 1 }],
  rows: [{ cells: ["a", null, 7], object: { metadata: { namespace: "default" } } }, { cells: ["b", "", { x: 1 }] }],
};

test("a server-side table shows priority 0 columns, and <none> for empty cells", () => {
  expect(serverTable(table, { wide: false, namespaces: false })).toMatchObject({
    head: ["NAME", "AGE"],
    rows: [
      ["a", "<none>"],
      ["b", "<none>"],
    ],
  });
});

test("wide output shows all columns, and the namespace comes first when requested", () => {
  expect(serverTable(table, { wide: true, namespaces: true })).toMatchObject({
    head: ["NAMESPACE", "NAME", "AGE", "ADDRESS"],
    rows: [
      ["default", "a", "<none>", "7"],
      ["", "b", "<none>", '{"x":1}'],
    ],
  });
});

test.each([{}, { columnDefinitions: null }])("a table without column definitions reuses the known ones", (none) => {
  const style = { wide: false, namespaces: false };
  const { columns } = serverTable(table, style);
  const later = serverTable({ ...none, rows: [{ cells: ["c", "5s", 1] }] }, { ...style, known: columns });
  expect(later.rows).toEqual([["c", "5s"]]);
});

test("a response that is not a table has no rows", () => {
  expect(serverTable(null, { wide: false, namespaces: false })).toEqual({ columns: [], head: [], rows: [] });
});

test("JSON and YAML preserve 64-bit integers and strings that look like other types", async () => {
  const value = { count: 9223372036854775807n, text: "yes", number: "1", none: null } as never;
  expect(await formatted(value, "json")).toBe(
    '{\n  "count": 9223372036854775807,\n  "text": "yes",\n  "number": "1",\n  "none": null\n}',
  );
  expect(await formatted(value, "yaml")).toBe('count: 9223372036854775807\ntext: "yes"\nnumber: "1"\nnone: null');
});

test("cells with escapes, emoji and wide characters are whole and aligned", () => {
  const rows = [
    ["日本語", "a"],
    ["\u202e", "b"],
    ["🎮", "c"],
  ];
  expect(textTable(["N", "V"], rows)).toBe("N       V\n日本語  a\n\\u202e  b\n🎮      c");
});

test("JSON and YAML are printable, and parse to the same values", async () => {
  const unit = fc.constantFrom(..."a :#'\"\\\n\t\r\x00\x1b\x7f\x85\x9b\u2028\u202e\u2066\u200fש🎮", "\x1b[31m");
  const text = fc.string({ unit, maxLength: 60, size: "max" });
  await fc.assert(
    fc.property(text, text, async (key, member) => {
      const value = { [key]: [member] };
      const [json, yaml] = [await formatted(value, "json"), await formatted(value, "yaml")];
      expect([printable(json), printable(yaml)]).toEqual([json, yaml]);
      expect([JSON.parse(json), parse(`${yaml}\n`, { version: "1.1" })]).toEqual([value, value]);
    }),
  );
});

test("a newline in a cell does not start another row", () => {
  expect(textTable(["WORLD", "LEFT"], [["a\nb\tc", "1"]])).toBe("WORLD  LEFT\na b c  1");
});

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, inject, test } from "vitest";
import { onPath } from "#tests/process-harness/on-path.ts";
import { applyEdit, checkReason } from "./edits.ts";
import { selectSuites } from "./suites.ts";
import { buildTree } from "./tree.ts";

const PRODUCT = ["src/a.ts", "runner/a.go", "examples/simple-game-server/server.ts"];
const CLIENTS = ["clients/go/a.go", "sdks/node/a.ts"];
const TESTS = ["tests/system/a.test.ts", "docs/tutorial.md", "examples/lobby/fleet.yaml"];

const newFolder = () => mkdtempSync(join(inject("runFolder"), "tree-"));
const read = (folder: string, path: string) =>
  existsSync(join(folder, path)) && readFileSync(join(folder, path), "utf8");

function write(folder: string, paths: string[], text: string) {
  for (const path of paths) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

test.runIf(onPath("git")).for(["old", "new"] as const)(
  "a tree has the old tests, the new programs and the %s clients",
  (clients) => {
    const checkout = newFolder();
    const git = (...args: string[]) => execFileSync("git", args, { cwd: checkout, encoding: "utf8" }).trim();
    write(checkout, [".gitignore"], "build\ndist");
    write(checkout, [...PRODUCT, ...CLIENTS, ...TESTS, "src/removed.ts", "dist/a.mjs"], "old");
    git("init", "--quiet");
    git("add", ".");
    const release = git("write-tree");
    write(buildTree(checkout, release, clients), ["dist/a.mjs"], "old");
    write(checkout, [...PRODUCT, ...CLIENTS, ...TESTS, "src/added.ts", "tests/system/added.test.ts"], "new");
    rmSync(join(checkout, "src/removed.ts"));

    const tree = buildTree(checkout, release, clients);
    for (const path of [...PRODUCT, "src/added.ts"]) expect(read(tree, path), path).toBe("new");
    for (const path of CLIENTS) expect(read(tree, path), path).toBe(clients);
    for (const path of TESTS) expect(read(tree, path), path).toBe("old");
    for (const path of ["src/removed.ts", "dist/a.mjs", "tests/system/added.test.ts"])
      expect(read(tree, path), path).toBe(false);
  },
);

test("a difference needs an allowed reason, and changes one place in the tests", () => {
  const tree = newFolder();
  write(tree, [...PRODUCT, ...CLIENTS, ...TESTS], "one two two");
  const edit = { why: "", file: "tests/system/a.test.ts", from: "one", to: "$&" };
  expect(() => checkReason({ ...edit, reason: "in the changelog" as never })).toThrow("reason must be one of");
  for (const file of [...PRODUCT, ...CLIENTS, "tests/absent.ts"])
    expect(() => applyEdit(tree, { ...edit, file })).toThrow("cannot be edited");
  for (const from of ["two", "three"]) expect(() => applyEdit(tree, { ...edit, from })).toThrow("once");
  applyEdit(tree, edit);
  expect(read(tree, edit.file)).toBe("$& two two");
});

test("a filter or a suite that finds no test is an error", () => {
  const names = ["system/cli", "wire/wire", "clients/node", "conformance/allocator-clients"];
  const files = names.map((name) => `tests/${name}.test.ts`);
  expect(selectSuites(files, [], "old").flatMap((suite) => suite.files)).toEqual(files);
  expect(selectSuites(files, ["node"])).toMatchObject(
    ["old", "new"].map((clients) => ({ clients, files: [files[2]] })),
  );
  expect(() => selectSuites(files, ["node", "nod3"])).toThrow('matches "nod3"');
  expect(() => selectSuites(files, ["system"], "new")).toThrow('matches "system"');
  expect(() => selectSuites(files, [], "both")).toThrow("must be old or new");
  expect(() => selectSuites(files.slice(1), [])).toThrow("no tests in tests/system/");
});

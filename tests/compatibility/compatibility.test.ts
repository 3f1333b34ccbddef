/** @module-tag extra */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, inject, test } from "vitest";
import { onPath } from "#tests/process-harness/on-path.ts";
import { applyEdit, checkReason } from "./edits.ts";
import { keepBundledClient, linkMovedModules } from "./internal-paths.ts";
import { selectSuites } from "./suites.ts";
import { buildTree, fastCheckTestsOf, whyUnloadable } from "./tree.ts";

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

const gitIn =
  (cwd: string) =>
  (...args: string[]) =>
    execFileSync("git", args, { cwd, encoding: "utf8" }).trim();

test.runIf(onPath("git")).for(["old", "new"] as const)(
  "a tree has the old tests, the new programs and the %s clients",
  { tags: "main" },
  (clients) => {
    const checkout = newFolder();
    const git = gitIn(checkout);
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
    expect(() => applyEdit(tree, "old", { ...edit, file })).toThrow("cannot be edited");
  for (const from of ["two", "three"]) expect(() => applyEdit(tree, "old", { ...edit, from })).toThrow("once");
  applyEdit(tree, "old", { ...edit, clients: "new" });
  applyEdit(tree, "old", edit);
  expect(read(tree, edit.file)).toBe("$& two two");
});

test.runIf(onPath("git"))(
  "the old property tests and their models meet the new source, unless they no longer load",
  () => {
    const checkout = newFolder();
    const git = gitIn(checkout);
    const uses = (name: string, file: string) =>
      `import fc from "fast-check"; import { ${name} } from "${file}"; fc(${name});`;
    write(checkout, ["src/a/kept.test.ts"], uses("kept", "./a.ts"));
    write(checkout, ["src/a/renamed.test.ts"], uses("renamed", "./a.ts"));
    write(checkout, ["src/a/moved.test.ts"], uses("kept", "./moved.ts"));
    write(checkout, ["src/a/plain.test.ts", "src/a/testing/model.ts", "src/a/a.ts"], "old");
    git("init", "--quiet");
    git("add", ".");
    const release = git("write-tree");
    write(checkout, ["src/a/testing/model.ts", "src/a/a.ts"], "export const kept = 1;");

    const tree = buildTree(checkout, release, "properties");
    expect(read(tree, "src/a/testing/model.ts")).toBe("old");
    expect(fastCheckTestsOf(checkout, release).map((file) => [file, whyUnloadable(tree, file)])).toEqual([
      ["src/a/kept.test.ts", undefined],
      ["src/a/moved.test.ts", expect.stringContaining("moved.ts")],
      ["src/a/renamed.test.ts", expect.stringContaining("renamed")],
    ]);
    const edit = { why: "", file: "src/a/testing/model.ts", from: "old", to: "edited" };
    applyEdit(checkout, "old", edit);
    applyEdit(tree, "properties", edit);
    expect(read(tree, edit.file)).toBe("edited");
  },
);

test.runIf(onPath("git"))("an old test finds a moved module, which bundles the new client", () => {
  const checkout = newFolder();
  const git = gitIn(checkout);
  const useFolder = (name: string, version: string) => {
    write(
      checkout,
      ["package.json"],
      JSON.stringify({ type: "module", imports: { [`#${name}/*`]: `./src/${name}/*` } }),
    );
    write(checkout, [`src/${name}/a.ts`], 'export { version } from "../../clients/node/src/a.ts";');
    write(checkout, ["clients/node/src/a.ts"], `export const version = "${version}";`);
    git("add", ".");
  };
  const script = `import * as program from "#before/a.ts"; import * as client from "../clients/node/src/a.ts";
    console.log(program.version, client.version);`;
  write(checkout, ["tests/a.ts"], script);
  git("init", "--quiet");
  useFolder("before", "old");
  const release = git("write-tree");
  rmSync(join(checkout, "src/before"), { recursive: true });
  useFolder("after", "new");

  const tree = buildTree(checkout, release, "old");
  linkMovedModules(checkout, release, tree);
  keepBundledClient(checkout, tree);
  expect(execFileSync(process.execPath, [join(tree, "tests/a.ts")], { encoding: "utf8" })).toBe("new old\n");
});

test("a filter or a suite that finds no test is an error", () => {
  const names = ["system/cli", "wire/wire", "clients/node", "conformance/allocator-clients"];
  const files = names.map((name) => `tests/${name}.test.ts`);
  const properties = ["src/a.prop.test.ts", "src/b.test.ts"];
  const release = { all: [...files, ...properties, "src/c.test.ts"], fastCheckTests: ["src/b.test.ts"] };
  expect(selectSuites(release, [], "old").flatMap((suite) => suite.files)).toEqual(files);
  expect(selectSuites(release, ["node"])).toMatchObject(["old", "new"].map((part) => ({ part, files: [files[2]] })));
  expect(selectSuites(release, ["src/"])).toMatchObject([{ part: "properties", files: properties }]);
  expect(() => selectSuites(release, ["node", "nod3"])).toThrow('matches "nod3"');
  expect(() => selectSuites(release, ["system"], "new")).toThrow('matches "system"');
  expect(() => selectSuites(release, [], "both")).toThrow("must be old or new");
  expect(() => selectSuites({ ...release, all: files.slice(1) }, [])).toThrow("no tests in tests/system/");
});

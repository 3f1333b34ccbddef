/** Builds a source tree with the checkout's product and a release's tests. It holds none of the release's programs. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { type BuildFailure, type BuildOptions, buildSync } from "esbuild";
import { extractSync } from "tar";

/** Whose allocator clients and SDKs the tests use: the release's, or the checkout's. */
export type Clients = "old" | "new";

/** The property tests have a tree of their own, because their models replace test support that the simulation needs. */
export type Part = Clients | "properties";

/** The tests also follow the guides, and use the examples and benchmarks. */
const TESTS = /^(tests|docs|examples|benchmarks)\/|^vitest\.config\.ts$/;
const CLIENTS = /^(clients|sdks)\//;
/** The quick start's game and fleet are part of the product. */
const BUNDLED_GAME = /^examples\/simple-game-server\/(.*\.ts|fleet\.yaml)$/;
/** Some client tests run in the simulation, which assembles the programs from their internal modules. */
const SIMULATION = /^tests\/fault-simulation\//;

const UNIT_TESTS = /^src\/.*(\.test\.ts$|\/testing\/)/;

export const isFromRelease = (path: string, part: Part): boolean =>
  (TESTS.test(path) && !BUNDLED_GAME.test(path) && !SIMULATION.test(path)) ||
  (part === "old" && CLIENTS.test(path)) ||
  (part === "properties" && UNIT_TESTS.test(path));

const listFiles = (checkout: string, command: string, ...args: readonly string[]): string[] =>
  execFileSync("git", [command, "-z", ...args], { cwd: checkout, encoding: "utf8", maxBuffer: Infinity })
    .split("\0")
    .filter(Boolean);

const LINK_ONLY: BuildOptions = { bundle: true, packages: "external", format: "esm", write: false, logLevel: "silent" };

export const filesOf = (checkout: string, commit: string): string[] =>
  listFiles(checkout, "ls-tree", "-r", "--name-only", commit);

/** A release's unit test files that import fast-check. */
export const fastCheckTestsOf = (checkout: string, commit: string): string[] =>
  listFiles(checkout, "grep", "--name-only", 'from "fast-check"', commit, "--", "src/*.test.ts").map((name) =>
    name.slice(`${commit}:`.length),
  );

/** Why a test file in the tree cannot load, such as a module or an export that no longer exists. Undefined if it can. */
export function whyUnloadable(tree: string, file: string): string | undefined {
  try {
    buildSync({ ...LINK_ONLY, absWorkingDir: tree, entryPoints: [file] });
    return undefined;
  } catch (error) {
    const [first] = (error as BuildFailure).errors ?? [];
    if (!first) throw error;
    return first.text;
  }
}

/** The release's tests get its versions of these. Another fast-check would generate other cases. */
const RELEASED_LIBRARIES = ["fast-check", "@google-cloud/agones-sdk"];

export function useReleasedLibraries(checkout: string, commit: string, tree: string): void {
  const manifest = execFileSync("git", ["show", `${commit}:package.json`], { cwd: checkout, encoding: "utf8" });
  const prefix = join(tree, "..", "libraries");
  const specs = RELEASED_LIBRARIES.map((name) => `${name}@${JSON.parse(manifest).devDependencies[name]}`);
  execFileSync("npm", ["install", "--prefix", prefix, "--no-audit", "--no-fund", ...specs]);
  for (const folder of ["src", "tests", "tools"])
    for (const name of RELEASED_LIBRARIES) {
      const link = join(tree, folder, "node_modules", name);
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(join(prefix, "node_modules", name), link);
    }
}

/** Returns the tree's path. It includes uncommitted changes, and nothing from an earlier run or build. */
export function buildTree(checkout: string, commit: string, part: Part): string {
  const tree = join(checkout, "build", "compatibility", part);
  rmSync(tree, { recursive: true, force: true });
  mkdirSync(tree, { recursive: true });
  for (const path of listFiles(checkout, "ls-files", "--cached", "--others", "--exclude-standard"))
    if (!isFromRelease(path, part) && existsSync(join(checkout, path)))
      cpSync(join(checkout, path), join(tree, path), { verbatimSymlinks: true });
  const file = `${tree}.tar`;
  execFileSync("git", ["archive", `--output=${file}`, commit], { cwd: checkout });
  extractSync({ file, cwd: tree, strict: true, filter: (path) => isFromRelease(path, part) });
  rmSync(file);
  symlinkSync(join(checkout, "node_modules"), join(tree, "node_modules"));
  return tree;
}

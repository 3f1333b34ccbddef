/** Builds a source tree with the checkout's product and a release's tests. It holds none of the release's programs. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { extractSync } from "tar";

/** Whose allocator clients and SDKs the tests use: the release's, or the checkout's. */
export type Clients = "old" | "new";

/** The tests also follow the guides, and use the examples and benchmarks. */
const TESTS = /^(tests|docs|examples|benchmarks)\/|^vitest\.config\.ts$/;
const CLIENTS = /^(clients|sdks)\//;
/** The quick start's game and fleet are part of the product. */
const BUNDLED_GAME = /^examples\/simple-game-server\/(.*\.ts|fleet\.yaml)$/;
/** Some client tests run in the simulation, which assembles the programs from their internal modules. */
const SIMULATION = /^tests\/fault-simulation\//;

export const isFromRelease = (path: string, clients: Clients): boolean =>
  (TESTS.test(path) && !BUNDLED_GAME.test(path) && !SIMULATION.test(path)) || (clients === "old" && CLIENTS.test(path));

const listFiles = (checkout: string, ...command: readonly string[]): string[] =>
  execFileSync("git", [...command, "-z"], { cwd: checkout, encoding: "utf8", maxBuffer: Infinity })
    .split("\0")
    .filter(Boolean);

export const filesOf = (checkout: string, commit: string): string[] =>
  listFiles(checkout, "ls-tree", "-r", "--name-only", commit);

/** Returns the tree's path. It includes uncommitted changes, and nothing from an earlier run or build. */
export function buildTree(checkout: string, commit: string, clients: Clients): string {
  const tree = join(checkout, "build", "compatibility", clients);
  rmSync(tree, { recursive: true, force: true });
  mkdirSync(tree, { recursive: true });
  for (const path of listFiles(checkout, "ls-files", "--cached", "--others", "--exclude-standard"))
    if (!isFromRelease(path, clients) && existsSync(join(checkout, path)))
      cpSync(join(checkout, path), join(tree, path), { verbatimSymlinks: true });
  const file = `${tree}.tar`;
  execFileSync("git", ["archive", `--output=${file}`, commit], { cwd: checkout });
  extractSync({ file, cwd: tree, strict: true, filter: (path) => isFromRelease(path, clients) });
  rmSync(file);
  symlinkSync(join(checkout, "node_modules"), join(tree, "node_modules"));
  return tree;
}

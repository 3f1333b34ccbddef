/** Adapts a tree to where the checkout keeps its modules, which users do not see. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const NODE_CLIENT = "clients/node/src";
const BUNDLED_CLIENT = "clients/bundled/src";

/** The release's tests import modules that the checkout may have moved. Each gets a link at its old path. */
export function linkMovedModules(checkout: string, commit: string, tree: string): void {
  const git = (...args: readonly string[]): string => execFileSync("git", args, { cwd: checkout, encoding: "utf8" });
  const moves = git("diff", "--find-renames", "-l0", "--diff-filter=R", "--name-status", commit, "--", "src", "tools");
  for (const [, from = "", to = ""] of moves.matchAll(/^R\d+\t(.+)\t(.+)$/gm)) {
    const [link, target] = [join(tree, from), join(tree, to)];
    if (from.endsWith(".test.ts") || existsSync(link) || !existsSync(target)) continue;
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(target, link);
  }
  const file = join(tree, "package.json");
  const manifest = JSON.parse(readFileSync(file, "utf8"));
  const imports = { ...JSON.parse(git("show", `${commit}:package.json`)).imports, ...manifest.imports };
  writeFileSync(file, JSON.stringify({ ...manifest, imports }));
}

/** The programs bundle parts of the Node.js client. Those must be the checkout's, even if the tests use the release's client. */
export function keepBundledClient(checkout: string, tree: string): void {
  cpSync(join(checkout, NODE_CLIENT), join(tree, BUNDLED_CLIENT), { recursive: true });
  for (const path of globSync("src/**/*.ts", { cwd: checkout, exclude: ["**/*.test.ts", "**/testing/**"] })) {
    const text = readFileSync(join(checkout, path), "utf8");
    if (text.includes(NODE_CLIENT)) writeFileSync(join(tree, path), text.replaceAll(NODE_CLIENT, BUNDLED_CLIENT));
  }
}

/**
 * The folder of one test run. It is created before the first test, and checked for leftover processes after the last.
 */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestProject } from "vitest/node";
import { bundle } from "../../tools/build/bundle.ts";
import { isBundled } from "../../tools/bundled.mjs";
import { killAll, processesOf } from "./processes.ts";

declare module "vitest" {
  interface ProvidedContext {
    readonly runFolder: string;
  }
}

/**
 * Global setup, which also builds the bundles of `npm start` if they are stale. The teardown kills leftover test processes and fails the
 * run.
 */
export default async function setUp(project: TestProject): Promise<() => void> {
  const root = join(import.meta.dirname, "..", "..");
  if (!isBundled()) await bundle(root, join(root, "dist"));
  // Data folders contain sockets, whose paths must be short.
  const parent = tmpdir().length > 20 ? "/tmp" : tmpdir();
  const folder = realpathSync(mkdtempSync(join(parent, "stadion-")));
  project.provide("runFolder", folder);
  return () => {
    const left = process.platform === "linux" ? processesOf(folder) : [];
    killAll(left);
    rmSync(folder, { recursive: true, force: true });
    if (left.length === 0) return;
    const names = left.map(({ pid, command }) => `${pid} ${command.join(" ")}`);
    throw new Error(`tests left processes running:\n${names.join("\n")}`);
  };
}

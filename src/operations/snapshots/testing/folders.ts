/** Builds and data folders for the tests of copied builds. */
import fs, { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";

/** A path that ends with `/` is a folder, and a text that begins with `-> ` is a link, in which `@` stands for the root. */
export type Files = Readonly<Record<string, string>>;

export function addFiles(root: string, files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    const file = join(root, path);
    mkdirSync(path.endsWith("/") ? file : dirname(file), { recursive: true });
    if (text.startsWith("-> ")) symlinkSync(text.slice(3).replace("@", root), file);
    else if (!path.endsWith("/")) writeFileSync(file, text);
  }
}

/** It is deleted when the test ends. */
export function folderWith(files: Files): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "stadion-build-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  addFiles(root, files);
  return root;
}

type Promises = typeof fs.promises;

function replace(name: keyof Promises, fake: unknown): void {
  const assign = (value: unknown): void => {
    Object.assign(fs.promises, { [name]: value });
    syncBuiltinESMExports();
  };
  const real = fs.promises[name];
  onTestFinished(() => assign(real));
  assign(fake);
}

/** Puts `instead` in the place of a function of `node:fs/promises` until the test ends. `proceed` makes the real call. */
export function intercept<K extends "copyFile" | "open" | "rename" | "statfs" | "writeFile">(
  name: K,
  instead: (path: string, proceed: () => ReturnType<Promises[K]>) => unknown,
): void {
  const real = fs.promises[name] as (...args: unknown[]) => ReturnType<Promises[K]>;
  const fake = async (...args: unknown[]): Promise<unknown> => instead(String(args[0]), () => real(...args));
  replace(name, fake);
}

/** Leaves this much room beside the space that no copy takes, on a file system without reflinks. */
export function limitRoom(bytes: () => number): void {
  intercept("statfs", () => ({ bsize: 1, bavail: 256 * 1024 * 1024 + bytes() }));
  const { copyFile } = fs.promises;
  const withoutReflinks: typeof copyFile = async (from, to, mode) => {
    if (mode === fs.constants.COPYFILE_FICLONE_FORCE) throw new Error("not supported");
    return copyFile(from, to, mode);
  };
  replace("copyFile", withoutReflinks);
}

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { expect, test } from "vitest";
import { folderWith } from "#operations/snapshots/testing/folders.ts";

test("a large folder is deleted after the caller's tools have rewritten the library", { tags: "slow" }, () => {
  const home = folderWith(Object.fromEntries(Array.from({ length: 800 }, (_, at) => [`data/${at}`, ""])));
  const [data, outfile] = [join(home, "data"), join(home, "caller.cjs")];
  const contents = 'import { removeDataFolder } from "./remove-data-folder.ts"; removeDataFolder(process.argv[2]);';
  const stdin = { contents, resolveDir: import.meta.dirname };
  buildSync({ stdin, outfile, bundle: true, keepNames: true, platform: "node" });
  execFileSync(process.execPath, [outfile, data]);
  expect(existsSync(data)).toBe(false);
});

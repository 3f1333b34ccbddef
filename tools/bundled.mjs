/** Checks whether `dist/` matches the sources. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("..", import.meta.url));

/** An installed package has only bundles. In a clone, no input or output of the build may have changed in size or time. */
export function isBundled() {
  if (!existsSync(`${root}src/bin`)) return true;
  try {
    const sources = JSON.parse(readFileSync(`${root}dist/sources.json`, "utf8"));
    return Object.entries(sources).every(([path, [size, mtimeMs]]) => {
      const file = statSync(root + path);
      return file.size === size && (mtimeMs === undefined || file.mtimeMs === mtimeMs);
    });
  } catch {
    return false;
  }
}

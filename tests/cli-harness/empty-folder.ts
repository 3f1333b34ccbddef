import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach } from "vitest";

/** Runs each test in an empty working directory. `stadion run` lists every file below it, which is slow in the checkout. */
export function useEmptyFolder(): void {
  beforeEach(() => {
    const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), "stadion-empty-"))];
    process.chdir(folder);
    return () => {
      process.chdir(before);
      rmSync(folder, { recursive: true });
    };
  });
}

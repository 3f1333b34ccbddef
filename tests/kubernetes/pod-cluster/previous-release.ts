/** The chart and images of release 0.1.0, built from the git history and cached per user. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { CACHE, ROOT } from "#tests/conformance/workspace.ts";

const COMMIT = "53b8a83";
const FOLDER = join(CACHE, `release-${COMMIT}`);

export const PREVIOUS_RELEASE = {
  version: "0.1.0",
  chart: join(FOLDER, "deploy/helm/stadion"),
  images: join(FOLDER, "stadion-images.tar"),
} as const;

/** The first call needs the npm registry, so it must run outside the cluster's network. */
export function buildPreviousRelease(): void {
  if (existsSync(PREVIOUS_RELEASE.images)) return;
  console.error(`Building release ${PREVIOUS_RELEASE.version} in ${FOLDER}`);
  rmSync(FOLDER, { recursive: true, force: true });
  mkdirSync(FOLDER, { recursive: true });
  const run = (file: string, ...args: readonly string[]): void => {
    execFileSync(file, args, { cwd: FOLDER, stdio: ["ignore", "ignore", "inherit"] });
  };
  run("git", "-C", ROOT, "archive", `--output=${join(FOLDER, "source.tar")}`, COMMIT);
  run("tar", "--extract", "--file=source.tar");
  run("npm", "run", "build:images", "--", "--output=partial.tar");
  rmSync(join(FOLDER, "node_modules"), { recursive: true });
  // The archive gets its name last, so it marks a complete build.
  renameSync(join(FOLDER, "partial.tar"), PREVIOUS_RELEASE.images);
}

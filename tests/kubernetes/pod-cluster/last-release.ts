/** The chart and images of the last release, built from the git history and cached per user. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { CACHE, ROOT } from "#tests/conformance/workspace.ts";
import { sharedLibraries } from "../../../tools/images/images.ts";

const [version, commit] = ["0.13.0", "ae14ed90"];
const folder = join(CACHE, `release-${commit}`);

export const LAST_RELEASE = {
  version,
  commit,
  /** Of its images. It must differ from that of this checkout. */
  tag: `${version}-released`,
  chart: join(folder, "deploy/helm/stadion"),
  images: join(folder, "stadion-images.tar"),
} as const;

/** The path of an archive with only the chart of a commit. */
export function releasedChart(commit: string = LAST_RELEASE.commit): string {
  const archive = join(CACHE, `chart-${commit}.tgz`);
  if (existsSync(archive)) return archive;
  mkdirSync(CACHE, { recursive: true });
  const partial = `${archive}.${process.pid}`;
  const flags = ["--format=tgz", "--prefix=stadion/", `--output=${partial}`];
  execFileSync("git", ["-C", ROOT, "archive", ...flags, `${commit}:deploy/helm/stadion`]);
  renameSync(partial, archive);
  return archive;
}

/** The first call needs the npm registry, so it must run outside the cluster's network. */
export function buildLastRelease(): void {
  const { tag, images } = LAST_RELEASE;
  if (existsSync(images)) return;
  console.error(`Building release ${version} in ${folder}`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  // The release copies the libraries that the build finds, wherever they are. Its images find only the system's own.
  const env = { ...process.env, LD_LIBRARY_PATH: sharedLibraries(process.execPath).map(dirname).join(":") };
  const run = (file: string, ...args: readonly string[]): void => {
    execFileSync(file, args, { cwd: folder, env, stdio: ["ignore", "ignore", "inherit"] });
  };
  run("git", "-C", ROOT, "archive", `--output=${join(folder, "source.tar")}`, commit);
  run("tar", "--extract", "--file=source.tar");
  run("npm", "run", "build:images", "--", `--tag=${tag}`, "--output=partial.tar");
  rmSync(join(folder, "node_modules"), { recursive: true });
  // The archive gets its name last, so it marks a complete build.
  renameSync(join(folder, "partial.tar"), images);
}

/** What dpkg knows about the shared libraries that the images copy from this machine. Elsewhere, the results are empty. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import type { Files } from "./archive.ts";

export const dpkgQuery = (...args: readonly string[]): string =>
  spawnSync("dpkg-query", args, { encoding: "utf8" }).stdout ?? "";

export const isSharedLibrary = (path: string): boolean => /\.so(\.\d+)*$/.test(path);

/** The packages that own these files, each as `NAME:ARCH`. */
export const debianPackagesOf = (paths: readonly string[]): string[] =>
  ownersOf(paths.map((path) => realpathSync(path)));

function ownersOf(paths: readonly string[]): string[] {
  // Where /lib is a link to /usr/lib, dpkg knows a file by only one of its two paths.
  const candidates = paths.map((path) => path.replace(/^\/usr/, "")).flatMap((path) => [path, `/usr${path}`]);
  return [...new Set(dpkgQuery("--search", ...candidates).match(/^\S+(?=: \/)/gm))];
}

/** The copyright files of the packages that own the libraries, and the license texts that those refer to. */
export function debianLicenses(libraries: readonly string[]): Files {
  // Links are not followed, because one may lead to a newer build of the library that no package owns.
  const notices = ownersOf(libraries)
    .map((owner) => `/usr/share/doc/${owner.split(":")[0]}/copyright`)
    .filter((path) => existsSync(path));
  const texts = notices
    .flatMap((path) => readFileSync(path, "utf8").match(/\/usr\/share\/common-licenses\/[\w.-]*\w/g) ?? [])
    .filter((path) => existsSync(path));
  return new Map([...notices, ...texts].map((path) => [path, readFileSync(path)]));
}

/** Creates and removes a cgroup in every hierarchy of the host. Names start with "/". */
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const CGROUPS = "/sys/fs/cgroup";

export function createCgroup(name: string): void {
  for (const hierarchy of hierarchies()) {
    mkdirSync(join(hierarchy, name), { recursive: true });
    // By default all Pods together would get the CPU share of a single process outside.
    const shares = join(hierarchy, name, "cpu.shares");
    if (existsSync(shares)) writeFileSync(shares, "4096");
  }
}

/** Throws while the cgroup or one below it still has a process. */
export function removeCgroup(name: string): void {
  for (const hierarchy of hierarchies()) removeTree(join(hierarchy, name));
}

function hierarchies(): string[] {
  return existsSync(join(CGROUPS, "cgroup.controllers")) ? [CGROUPS] : subfolders(CGROUPS);
}

function subfolders(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(folder, name));
}

function removeTree(folder: string): void {
  if (!existsSync(folder)) return;
  for (const child of subfolders(folder)) removeTree(child);
  rmdirSync(folder);
}

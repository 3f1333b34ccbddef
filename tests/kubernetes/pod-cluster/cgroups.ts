/** Creates and removes a cgroup in every hierarchy of the host, which may use cgroup v1 or v2. Names start with "/". */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const CGROUPS = "/sys/fs/cgroup";
const KUBELET_CONTROLLERS = ["cpu", "cpuset", "memory", "pids", "hugetlb"];

export function createCgroup(name: string): void {
  if (isV2()) delegateControllers(dirname(name));
  for (const hierarchy of hierarchies()) {
    mkdirSync(join(hierarchy, name), { recursive: true });
    // By default all Pods together would get the CPU share of a single process outside.
    const [setting, fourProcesses] = isV2() ? ["cpu.weight", "400"] : ["cpu.shares", "4096"];
    const file = join(hierarchy, name, setting);
    if (existsSync(file)) writeFileSync(file, fourProcesses);
  }
}

/** With cgroup v2 the kubelet needs every controller in its root, and systemd leaves some of them, such as hugetlb, disabled. */
function delegateControllers(parent: string): void {
  if (parent !== "/") delegateControllers(dirname(parent));
  const available = readFileSync(join(CGROUPS, parent, "cgroup.controllers"), "utf8").split(/\s+/);
  for (const controller of KUBELET_CONTROLLERS.filter((each) => available.includes(each)))
    writeFileSync(join(CGROUPS, parent, "cgroup.subtree_control"), `+${controller}`);
}

/** A process gets the cgroup's share of the CPU when its ID is written to this file. */
export const cpuProcessList = (name: string): string => join(CGROUPS, isV2() ? "" : "cpu", name, "cgroup.procs");

/** Throws while the cgroup or one below it still has a process. */
export function removeCgroup(name: string): void {
  for (const hierarchy of hierarchies()) removeTree(join(hierarchy, name));
}

const isV2 = (): boolean => existsSync(join(CGROUPS, "cgroup.controllers"));

function hierarchies(): string[] {
  return isV2() ? [CGROUPS] : subfolders(CGROUPS);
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

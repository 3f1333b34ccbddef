/** A cgroup with a container's CPU and memory limits. It needs root. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createCgroup, removeCgroup } from "#tests/kubernetes/pod-cluster/cgroups.ts";
import { Program } from "#tests/process-harness/program.ts";

const CGROUPS = "/sys/fs/cgroup";
const IS_V2 = existsSync(`${CGROUPS}/cgroup.controllers`);
/** The kubelet's default. */
const PERIOD_US = 100_000;

export class LimitedContainer implements AsyncDisposable {
  readonly #name = `/stadion-bench-${process.pid}`;
  readonly program: Program;

  /** Runs a copy of `file`, so that its pages count as the container's memory, as for the first Pod on a node. */
  constructor(file: string, args: readonly string[], memoryMib: number) {
    createCgroup(this.#name);
    writeFileSync(this.#path("memory", IS_V2 ? "memory.max" : "memory.limit_in_bytes"), `${memoryMib << 20}`);
    const joins = ["cpu", "cpuacct", "memory"].map((each) => `echo $$ >${this.#path(each, "cgroup.procs")}`);
    const script = [...joins, 'cp --reflink=never --remove-destination "$0" "$0.copy"', 'sync "$0.copy"'];
    this.program = new Program("sh", ["-ec", [...script, 'exec "$0.copy" "$@"'].join("; "), file, ...args]);
  }

  limitCpu(millicores: number): void {
    const quota = (millicores * PERIOD_US) / 1000;
    if (IS_V2) writeFileSync(this.#path("cpu", "cpu.max"), `${quota} ${PERIOD_US}`);
    else writeFileSync(this.#path("cpu", "cpu.cfs_quota_us"), `${quota}`);
  }

  get cpuMs(): number {
    return IS_V2 ? this.#read("cpu", "cpu.stat", "usage_usec ") / 1e3 : this.#read("cpuacct", "cpuacct.usage") / 1e6;
  }

  /** With the program's pages and the kernel's memory. */
  get peakMib(): number {
    return this.#read("memory", IS_V2 ? "memory.peak" : "memory.max_usage_in_bytes") / 2 ** 20;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program[Symbol.asyncDispose]();
    removeCgroup(this.#name);
  }

  #path(controller: string, file: string): string {
    return `${CGROUPS}${IS_V2 ? "" : `/${controller}`}${this.#name}/${file}`;
  }

  #read(controller: string, file: string, label = ""): number {
    return Number(new RegExp(`^${label}(\\d+)`, "m").exec(readFileSync(this.#path(controller, file), "utf8"))?.[1]);
  }
}

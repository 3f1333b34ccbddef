/** Parses what Linux reports about a process (proc(5)). */
import { readdirSync, readFileSync } from "node:fs";

/** The CPU time of all threads. `stat` would round it to 10 ms. */
export const processCpuMs = (pid: number | undefined, proc = "/proc"): number =>
  readdirSync(`${proc}/${pid}/task`)
    .map((task) => Number.parseInt(readFileSync(`${proc}/${pid}/task/${task}/schedstat`, "utf8"), 10))
    .reduce((sum, nanoseconds) => sum + nanoseconds / 1e6, 0);

/** The anonymous memory in a `status` file. Processes share the rest, such as the code of Node.js. */
export const anonymousMb = (status: string): number => Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1]) / 1024;

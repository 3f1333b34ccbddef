/** Parses what Linux reports about a process (proc(5)). */

/** The CPU time in the concatenated `task/TID/schedstat` files. `stat` would round it to 10 ms. */
export const cpuMs = (schedstats: string): number =>
  [...schedstats.matchAll(/^\d+/gm)].reduce((sum, [nanoseconds]) => sum + Number(nanoseconds) / 1e6, 0);

/** The anonymous memory in a `status` file. Processes share the rest, such as the code of Node.js. */
export const anonymousMb = (status: string): number => Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1]) / 1024;

import { createLinuxProcessHost, type LinuxProcessHostOptions } from "./linux-process-host.ts";
import { createPortableProcessHost } from "./portable-process-host.ts";
import type { ProcessHost } from "./process-host.ts";

/** The host for this operating system. */
export const createProcessHost = (options: LinuxProcessHostOptions): ProcessHost =>
  process.platform === "linux" ? createLinuxProcessHost(options) : createPortableProcessHost(options);

import { createServer } from "node:net";
import { isFree } from "#local/free-port.ts";

/** Below the ephemeral range, and outside the ranges of test clusters, their games and SDK servers. */
const FIRST = 2_000;
const COUNT = 4_000;
/** Browsers and `fetch` refuse to connect to these. */
const BLOCKED = new Set([2049, 3659, 4045, 4190, 5060, 5061]);

/** Longer than a program needs to start listening. */
const RESERVED_MS = 60_000;

/** Keeps other tests from choosing the port. On Linux, an abstract socket is a lock that ends with its process. */
async function reserve(port: number): Promise<boolean> {
  if (process.platform !== "linux") return true;
  const lock = createServer().unref();
  setTimeout(() => lock.close(), RESERVED_MS).unref();
  return new Promise((resolve) => {
    lock.on("error", () => resolve(false)).listen(`\0stadion-test-port-${port}`, () => resolve(true));
  });
}

/** A free TCP and UDP port. It is not ephemeral, so the system cannot assign it while a program starts. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = FIRST + Math.floor(Math.random() * COUNT);
    if (!BLOCKED.has(port) && (await reserve(port)) && (await isFree(port, "TCPUDP"))) return port;
  }
}

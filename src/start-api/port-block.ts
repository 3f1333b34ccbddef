/** Gives each cluster of `start()` its own game ports, across all processes of the machine. */
import { createServer } from "node:net";
import type { PortRange } from "#api/stadion/port-range.ts";
import { isFree } from "#local/free-port.ts";
import { listen } from "#net/http/listen.ts";
import { StadionError } from "#operations/errors.ts";

/** Below the SDK ports and every system's ephemeral ports, and above the default game ports. */
export const FIRST = 15_000;
export const LAST = 19_999;
export const BLOCK_SIZE = 200;
const HOST = "127.0.0.1";

/** Reserves a block of unused ports until this process exits. A listener on the block's first port is the lock. */
export async function reservePortBlock(): Promise<PortRange> {
  for (let port = FIRST; port < LAST; port += BLOCK_SIZE) {
    const lock = createServer((socket) => socket.destroy()).unref();
    try {
      await listen(lock, { host: HOST, port });
    } catch {
      continue;
    }
    const range = { first: port + 1, last: port + BLOCK_SIZE - 1 };
    if (await isUnused(range)) return range;
    lock.close();
  }
  throw new StadionError(
    "NotRunning",
    `no block of ${BLOCK_SIZE} ports is free in ${FIRST}-${LAST}: stop other clusters, or run fewer at once`,
  );
}

async function isUnused({ first, last }: PortRange): Promise<boolean> {
  for (let port = first; port <= last; port++) if (!(await isFree(port, "TCPUDP", HOST))) return false;
  return true;
}

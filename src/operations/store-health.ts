/** Asks a local cluster whether its store can write. Its stored reports cannot say that it does not. */
import { buffer } from "node:stream/consumers";
import { STORE_HEALTH_PATH, storeFailureIn } from "#api/meta/store-failure.ts";
import type { Transport } from "#kube/transport/transport.ts";

/** A disk that hangs must not hold up a command that only reads. */
const TIMEOUT_MS = 5000;

/** A sentence without its full stop. Undefined if the store can write, or the cluster does not tell. */
export const readStoreFailure = (transport: Pick<Transport, "text">): Promise<string | undefined> =>
  transport
    .text({ method: "GET", path: STORE_HEALTH_PATH, signal: AbortSignal.timeout(TIMEOUT_MS) })
    .then(buffer)
    .then(() => undefined, storeFailureIn);

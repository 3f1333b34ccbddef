import { isRejected } from "#api/meta/status.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Reader } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { Deadline, TIMED_OUT } from "#runtime/deadline.ts";
import { messageOf } from "#runtime/describe-error.ts";

/** Shorter than a probe's timeout, so that the prober learns the cause. */
const TIMEOUT_MS = 800;
const REUSE_MS = 500;
/** Every role may make this request, and it does not queue behind the writes of allocations. */
const EMPTY_LIST = { namespace: "default", fieldSelector: "metadata.name=health-check", limit: 1 };

/** Resolves with the time that the API server took to respond, and rejects if it did not. */
export type ApiCheck = () => Promise<number>;

/** Reads only when asked, and at most twice a second however many clusters ask. */
export function apiCheck(client: Reader, clock: Clock): ApiCheck {
  let last: Promise<number> | undefined;
  let reusableUntil = 0;
  const read = async (): Promise<number> => {
    const started = clock.monotonic();
    try {
      await Deadline.after(clock, TIMEOUT_MS).run(undefined, (signal) =>
        client.list(GAMESERVERALLOCATIONPOLICIES, { ...EMPTY_LIST, signal }),
      );
    } catch (error) {
      const reason = error === TIMED_OUT ? `no response within ${TIMEOUT_MS} ms` : messageOf(error);
      if (!isRejected(error)) throw new Error(`cannot reach the API server: ${reason}`);
    } finally {
      reusableUntil = started + REUSE_MS;
    }
    return clock.monotonic() - started;
  };
  return () => {
    if (!last || clock.monotonic() >= reusableUntil) {
      reusableUntil = Number.POSITIVE_INFINITY;
      last = read();
    }
    return last;
  };
}

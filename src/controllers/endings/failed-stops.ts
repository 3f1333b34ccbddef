import { GAMESERVERS } from "#api/agones/resources.ts";
import { STOP_WARNINGS, TEST_RUN_KILLED } from "#api/core/supervision.ts";
import { failedStopText } from "#api/endings/end-reason.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { EndedServer } from "#end-tracking/tracker.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Clock } from "#runtime/clock.ts";
import { TokenBucket } from "#runtime/token-bucket.ts";

/** The rate of reports for one fleet's failed stops of one kind. A game that ignores SIGTERM fails every stop, which must not cost a write each. */
export const REPORT_RATE = { burst: 10, refillMs: 600_000 };

/** The subject of an Event about a server that may be gone. */
export function referenceTo({ namespace, ending }: EndedServer): KubeObject {
  const metadata = { namespace, name: ending.gameServerName, uid: ending.gameServerUID };
  return { apiVersion: `${GAMESERVERS.group}/${GAMESERVERS.version}`, kind: GAMESERVERS.kind, metadata };
}

/** Records a Warning for failed stops, and decides which of them are worth a record. */
export class FailedStops {
  readonly #recorder: EventRecorder;
  readonly #clock: Clock;
  /** Least recently used first. */
  readonly #limits = new Map<string, { readonly bucket: TokenBucket; readonly usedAt: number }>();

  constructor(recorder: EventRecorder, clock: Clock) {
    this.#recorder = recorder;
    this.#clock = clock;
  }

  /** False if the stop did not fail, or if too many like it have been reported. */
  report(ended: EndedServer): boolean {
    const { reason, stopFailure, gracePeriodEnded, fleetName = "", inMatch, exitCode, signal } = ended.ending;
    // This is no failure, because a test run gets less time to stop than a match.
    if (reason === "TestPassed" && signal === "SIGKILL")
      this.#warn(ended, TEST_RUN_KILLED, STOP_WARNINGS[TEST_RUN_KILLED]);
    if (!stopFailure || !this.#take([ended.namespace, fleetName, stopFailure, inMatch].join("/"))) return false;
    const exit = `exit code ${exitCode}${signal ? `, ${signal}` : ""}`;
    this.#warn(ended, "FailedStop", `The game ${failedStopText(stopFailure, gracePeriodEnded)} (${exit})`);
    return true;
  }

  #warn(ended: EndedServer, reason: string, message: string): void {
    this.#recorder.event(referenceTo(ended), "Warning", reason, message);
  }

  #take(key: string): boolean {
    const now = this.#clock.monotonic();
    for (const [each, { usedAt }] of this.#limits) {
      if (now - usedAt < REPORT_RATE.burst * REPORT_RATE.refillMs) break;
      this.#limits.delete(each);
    }
    const bucket = this.#limits.get(key)?.bucket ?? new TokenBucket(REPORT_RATE, this.#clock);
    this.#limits.delete(key);
    this.#limits.set(key, { bucket, usedAt: now });
    return bucket.take();
  }
}

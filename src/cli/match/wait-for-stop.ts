/** Repeats `GetMatch` until an ended match's stop has a result. */
import type { JsonObject } from "#api/meta/json.ts";
import { Deadline } from "#runtime/deadline.ts";
import { isMiss, POLL_MS, RETRY_MS, type WaitOptions } from "./wait-for-end.ts";

/** For the one lookup of a stop that is unknown, which may find its record. */
const LOOKUP_SECONDS = 5;

/** Resolves with the match and its stop, which is `Unknown` if the time is up or the match is forgotten. Only the signal makes it reject. */
export async function waitForStop(namespace: string, end: JsonObject, options: WaitOptions): Promise<JsonObject> {
  const { getMatch, signal, clock } = options;
  if (["Clean", "Failed", "None"].includes(end.stopResult as string)) return end;
  const { region, gameServerName, matchUid } = end as Record<string, string | undefined>;
  const poll = async (limited: AbortSignal): Promise<JsonObject> => {
    for (;;) {
      const match = await getMatch({ namespace, region, gameServerName, matchUid }, limited).catch((error: unknown) =>
        isMiss(error) || end.stopResult !== "Stopping" ? Promise.reject(error) : undefined,
      );
      // Another replica may not have seen the end yet.
      if (match?.outcome && match.stopResult !== "Stopping") return match;
      await clock.sleep(match ? POLL_MS : RETRY_MS, limited);
    }
  };
  const limit = Deadline.after(clock, (Number(end.stopSecondsLeft) || LOOKUP_SECONDS) * 1000);
  const last = await limit.run(signal, poll).catch(() => void signal.throwIfAborted());
  return {
    ...end,
    stopResult: last?.stopResult || "Unknown",
    stopFailure: last?.stopFailure ?? "",
    stopExitCode: last?.stopExitCode || (end.stopExitCode ?? 0),
    stopSecondsLeft: 0,
  };
}

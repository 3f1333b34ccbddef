/** Chooses among the Pods of a headless Service. docs/adr/0010-leader-write-fence.md says why a standby may serve. */
import { lookup } from "node:dns/promises";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import { CONNECT_TIMEOUT_MS, type ProcessorStream } from "./processor-stream.ts";

/** A processor that has sent nothing for this long is left for another. */
export const SILENCE_MS = 1000;
/** How much later than a standby the leader may respond, and still be chosen. */
const HEAD_START_MS = 100;

/** Every `ip:port` that a host name resolves to. */
export async function resolveAll(host: string, port: number): Promise<string[]> {
  const found = await lookup(host, { all: true });
  return found.map(({ address, family }) => (family === 6 ? `[${address}]:${port}` : `${address}:${port}`));
}

/** Whether the processor still responds. A leader that sends pulls needs no health check. */
export async function isResponding(stream: ProcessorStream, signal: AbortSignal, clock: Clock): Promise<boolean> {
  if (stream.closed.aborted) return false;
  if (stream.isLeader && stream.quietMs < SILENCE_MS / 2) return true;
  return Deadline.after(clock, Math.max(SILENCE_MS / 2, SILENCE_MS - stream.quietMs))
    .run(signal, (limit) => stream.checkHealth(limit))
    .then(
      () => true,
      () => false,
    );
}

interface Search {
  readonly acceptsStandby: boolean;
  /** As a standby, this one is the last choice: a leader that has lost its lease may have lost the API server. */
  readonly lastAddress: string | undefined;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/** Resolves with the leader's stream, or else a standby's, and closes the others. A silent processor delays neither. */
export async function findProcessor(
  streams: readonly ProcessorStream[],
  { acceptsStandby, lastAddress, signal, clock }: Search,
): Promise<ProcessorStream | undefined> {
  const check = async (stream: ProcessorStream, limit: AbortSignal): Promise<ProcessorStream> => {
    await stream.checkHealth(limit);
    if (stream.isLeader) return stream;
    // A standby sends no pull while it starts, and those of Agones and of Stadion up to 0.6.0 never do.
    if (!acceptsStandby || !(await stream.accepted)) throw new Error("not the leader");
    await clock.sleep(stream.address === lastAddress ? 2 * HEAD_START_MS : HEAD_START_MS, limit);
    return stream;
  };
  // A client does not check its standby during the search, so that search is shorter.
  const found = await Deadline.after(clock, acceptsStandby ? CONNECT_TIMEOUT_MS : SILENCE_MS / 2)
    .run(signal, (limit) => Promise.any(streams.map((stream) => check(stream, limit))))
    .catch(() => undefined);
  for (const stream of streams) if (stream !== found) stream.close();
  return found;
}

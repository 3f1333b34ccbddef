/** Chooses among the Pods of a headless Service. maintainers/adr/0010-leader-write-fence.md says why a standby may serve. */
import { lookup } from "node:dns/promises";
import type { Clock } from "#runtime/clock.ts";
import { Deadline } from "#runtime/deadline.ts";
import { CONNECT_TIMEOUT_MS, type ProcessorStream } from "./processor-stream.ts";

/** A processor that has sent nothing for this long is left for another. */
export const SILENCE_MS = 1000;
/** How much later than a standby the leader may respond, and still be chosen. */
const HEAD_START_MS = 100;
const LOOKUP_MS = 100;

/** Every `ip:port` that a host name resolves to. */
export async function resolveAll(host: string, port: number): Promise<string[]> {
  const found = await lookup(host, { all: true });
  return found.map(({ address, family }) => (family === 6 ? `[${address}]:${port}` : `${address}:${port}`));
}

type Resolve = () => Promise<readonly string[]>;

/** Returns the last addresses if a lookup is slow or fails, because a DNS server can be lost with the leader's node. */
export function withLastResult(resolve: Resolve, clock: Clock): Resolve {
  let last: readonly string[] | undefined;
  let running: ReturnType<Resolve> | undefined;
  const refresh = async (): ReturnType<Resolve> => {
    last = await resolve().finally(() => {
      running = undefined;
    });
    return last;
  };
  return () => {
    running ??= refresh();
    const [fresh, known] = [running, last];
    return known
      ? Deadline.after(clock, LOOKUP_MS)
          .run(undefined, () => fresh)
          .catch(() => known)
      : fresh;
  };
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
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/** Resolves with the leader's stream, or else a standby's, and closes the others. A silent processor delays neither. */
export async function findProcessor(
  streams: readonly ProcessorStream[],
  { acceptsStandby, signal, clock }: Search,
): Promise<ProcessorStream | undefined> {
  const check = async (stream: ProcessorStream, limit: AbortSignal): Promise<ProcessorStream> => {
    await stream.checkHealth(limit);
    if (stream.isLeader) return stream;
    if (!acceptsStandby) throw new Error("not the leader");
    // A standby pulls only if it can allocate. Those of Agones never do.
    const [isAccepted] = await Promise.all([stream.accepted, clock.sleep(HEAD_START_MS, limit)]);
    if (!isAccepted) throw new Error("not serving");
    return stream;
  };
  // A client does not check its standby during the search, so that search is shorter.
  const found = await Deadline.after(clock, acceptsStandby ? CONNECT_TIMEOUT_MS : SILENCE_MS / 2)
    .run(signal, (limit) => Promise.any(streams.map((stream) => check(stream, limit))))
    .catch(() => undefined);
  for (const stream of streams) if (stream !== found) stream.close();
  return found;
}

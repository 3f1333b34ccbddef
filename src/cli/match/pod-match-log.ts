/** Cuts one match out of a Pod's log. Lines are read first and judged afterwards, because the next match can begin at any time. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isTerminal } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { runLine } from "#api/core/supervision.ts";
import { controllerOf } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { isLatestMatch } from "#diagnosis/ends/decide-host.ts";
import { type FoundMatch, serverOf } from "#diagnosis/ends/find-match.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { isBetweenMatches, readMatch } from "#rules/match/read.ts";
import { allocationIdOf } from "#rules/match/write-ids.ts";
import { systemClock } from "#runtime/clock.ts";
import { decideLatestRange, decideRange, type LogRange, type NoRange } from "./decide-log-range.ts";
import { NoMatchLog } from "./no-match-log.ts";
import { gameLines, type PodSource, readBoundaries, type TimedLine } from "./pod-lines.ts";

const CHECK_MS = 500;
/** The SDK server can lag behind the API. */
const ATTEMPTS = 3;
/** A game that has printed nothing for this long after its start has more likely lost its first lines. */
const FIRST_LINE_MS = 10_000;

export interface MatchLogOptions {
  readonly follow?: boolean;
  readonly tail?: number;
}

export const lastOf = <T>(lines: readonly T[], count: number = lines.length): T[] =>
  lines.slice(Math.max(0, lines.length - count));

/** Yields lines without their line breaks. Throws `NoMatchLog`, possibly after some lines. */
export async function* podMatchLog(
  source: PodSource,
  match: FoundMatch,
  options: MatchLogOptions,
): AsyncGenerator<Buffer> {
  const server = await serverOf(source.client, match);
  const pod = server && (await unlessNotFound(source.client.get(PODS, match.namespace, match.gameServerName)));
  if (!pod || controllerOf(pod)?.uid !== server.metadata.uid) throw new NoMatchLog("gone");
  const read = await unlessNotFound(readUntilFailure(gameLines(source, pod, server)));
  if (!read) throw new NoMatchLog("gone");
  const { lines, failure } = read;
  const finder = new RangeFinder(source, match, pod, server);
  const range = await finder.after(lines);
  const trim = server.spec.reuse || server.spec.launch ? trimmer(range.run) : (own: Buffer[]) => own;
  const own = trim(within(range, lines));
  const oldest = lines[0]?.time ?? Number.POSITIVE_INFINITY;
  if (range.isOver && oldest >= (range.until ?? Number.POSITIVE_INFINITY)) throw new NoMatchLog("rotated");
  if (
    match.state !== "Loading" &&
    own.length < (options.tail ?? Number.POSITIVE_INFINITY) &&
    !hasStart(range, lines[0], pod)
  )
    source.warn("the Pod's log does not reach back to the start of the match, so its first lines may be missing");
  yield* lastOf(own, options.tail);
  if (failure) throw failure;
  if (!options.follow || range.isOver) return;
  const newest = lines.reduce((latest, { time }) => Math.max(latest, time), 0);
  const stop = new AbortController();
  const signal = AbortSignal.any([source.signal, stop.signal]);
  const sinceTime = new Date(newest).toISOString().replace(/\.\d+/, "");
  try {
    const stream = gameLines(source, pod, server, { follow: true, sinceTime, signal });
    for await (const line of follow(stream, newest, finder, signal)) yield* trim([line]);
  } finally {
    stop.abort();
  }
}

/** Keeps the lines that precede an error. Rejects if there are none. */
async function readUntilFailure(stream: AsyncIterable<TimedLine>): Promise<{ lines: TimedLine[]; failure?: unknown }> {
  const lines: TimedLine[] = [];
  try {
    for await (const line of stream) lines.push(line);
    return { lines };
  } catch (failure) {
    if (lines.length === 0) throw failure;
    return { lines, failure };
  }
}

const hasText = (line: Buffer): boolean => line.toString().trim() !== "";

/**
 * Leaves out the line breaks with which the runner ends each run, by holding back empty lines until text follows them.
 * A busy node can stamp those of the last run so late that they precede the first line of this one.
 */
function trimmer(run: number): (lines: Buffer[]) => Buffer[] {
  let held: Buffer[] = [];
  return (lines) => {
    held = held.concat(lines);
    const first = held.findIndex(hasText);
    if (held[first]?.toString().trimEnd() === runLine(run)) held.splice(0, first);
    return held.splice(0, held.findLastIndex(hasText) + 1);
  };
}

/** Kubernetes does not say whether it has rotated a log. */
function hasStart({ run, since }: LogRange, oldest: TimedLine | undefined, { status }: Pod): boolean {
  if (!oldest) return false;
  if (run > 1) return oldest.time <= since || announces(run)(oldest);
  const { running, terminated } = status?.containerStatuses?.[0]?.state ?? {};
  return oldest.time <= (since || Date.parse((running ?? terminated)?.startedAt ?? "")) + FIRST_LINE_MS;
}

async function* follow(
  stream: AsyncIterable<TimedLine>,
  after: number,
  finder: RangeFinder,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const waiting: TimedLine[] = [];
  let isClosed = false;
  let printing: PromiseWithResolvers<void> | undefined;
  const reading = (async () => {
    for await (const line of stream) {
      if (line.time > after) waiting.push(line);
      await printing?.promise;
    }
  })().finally(() => {
    isClosed = true;
  });
  reading.catch(() => {});
  for (let wasOver = false; ;) {
    await systemClock.sleep(CHECK_MS, signal);
    const [lines, isLast] = [waiting.splice(0), isClosed];
    const range = await finder.after(lines);
    const own = within(range, lines);
    // A slow reader pauses the stream.
    printing = Promise.withResolvers();
    yield* own;
    printing.resolve();
    if (isLast) return await reading;
    // The stream can lag behind the end.
    if (wasOver && own.length === 0) return;
    wasOver = range.isOver;
  }
}

const within = ({ since, until = Number.POSITIVE_INFINITY }: LogRange, lines: readonly TimedLine[]): Buffer[] =>
  lines.filter(({ time }) => time >= since && time < until).map(({ text }) => text);

const announces =
  (run: number) =>
  ({ text }: TimedLine): boolean =>
    text.toString().trimEnd().endsWith(runLine(run));

class RangeFinder {
  readonly #source: PodSource;
  readonly #match: FoundMatch;
  readonly #pod: Pod;
  #server: GameServer;
  /** It was right for `#server`. */
  #range: LogRange | undefined;

  constructor(source: PodSource, match: FoundMatch, pod: Pod, server: GameServer) {
    this.#source = source;
    this.#match = match;
    this.#pod = pod;
    this.#server = server;
  }

  /** The range that holds for every line that has been read so far. `lines` are the new ones. */
  async after(lines: readonly TimedLine[]): Promise<LogRange> {
    for (let attempt = 1; this.#range?.until === undefined; attempt++) {
      // A server that has ended gets no other match.
      const hasEnded = isTerminal(this.#server) || isBeingDeleted(this.#server);
      const server = hasEnded ? this.#server : await serverOf(this.#source.client, this.#match);
      if (!server && this.#range && lines.length === 0) return { ...this.#range, isOver: true };
      if (!server) throw new NoMatchLog("gone");
      const range = await this.#find(server, lines);
      if (typeof range === "object") {
        [this.#server, this.#range] = [server, range];
        return range;
      }
      if (range === "shared" || attempt === ATTEMPTS) throw new NoMatchLog(range);
      await systemClock.sleep(CHECK_MS, this.#source.signal);
    }
    return this.#range;
  }

  async #find(server: GameServer, lines: readonly TimedLine[]): Promise<LogRange | NoRange> {
    const { matchUid } = this.#match;
    const known = this.#range;
    const isLatest = isLatestMatch(server, matchUid);
    if (isLatest && readMatch(server).sharesOutput) return "shared";
    if (isLatest && known) return known;
    const range = decideRange(await readBoundaries(this.#source, this.#pod, server.metadata.uid ?? ""), matchUid);
    if (range === "shared") return range;
    if (range !== "unknown") {
      const isRestarting = runOf(server) === range.run + 1 && !readMatch(server).isOfThisRun;
      if (range.until !== undefined || isLatest || isRestarting) return range;
    }
    const runLineAt = lines.findLast(announces(runOf(server)))?.time;
    // Only the version from before the read shows that its game had started by then.
    if (!known) return isLatest ? decideLatestRange(this.#server, matchUid, runLineAt) : "unknown";
    if (allocationIdOf(server.metadata.annotations) !== allocationIdOf(this.#server.metadata.annotations))
      return "unknown";
    const until = lines.find(announces(known.run + 1))?.time;
    return { ...known, until, isOver: until !== undefined || isBetweenMatches(server) };
  }
}

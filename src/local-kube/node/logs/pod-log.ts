/** Serves container log requests: selects the run, the range and when to stop. */

import { existsSync } from "node:fs";
import { access } from "node:fs/promises";
import { awaitsLaunch, isSupervised } from "#api/core/supervision.ts";
import { badRequest, notFound, statusError } from "#api/meta/status.ts";
import type { Clock } from "#runtime/clock.ts";
import { containersOf, isLive } from "../pod/decide-pod.ts";
import type { PodWorker } from "../pod/pod-worker.ts";
import type { PodWorkers } from "../pod/pod-workers.ts";
import { logFileOf } from "../process/process-host.ts";
import type { StateFolder } from "../state/state-folder.ts";
import type { EndedLogs, EndedPod } from "./ended-logs.ts";
import type { LogPiece } from "./log-frames.ts";
import type { LogPlace } from "./log-parts.ts";
import { FOLLOW_MS, type LogChunk, type LogSelection, readLog, stampLines } from "./log-reader.ts";
import type { LogRotator } from "./log-rotator.ts";
import { readMatchLog } from "./match-log-reader.ts";
import type { MatchLogs } from "./match-logs.ts";

const NEWLINE = 10;

export interface PodLogQuery {
  readonly namespace: string;
  readonly pod: string;
  /** May be left out when the pod has one container (init containers do not count). */
  readonly container?: string;
  readonly previous?: boolean;
  /** The pod is deleted: read its kept log. */
  readonly ended?: boolean;
  /** Selects the log of this match, in place of a pod's. */
  readonly matchUid?: string;
  readonly tailLines?: number;
  /** Streams new output until the container exits. */
  readonly follow?: boolean;
  /** Timestamps are approximate, so lines a few seconds older may be included. */
  readonly sinceSeconds?: number;
  readonly timestamps?: boolean;
  readonly limitBytes?: number;
  /** Resumes from the `LogPiece.next` of an earlier response. Overrides `tailLines` and `sinceSeconds`. */
  readonly from?: string;
}

export interface PodLogSources {
  readonly workers: Pick<PodWorkers, "find">;
  readonly folder: Pick<StateFolder, "runFile">;
  readonly endedLogs: Pick<EndedLogs, "list" | "fileOf">;
  readonly keeper: LogRotator;
  readonly clock: Clock;
  /** True once all pods on the node are listed and their state is recovered. */
  readonly recovered: () => boolean;
}

/**
 * Rejects with a `StatusError` if the pod or container is unknown or has not run, and with ServiceUnavailable during
 * recovery. A handler container's log is empty.
 */
export async function openPodLog(
  query: PodLogQuery,
  { workers, folder, endedLogs, keeper, clock, recovered }: PodLogSources,
  signal: AbortSignal,
): Promise<AsyncIterable<LogPiece>> {
  if (!recovered()) throw stillStarting();
  const worker = workers.find(query.namespace, query.pod);
  if (query.ended) {
    const kept = (await endedLogs.list()).find(
      ({ namespace, name, uid }) =>
        namespace === query.namespace && name === query.pod && (!worker || uid === worker.pod.metadata.uid),
    );
    // A deleted pod's worker still has the log until its processes have exited.
    if (kept) return openEndedLog(query, kept, { endedLogs, clock });
  }
  if (!worker) throw notFound("", "pods", query.pod);
  const container = containerOf(worker, query);
  // Handlers write to the agent's own log.
  if (worker.isHandler(container)) return nothing();
  const { tailLines, limitBytes, sinceSeconds, follow = false, previous = false } = query;
  const resumed = query.from === undefined ? undefined : resumptionOf(query.from);
  const fileOf = (run: number): string => logFileOf(folder.runFile(worker.pod.metadata.uid ?? "", container, run));
  const hasEnded = (run: number): boolean => {
    const view = worker.views.get(container);
    return previous || view?.restartCount !== run || !isLive(view);
  };
  const read = (run: number, selection: LogSelection, atLineStart = true): AsyncGenerator<LogPiece> => {
    const chunks = readLog(fileOf(run), selection, follow ? { ended: () => hasEnded(run), clock, signal } : undefined);
    const timeAt = (offset: number) => keeper.timeAt(fileOf(run), offset);
    return piecesOf(query.timestamps ? stampLines(chunks, timeAt, atLineStart) : chunks, run, atLineStart);
  };
  const current = resumed?.run ?? runOf(worker, container, previous);
  // An idle container shows its last process, if it has had one.
  const isIdle = !previous && awaitsLaunch(worker.pod, container) && !existsSync(fileOf(current));
  const run = isIdle ? current - 1 : current;
  const hasLog = existsSync(fileOf(run));
  if (!hasLog && (!isIdle || hasEnded(current))) throw noLog(worker, container, previous);
  const startAt =
    sinceSeconds === undefined ? undefined : keeper.startOf(fileOf(run), clock.now() - sinceSeconds * 1000);
  const selection = resumed ? { limitBytes, from: resumed.place } : { tailLines, limitBytes, startAt };
  const first = hasLog ? read(run, selection, resumed?.atLineStart) : nothing();
  if (!follow || previous || limitBytes !== undefined || !isSupervised(worker.pod, container)) return first;
  // On Kubernetes, all processes of the container write to one log.
  return (async function* () {
    yield* first;
    for (let next = run + 1; !signal.aborted && next <= (worker.views.get(container)?.restartCount ?? 0); next++) {
      while (!signal.aborted && !existsSync(fileOf(next)) && !hasEnded(next))
        await clock.sleep(FOLLOW_MS, signal).catch(() => {});
      if (existsSync(fileOf(next))) yield* read(next, {});
    }
  })();
}

/** For a query with `matchUid`. Its lines have no times. */
export async function openMatchLog(
  { matchUid = "", from, tailLines, limitBytes, follow }: PodLogQuery,
  { matchLogs, clock, recovered }: Pick<PodLogSources, "clock" | "recovered"> & { readonly matchLogs: MatchLogs },
  signal: AbortSignal,
): Promise<AsyncIterable<LogPiece>> {
  if (!recovered()) throw stillStarting();
  const selection = { tailLines, limitBytes, from: from === undefined ? undefined : resumptionOf(from).place };
  return piecesOf(await readMatchLog(matchLogs, matchUid, selection, follow ? { clock, signal } : undefined), 0, true);
}

const stillStarting = (): Error => statusError("ServiceUnavailable", "the node agent is still starting");

/** The time of each line is not kept, so every line counts as written when the pod was deleted. */
async function openEndedLog(
  query: PodLogQuery,
  pod: EndedPod,
  { endedLogs, clock }: Pick<PodLogSources, "endedLogs" | "clock">,
): Promise<AsyncIterable<LogPiece>> {
  const container = query.container ?? pod.container ?? pod.runs.at(-1)?.container ?? "";
  const resumed = query.from === undefined ? undefined : resumptionOf(query.from);
  const { run } = pod.runs.filter((each) => each.container === container).at(query.previous ? -2 : -1) ?? {};
  if (run === undefined)
    throw badRequest(
      `container "${container}" in deleted pod "${pod.name}" has no ${query.previous ? "previous " : ""}log`,
    );
  const file = endedLogs.fileOf(pod.uid, container, run);
  await access(file).catch(() => {
    throw notFound("", "pods", pod.name);
  });
  const { tailLines, limitBytes, sinceSeconds = Number.POSITIVE_INFINITY } = query;
  if (pod.endedAt < clock.now() - sinceSeconds * 1000) return nothing();
  const chunks = readLog(file, { tailLines, limitBytes, from: resumed?.place });
  const atLineStart = resumed?.atLineStart ?? true;
  return piecesOf(query.timestamps ? stampLines(chunks, () => pod.endedAt, atLineStart) : chunks, run, atLineStart);
}

async function* nothing(): AsyncGenerator<LogPiece> {}

async function* piecesOf(chunks: AsyncIterable<LogChunk>, run: number, atLineStart: boolean): AsyncGenerator<LogPiece> {
  let lineBegins = atLineStart;
  for await (const { bytes, next } of chunks) {
    if (bytes.length > 0) lineBegins = bytes.at(-1) === NEWLINE;
    yield { bytes, next: `${run}.${next.older}.${next.offset}.${lineBegins}` };
  }
}

interface Resumption {
  readonly run: number;
  readonly place: LogPlace;
  readonly atLineStart: boolean;
}

function resumptionOf(from: string): Resumption {
  const [, run, older = "", offset, atLineStart] = /^(\d+)\.(\d*)\.(-?\d+)\.(true|false)$/.exec(from) ?? [];
  if (run === undefined) throw badRequest(`from is not a valid log position: ${JSON.stringify(from)}`);
  return { run: Number(run), place: { older, offset: Number(offset) }, atLineStart: atLineStart === "true" };
}

function containerOf({ pod }: PodWorker, { container, pod: name }: PodLogQuery): string {
  if (container !== undefined) {
    if (containersOf(pod).some((candidate) => candidate.name === container)) return container;
    throw badRequest(`container ${container} is not valid for pod ${name}`);
  }
  const [only, ...others] = pod.spec.containers;
  if (only && others.length === 0) return only.name;
  const choices = pod.spec.containers.map((candidate) => candidate.name).join(" ");
  throw badRequest(`a container name must be specified for pod ${name}, choose one of: [${choices}]`);
}

/** A container that is waiting to restart shows its last run. */
function runOf(worker: PodWorker, container: string, previous: boolean): number {
  const view = worker.views.get(container);
  const run = view?.restartCount ?? 0;
  const waits = view?.state.kind === "waiting" || view?.state.kind === "starting";
  if (previous && run === 0) throw noLog(worker, container, true);
  return previous || (waits && view.last) ? run - 1 : run;
}

function noLog(worker: PodWorker, container: string, previous: boolean): Error {
  const { pod, views } = worker;
  const { name } = pod.metadata;
  if (previous) return badRequest(`previous terminated container "${container}" in pod "${name}" not found`);
  const state = views.get(container)?.state;
  const why =
    state?.kind === "waiting"
      ? `is waiting to start: ${state.message ?? initFailure(worker) ?? state.reason}`
      : "has no log";
  return badRequest(`container "${container}" in pod "${name}" ${why}`);
}

/** Describes an init container that cannot start, which blocks every later container. */
function initFailure({ pod, views }: PodWorker): string | undefined {
  for (const { name } of pod.spec.initContainers ?? []) {
    const state = views.get(name)?.state;
    if (state?.kind === "waiting" && state.message) return `init container "${name}": ${state.message}`;
  }
  return undefined;
}

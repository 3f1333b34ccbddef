/**
 * Runs a job that makes many file calls, without blocking the event loop. An asynchronous call costs several times as much as a
 * synchronous one, so a large job makes synchronous calls in a worker thread.
 *
 * The worker gets the job's source instead of a file, because an upgrade can replace the files of a running node agent.
 */
import { once } from "node:events";
import { promises } from "node:fs";
import { sep } from "node:path";
import { Worker } from "node:worker_threads";
import { Semaphore } from "./semaphore.ts";

const CALLS = [
  "chmod",
  "copyFile",
  "lchown",
  "lstat",
  "mkdir",
  "readdir",
  "readlink",
  "rmdir",
  "symlink",
  "unlink",
  "utimes",
] as const;

export type FileCalls = Pick<typeof promises, (typeof CALLS)[number]> & { readonly sep: string };

/**
 * It must refer to nothing outside itself, except globals. Its input and result are cloned.
 * It joins paths with `sep`, because `path.join` costs about as much as a file call.
 */
type FileJob<I, R> = (files: FileCalls, input: I) => Promise<R>;

/** Enough for an ordinary Pod's folders, so that a cluster without large trees never starts a worker. */
export const FEW_CALLS = 100;
/** For each kind of job, so that a deletion never waits for a copy. */
const MAX_WORKERS = 4;
const turnsByJob = new Map<unknown, Semaphore>();
/** One worker waits for the next job, which saves its start and its compilation. */
const MAX_IDLE_MS = 60_000;
let idle: { readonly worker: Worker; readonly timer: NodeJS.Timeout } | undefined;

/** An error ends the worker, because only that keeps the error's `code`. */
const WORKER = `
  const [fs, { sep }, vm, { parentPort }] = ["fs", "path", "vm", "worker_threads"].map((name) => require("node:" + name));
  const [files, jobs] = [{ sep }, {}];
  for (const name of ${JSON.stringify(CALLS)}) {
    const call = fs[name + "Sync"];
    files[name] = async (...args) => call(...args);
  }
  parentPort.on("message", ({ source, input }) =>
    (jobs[source] ??= vm.runInThisContext(source))(files, input).then(
      (result) => parentPort.postMessage(result),
      (error) => setImmediate(() => { throw error; }),
    ),
  );`;

export const runInThisThread = <I, R>(job: FileJob<I, R>, input: I): Promise<R> => job({ ...promises, sep }, input);

/** Starts a job in this thread, and again in a worker if it turns out to be large. So it must be safe to repeat. */
export async function runFileJob<I, R>(job: FileJob<I, R>, input: I): Promise<R> {
  let left = FEW_CALLS;
  const counted = CALLS.map((name) => [
    name,
    async (...args: unknown[]) => {
      if (--left < 0) throw new RangeError("too many calls");
      const result: unknown = await Reflect.apply(promises[name], promises, args);
      // Each entry of a folder takes a call.
      if (Array.isArray(result) && result.length > left) left = 0;
      return result;
    },
  ]);
  try {
    return await job({ ...Object.fromEntries(counted), sep }, input);
  } catch (error) {
    if (left >= 0) throw error;
    return runInWorker(job, input);
  }
}

/** Rejects only when the worker has stopped, also after an abort. */
export function runInWorker<I, R>(job: FileJob<I, R>, input: I, signal?: AbortSignal): Promise<R> {
  const turns = turnsByJob.get(job) ?? new Semaphore(MAX_WORKERS);
  turnsByJob.set(job, turns);
  return turns.run(async () => {
    const worker = takeIdle() ?? new Worker(WORKER, { eval: true, execArgv: [] }).on("error", () => {});
    try {
      worker.ref();
      worker.postMessage({ source: `(${job})`, input });
      const [result] = await once(worker, "message", { signal });
      endIdle();
      worker.unref();
      idle = { worker, timer: setTimeout(endIdle, MAX_IDLE_MS).unref() };
      return result;
    } catch (error) {
      await worker.terminate();
      throw error;
    }
  }, signal);
}

function takeIdle(): Worker | undefined {
  const { worker, timer } = idle ?? {};
  clearTimeout(timer);
  idle = undefined;
  return worker;
}

const endIdle = (): void => void takeIdle()?.terminate();

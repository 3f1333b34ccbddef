/**
 * Runs a job that makes many file calls, without blocking the event loop. An asynchronous call costs several times as much as a
 * synchronous one, so a large job makes synchronous calls in a worker thread.
 *
 * The worker gets the job's source instead of a file, because an upgrade can replace the files of a running node agent.
 * The library's caller runs this too, so it may use only what Node.js 20 has.
 */
import { once } from "node:events";
import { promises } from "node:fs";
import { join } from "node:path";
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

export type FileCalls = Pick<typeof promises, (typeof CALLS)[number]> & { readonly join: typeof join };

/** It must refer to nothing outside itself, except globals. Its input and result are cloned. */
type FileJob<I, R> = (files: FileCalls, input: I) => Promise<R>;

/** Starting a worker costs about as much as this many asynchronous calls. */
export const FEW_CALLS = 200;
/** For each kind of job, so that a deletion never waits for a copy. */
const MAX_WORKERS = 4;
const workers = new Map<unknown, Semaphore>();

/** Starts a job in this thread, and again in a worker if it turns out to be large. So it must be safe to repeat. */
export async function runFileJob<I, R>(job: FileJob<I, R>, input: I): Promise<R> {
  let left = FEW_CALLS;
  const counted = CALLS.map((name) => [
    name,
    async (...args: unknown[]) => {
      if (--left < 0) throw new RangeError("too many calls");
      return Reflect.apply(promises[name], promises, args);
    },
  ]);
  try {
    return await job({ ...Object.fromEntries(counted), join }, input);
  } catch (error) {
    if (left >= 0) throw error;
    return runInWorker(job, input);
  }
}

/** Settles only when the worker has stopped, also after an abort. */
export function runInWorker<I, R>(job: FileJob<I, R>, input: I, signal?: AbortSignal): Promise<R> {
  const source = `
    const { parentPort, workerData } = require("node:worker_threads");
    const [fs, files] = [require("node:fs"), { join: require("node:path").join }];
    for (const name of ${JSON.stringify(CALLS)}) files[name] = async (...args) => fs[name + "Sync"](...args);
    (${job})(files, workerData).then((result) => parentPort.postMessage(result), (error) => setImmediate(() => { throw error; }));`;
  const turns = workers.get(job) ?? new Semaphore(MAX_WORKERS);
  workers.set(job, turns);
  return turns.run(async () => {
    const worker = new Worker(source, { eval: true, workerData: input, execArgv: [] });
    try {
      return (await once(worker, "message", { signal }))[0];
    } finally {
      await worker.on("error", () => {}).terminate();
    }
  }, signal);
}

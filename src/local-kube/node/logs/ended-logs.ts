/**
 * Keeps the logs of deleted pods or of ended matches, within limits of size, count and age.
 *
 *     <folder>/index                            one `EndedPod` for each pod (`StateJournal`)
 *     <folder>/<uid>@<container>.<run>.log      the end of a run's output
 *
 * Each kind of ending has its own budget, so a crash loop at startup cannot displace the log of a match.
 */

import { mkdir, readdir, rm, stat, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { failedStop } from "#api/core/container-exit.ts";
import type { LoggedMatch } from "#api/core/logged-match.ts";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { logFileOf } from "../process/process-host.ts";
import type { PodRecord, StateFolder } from "../state/state-folder.ts";
import { StateJournal } from "../state/state-journal.ts";
import { lastBytes } from "./container-log.ts";
import type { LogPlace } from "./log-parts.ts";
import type { KeptFiles, ServerFiles } from "./server-files.ts";

export type EndingKind = "failedMatch" | "match" | "failed" | "other";

export interface EndedPod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly fleet?: string;
  /** From its `ServerFacts`. */
  readonly serverUid?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly reason?: string;
  readonly wrapperVerdict?: WrapperVerdict;
  readonly onlyMatchUid?: string;
  /** The container to read when a request names none. */
  readonly container?: string;
  /** Set if only this match's part of the log is kept, which ends at `logEnd`. `uid` then names the copy. */
  readonly match?: LoggedMatch;
  readonly logEnd?: LogPlace;
  /** What the game wrote in its copied build. `list` adds the folder, while that is kept. */
  readonly files?: KeptFiles & { readonly folder?: string | undefined };
  readonly kind: EndingKind;
  /** Milliseconds since the epoch. */
  readonly endedAt: number;
  /** Oldest first for each container. */
  readonly runs: readonly { readonly container: string; readonly run: number; readonly bytes: number }[];
}

export interface EndedLogLimits {
  readonly maxAgeMs: number;
  /** Shared equally by the pod's logs. */
  readonly maxPodBytes: number;
  readonly budgets: Readonly<Record<EndingKind, { readonly pods: number; readonly bytes: number }>>;
}

const MIB = 1024 * 1024;

export const LIMITS: EndedLogLimits = {
  maxAgeMs: 7 * 24 * 3_600_000,
  maxPodBytes: 2 * MIB,
  budgets: {
    failedMatch: { pods: 500, bytes: 128 * MIB },
    match: { pods: 500, bytes: 64 * MIB },
    failed: { pods: 100, bytes: 32 * MIB },
    other: { pods: 100, bytes: 32 * MIB },
  },
};

const INDEX = "index";
const EXPIRY_CHECK_MS = 3_600_000;

export interface EndedLogsOptions {
  readonly path: string;
  /** Where the logs of existing pods are. */
  readonly folder: Pick<StateFolder, "runFile" | "findScratchFolder">;
  /** Without it, only logs are kept. */
  readonly files?: ServerFiles;
  readonly limits?: EndedLogLimits;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The pods of one kind by UID, oldest first, and their total size. */
interface Usage {
  readonly pods: Map<string, EndedPod>;
  bytes: number;
}

const unused = (): Usage => ({ pods: new Map(), bytes: 0 });

export class EndedLogs implements Runnable {
  readonly name = "logs of ended pods";
  readonly #options: EndedLogsOptions;
  readonly #limits: EndedLogLimits;
  readonly #usage: Readonly<Record<EndingKind, Usage>> = {
    failedMatch: unused(),
    match: unused(),
    failed: unused(),
    other: unused(),
  };
  #index: StateJournal | undefined;
  #queue: Promise<void> = Promise.resolve();

  /** Loads the index in the background. */
  constructor(options: EndedLogsOptions) {
    this.#options = options;
    this.#limits = options.limits ?? LIMITS;
    void this.#enqueue(async () => {});
  }

  /** Deletes expired logs, also while no pod ends. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#options.clock.sleep(EXPIRY_CHECK_MS, signal).catch(() => {});
      await this.#enqueue((index) => this.#prune(index));
    }
  }

  /** Copies the logs of a pod whose files are about to be removed. Idempotent, and never rejects. */
  keep(record: PodRecord): Promise<void> {
    return this.#enqueue(async (index) => {
      if (index.get(record.uid)) return;
      const pod = await this.#copy(record);
      if (pod) await this.#enter(await this.#withFiles(pod), index);
    });
  }

  async #withFiles(pod: EndedPod): Promise<EndedPod> {
    const { folder, files: kept, log } = this.#options;
    if (!pod.container) return pod;
    const files = await kept
      ?.keep(asOwner(pod), folder.findScratchFolder(pod.uid, pod.container))
      .catch((error: unknown) => log.warn({ error }, "Failed to keep the files of a server"));
    return files ? { ...pod, files } : pod;
  }

  /** Keeps a part of one log. Never rejects. */
  keepText(
    facts: Omit<EndedPod, "endedAt" | "runs">,
    source: { container: string; run: number },
    text: Buffer,
  ): Promise<void> {
    return this.#enqueue(async (index) => {
      const file = this.fileOf(facts.uid, source.container, source.run);
      await writeFile(file, text, { mode: 0o600 }).catch(async (error: unknown) => {
        await rm(file, { force: true });
        throw error;
      });
      await this.#enter(
        { ...facts, endedAt: this.#options.clock.now(), runs: [{ ...source, bytes: text.length }] },
        index,
      );
    });
  }

  async #enter(pod: EndedPod, index: StateJournal): Promise<void> {
    this.#add(pod);
    // Prune first, to make room for the index on a full disk.
    await this.#prune(index);
    if (this.#usage[pod.kind].pods.has(pod.uid)) await index.set(pod.uid, pod as unknown as JsonObject);
  }

  /** Newest first. Includes every pod that was passed to `keep` before the call. */
  async list(): Promise<readonly EndedPod[]> {
    await this.#queue;
    return this.#all()
      .filter((pod) => !this.#isExpired(pod))
      .map((pod) =>
        pod.files ? { ...pod, files: { ...pod.files, folder: this.#options.files?.folderOf(pod.uid) } } : pod,
      )
      .sort((a, b) => b.endedAt - a.endedAt);
  }

  #all(): EndedPod[] {
    return Object.values(this.#usage).flatMap(({ pods }) => [...pods.values()]);
  }

  /** The path of the copy of a run's log. */
  fileOf(uid: string, container: string, run: number): string {
    return join(this.#options.path, basename(this.#sourceOf(uid, container, run)));
  }

  async close(): Promise<void> {
    await this.#queue;
    await this.#index?.close();
  }

  /** Runs one task at a time, which bounds memory and open files when many pods end together. */
  #enqueue(task: (index: StateJournal) => Promise<void>): Promise<void> {
    this.#queue = this.#queue
      .then(async () => task(this.#index ?? (await this.#open())))
      .catch((error: unknown) => this.#options.log.warn({ error }, "Failed to keep the logs of ended pods"));
    return this.#queue;
  }

  async #open(): Promise<StateJournal> {
    const { path, log } = this.#options;
    await mkdir(path, { recursive: true, mode: 0o700 });
    const index = await StateJournal.open(join(path, INDEX), (file, error) =>
      log.error({ file, error }, "Skipping a corrupt entry in the index of logs"),
    );
    this.#index = index;
    const listed = new Set([INDEX]);
    for (const uid of [...index.keys()]) {
      const pod = index.get(uid) as unknown as EndedPod;
      try {
        const files = this.#filesOf(pod);
        this.#add(pod);
        for (const file of files) listed.add(basename(file));
      } catch (error) {
        log.error({ uid, error }, "Skipping a corrupt entry in the index of logs");
        await index.delete(uid);
      }
    }
    // A crash can leave copies that were never indexed.
    for (const name of await readdir(path)) if (!listed.has(name)) await rm(join(path, name), { force: true });
    await this.#options.files?.open(this.#all().map(asOwner));
    await this.#prune(index);
    return index;
  }

  /** Undefined if no container of the pod ever ran. */
  async #copy(record: PodRecord): Promise<EndedPod | undefined> {
    const { uid, namespace, name, server } = record;
    const sources: { container: string; run: number }[] = [];
    for (const [container, { run: last }] of Object.entries(record.containers))
      for (const run of last > 0 ? [last - 1, last] : [last])
        if (await stat(this.#sourceOf(uid, container, run)).catch(() => undefined)) sources.push({ container, run });
    if (sources.length === 0) return undefined;
    const runs: EndedPod["runs"][number][] = [];
    try {
      for (const { container, run } of sources) {
        const maxBytes = Math.floor(this.#limits.maxPodBytes / sources.length);
        const text = withOmission(await lastBytes(this.#sourceOf(uid, container, run), maxBytes));
        await writeFile(this.fileOf(uid, container, run), text, { mode: 0o600 });
        runs.push({ container, run, bytes: text.length });
      }
    } catch (error) {
      for (const { container, run } of sources) await rm(this.fileOf(uid, container, run), { force: true });
      throw error;
    }
    const { uid: serverUid, fleet, container, labels, reason, wrapperVerdict, onlyMatchUid } = server ?? {};
    const facts = Object.entries({ serverUid, fleet, container, labels, reason, wrapperVerdict, onlyMatchUid }).filter(
      ([, value]) => value,
    );
    const names: Partial<EndedPod> = Object.fromEntries(facts);
    return { ...names, uid, namespace, name, kind: kindOf(record), endedAt: this.#options.clock.now(), runs };
  }

  #add(pod: EndedPod): void {
    const usage = this.#usage[pod.kind];
    usage.pods.set(pod.uid, pod);
    usage.bytes += sizeOf(pod);
  }

  async #prune(index: StateJournal): Promise<void> {
    for (const [kind, usage] of Object.entries(this.#usage)) {
      const budget = this.#limits.budgets[kind as EndingKind];
      for (const pod of usage.pods.values()) {
        if (usage.pods.size <= budget.pods && usage.bytes <= budget.bytes && !this.#isExpired(pod)) break;
        for (const file of this.#filesOf(pod)) await rm(file, { force: true });
        await this.#options.files?.remove(pod.uid);
        usage.pods.delete(pod.uid);
        usage.bytes -= sizeOf(pod);
        await index.delete(pod.uid);
      }
    }
  }

  #isExpired({ endedAt }: EndedPod): boolean {
    return this.#options.clock.now() - endedAt > this.#limits.maxAgeMs;
  }

  #filesOf({ uid, runs }: EndedPod): readonly string[] {
    return runs.map(({ container, run }) => this.fileOf(uid, container, run));
  }

  #sourceOf(uid: string, container: string, run: number): string {
    return logFileOf(this.#options.folder.runFile(uid, container, run));
  }
}

const asOwner = (pod: EndedPod): EndedPod & { readonly hasFailed: boolean } => ({
  ...pod,
  hasFailed: pod.kind === "failed" || pod.kind === "failedMatch",
});

const sizeOf = ({ runs }: EndedPod): number => runs.reduce((sum, { bytes }) => sum + bytes, 0);

/** A process that dies of the signal that asked it to stop has not failed. */
function kindOf({ server, containers, stoppingSince, nodeStopped }: PodRecord): EndingKind {
  const wasStopped = stoppingSince !== undefined || nodeStopped;
  const failed =
    server?.failed || Object.values(containers).some(({ end }) => end && (wasStopped ? failedStop(end) : end.exitCode));
  if (server?.inMatch) return failed ? "failedMatch" : "match";
  // An idle server also becomes Unhealthy when the cluster is stopped.
  return failed && !nodeStopped ? "failed" : "other";
}

export const OMISSION: Buffer = Buffer.from("(earlier output was not kept)\n");

/** If the bytes are only the end of a log, a line that says so replaces the first of them. */
export function withOmission({ bytes, isCut }: { readonly bytes: Buffer; readonly isCut: boolean }): Buffer {
  if (!isCut) return bytes;
  const rest = bytes.subarray(OMISSION.length);
  return Buffer.concat([OMISSION, rest.subarray(rest.subarray(0, -1).indexOf("\n") + 1)]);
}

/**
 * What the agent keeps on disk:
 *
 *     <folder>/state                               the current run and past exits of each container; what
 *                                                  handler containers saved (`StateJournal`)
 *     <folder>/pods/<uid>@<container>.<run>.log    output of a run; the one before is kept
 *     <folder>/pods/<uid>@<container>.<run>.exit   how it ended, written by the process host
 *     <folder>/pods/<uid>@<container>.work/        where its processes start, unless its image says otherwise
 *     <folder>/pods/<uid>@<container>.work/build/  its copy of a copied build (`BuildCopies`)
 *     <folder>/pods/<uid>@<container>.<run>.stdin  named pipe, for `stdin: true`
 *     <folder>/pods/<uid>@<container>.<run>.context  environment for probes, hooks and users' commands
 *     <folder>/pods/<uid>@<container>.<run>.launch  the order that started it, without the parameters
 *     <folder>/pods/<uid>@<container>.<run>.notes  which process is the game, and how far its stop has come
 *     <folder>/pods/<uid>@<container>.<run>.game   that process's ID, for the keeper
 *     <folder>/pods/<uid>@<container>.<run>.keeper  how to find a running process again, on Windows and macOS
 *     <folder>/pods/<uid>@<volume>.volume/         a volume
 *     <folder>/pods/<uid>@shared                   link to TMPDIR, and to the other folders of a pod that runs as another user
 *     <folder>/pods/<uid>@tmp@shared               link to the files of TMPDIR, if they are not in /tmp (`temporary-folder.ts`)
 *     <folder>/failed-stops.json                   what the last stop of all pods reported (`shutdown.ts`)
 *     <folder>/ended/                              logs of deleted pods (`EndedLogs`)
 *     <folder>/failed/<uid>/                       what a failed server wrote in its copied build (`ServerFiles`)
 *     <folder>/saved/<uid>/                        the same after a normal end
 *     <folder>/matches/                            logs of ended matches (`MatchLogs`)
 *
 * Any other entry in `pods`, such as a folder `spare@<number>`, is listed as a pod that no longer exists, and removed.
 */

import { existsSync } from "node:fs";
import { chmod, mkdir, readdir, realpath, rm } from "node:fs/promises";
import { join } from "node:path";
import type { WrapperVerdict } from "#api/core/wrapper-verdict.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { MountPointError, removeTree } from "#runtime/remove-tree.ts";
import type { Termination } from "../pod/decide-restart.ts";
import {
  contextFileOf,
  exitFileOf,
  gameFileOf,
  keeperFileOf,
  launchFileOf,
  logFileOf,
  notesFileOf,
  stdinFileOf,
} from "../process/process-host.ts";
import { Rounds } from "../rounds.ts";
import { canShareFolders, makeSharedFolder, removeSharedFolder, targetOf } from "./shared-folder.ts";
import { type OnDamaged, readJournal, StateJournal } from "./state-journal.ts";
import { emptyFolder, placeTemporaryFolder } from "./temporary-folder.ts";

export interface ContainerRecord {
  readonly run: number;
  /** When the current run started, or was about to. */
  readonly startedAt?: number;
  /** How the current run terminated, if it has. */
  readonly end?: Termination;
  readonly last?: Termination;
  readonly backoffMs?: number;
}

/** What was last known about the game server that a pod belongs to. */
export interface ServerFacts {
  readonly uid: string;
  readonly fleet?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** Why it ended, if the server itself shows that. */
  readonly reason?: string;
  readonly wrapperVerdict?: WrapperVerdict;
  /** Set if the game's latest run has printed for this match alone. */
  readonly onlyMatchUid?: string;
  /** The game's container. */
  readonly container: string;
  /** It is Allocated, or was when it ended. */
  readonly inMatch: boolean;
  /** It became Unhealthy, entered the Error state or exceeded a limit. */
  readonly failed: boolean;
}

export interface PodRecord {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  /** Its termination grace period, in case the pod disappears while no agent runs. */
  readonly graceSeconds?: number;
  /** When the pod began terminating, in milliseconds since the epoch. */
  readonly stoppingSince?: number;
  /** Its containers ended because the node stopped. */
  readonly nodeStopped?: true;
  readonly containers: Readonly<Record<string, ContainerRecord>>;
  readonly server?: ServerFacts;
}

/** Stores pod records. `StateFolder` is the on-disk implementation. */
export interface PodStore {
  /** UIDs of all pods that have a record or anything else. */
  list(): Promise<readonly string[]>;
  /** `undefined` when there is none or it cannot be read. */
  load(uid: string): Promise<PodRecord | undefined>;
  save(record: PodRecord): Promise<void>;
  remove(uid: string): Promise<void>;
}

/** The pods that have a handler container of this name, with its saved state. An agent may be running. */
export async function readHandlerStates(
  folder: string,
  container: string,
): Promise<{ pod: PodRecord; state: JsonObject }[]> {
  const { values } = await readJournal(join(folder, "state"), () => {});
  return [...values].flatMap(([key, state]) => {
    const pod = key.endsWith(`@${container}`) && values.get(keyOf(uidOf(key), RECORD));
    return pod ? { pod: pod as unknown as PodRecord, state } : [];
  });
}

/** Told about the files of a deleted pod that remain. The next agent tries again. */
type OnMounted = (error: MountPointError) => void;

export async function openStateFolder(
  folder: string,
  onDamaged: OnDamaged = () => {},
  onMounted?: OnMounted,
): Promise<StateFolder> {
  const pods = join(folder, "pods");
  await mkdir(pods, { recursive: true, mode: 0o700 });
  const path = await realpath(folder);
  const journal = await StateJournal.open(join(path, "state"), onDamaged);
  return new StateFolder(path, journal, await readdir(pods), onMounted);
}

export class StateFolder implements PodStore {
  readonly path: string;
  readonly #journal: StateJournal;
  /** Pods that may have files. Other pods need no disk access. */
  readonly #known: Set<string>;
  /** Pods whose files the next sweep removes. */
  #leaving = new Set<string>();
  readonly #sweeps = new Rounds(() => this.#sweep());
  readonly #onMounted: OnMounted | undefined;

  constructor(path: string, journal: StateJournal, files: readonly string[], onMounted?: OnMounted) {
    this.#onMounted = onMounted;
    this.path = path;
    this.#journal = journal;
    this.#known = new Set([...files, ...journal.keys()].map(uidOf));
  }

  /** The path without extension that names one run of a container. */
  runFile(uid: string, container: string, run: number): string {
    return this.#fileOf(uid, container, String(run));
  }

  /** False if the pod has no stored state. */
  mayHold(uid: string): boolean {
    return this.#known.has(uid);
  }

  /** Creates the container's working directory, used unless its image mapping sets one. */
  async makeScratchFolder(uid: string, container: string, group?: number): Promise<string> {
    const folder = this.#folderOf(uid, container, "work", group);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    return folder;
  }

  /** Where `makeScratchFolder` has put it, if it was called. */
  findScratchFolder(uid: string, container: string): string {
    const own = this.#fileOf(uid, container, "work");
    const shared = !existsSync(own) && targetOf(join(this.#pods, safeName(uid) + SHARED_LINK));
    return shared ? join(shared, `${safeName(container)}.work`) : own;
  }

  /** Creates or empties the TMPDIR of a game whose working directory is `game`. */
  async makeTemporaryFolder(uid: string, container: string, game: string, group?: number): Promise<string> {
    if (!canShareFolders()) return emptyFolder(this.#fileOf(uid, container, "tmp.work"));
    const record = join(this.#pods, safeName(uid) + TEMPORARY_LINK);
    return placeTemporaryFolder({ shared: this.#shared(uid, group), game, state: this.path, record }, group);
  }

  /** Creates a folder for the socket of a pod's own tmux server. Undefined if no path is short enough. */
  async makeTmuxFolder(uid: string, group?: number): Promise<string | undefined> {
    if (!canShareFolders()) return undefined;
    const folder = join(this.#shared(uid, group), "tmux");
    await mkdir(folder, { recursive: true });
    await chmod(folder, 0o1777);
    return folder;
  }

  #shared(uid: string, group: number | undefined): string {
    return makeSharedFolder(join(this.#pods, safeName(uid) + SHARED_LINK), group);
  }

  /** The path of a volume. The caller creates it. */
  volumeFolder(uid: string, volume: string, group?: number): string {
    return this.#folderOf(uid, volume, "volume", group);
  }

  /** With a `group`, the path is one that the group's members can reach. */
  #folderOf(uid: string, name: string, kind: string, group: number | undefined): string {
    if (group === undefined) return this.#fileOf(uid, name, kind);
    return join(this.#shared(uid, group), `${safeName(name)}.${kind}`);
  }

  /** For a stop that ends all containers: nothing stays outside the state folder, which may never be opened again. */
  async removeSharedFolders(): Promise<void> {
    for (const uid of this.#known)
      for (const link of [SHARED_LINK, TEMPORARY_LINK]) await this.#removeEntry(uid + link);
  }

  async list(): Promise<readonly string[]> {
    return [...new Set([...(await readdir(this.#pods)), ...this.#journal.keys()].map(uidOf))];
  }

  async load(uid: string): Promise<PodRecord | undefined> {
    return this.#journal.get(keyOf(uid, RECORD)) as PodRecord | undefined;
  }

  async save(record: PodRecord): Promise<void> {
    const key = keyOf(record.uid, RECORD);
    this.#known.add(record.uid);
    await this.#journal.set(key, record as unknown as JsonObject);
  }

  /** Deletes the logs and exit files of runs before `run`, except the most recent one. */
  async prune(uid: string, container: string, run: number): Promise<void> {
    if (run < 2) return;
    const runFile = this.runFile(uid, container, run - 2);
    for (const file of [
      logFileOf(runFile),
      `${logFileOf(runFile)}.1`,
      exitFileOf(runFile),
      keeperFileOf(runFile),
      stdinFileOf(runFile),
      contextFileOf(runFile),
      launchFileOf(runFile),
      notesFileOf(runFile),
      gameFileOf(runFile),
    ])
      await rm(file, { force: true });
  }

  /** Concurrent removals share one directory scan. */
  async remove(uid: string): Promise<void> {
    this.#leaving.add(safeName(uid));
    await this.#sweeps.next();
    const kept = [...this.#journal.keys()].filter((key) => uidOf(key) === uid);
    await Promise.all(kept.map((key) => this.#journal.delete(key)));
    this.#known.delete(uid);
  }

  async #sweep(): Promise<void> {
    const uids = this.#leaving;
    this.#leaving = new Set();
    for (const name of await readdir(this.#pods)) if (uids.has(uidOf(name))) await this.#removeEntry(name);
  }

  async #removeEntry(name: string): Promise<void> {
    try {
      await (name.endsWith(SHARED_LINK) ? removeSharedFolder : removeTree)(join(this.#pods, name));
    } catch (error) {
      if (!(error instanceof MountPointError)) throw error;
      this.#onMounted?.(error);
    }
  }

  async loadHandlerState(uid: string, container: string): Promise<JsonObject | undefined> {
    return this.#journal.get(keyOf(uid, container));
  }

  /** The saved state of the containers with this name, across all remaining pods. */
  *handlerStates(container: string): Iterable<JsonObject | undefined> {
    const end = `@${container}`;
    for (const key of this.#journal.keys()) if (key.endsWith(end)) yield this.#journal.get(key);
  }

  async saveHandlerState(uid: string, container: string, state: JsonObject): Promise<void> {
    const key = keyOf(uid, container);
    this.#known.add(uid);
    await this.#journal.set(key, state);
  }

  async close(): Promise<void> {
    await this.#journal.close();
  }

  #fileOf(uid: string, container: string, what: string): string {
    return join(this.#pods, `${safeName(uid)}@${safeName(container)}.${what}`);
  }

  get #pods(): string {
    return join(this.path, "pods");
  }
}

const SHARED_LINK = "@shared";
const TEMPORARY_LINK = `@tmp${SHARED_LINK}`;

/** Cannot collide with a container name. */
const RECORD = "";

const keyOf = (uid: string, container: string): string =>
  `${safeName(uid)}@${container === RECORD ? RECORD : safeName(container)}`;

/** Extracts the pod UID from a file name or key. */
const uidOf = (name: string): string => name.split("@", 1)[0] ?? "";

/** Guards against path traversal, in case the API lets an invalid name through. */
function safeName(name: string): string {
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name)) throw new RangeError(`invalid file name: ${JSON.stringify(name)}`);
  return name;
}

import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { dirname, join, resolve } from "node:path";
import { listen } from "#net/http/listen.ts";
import { socketAddress, usesNamedPipes } from "#net/http/local-socket.ts";
import { isNotListening } from "#net/http/socket-probe.ts";
import { StadionError } from "#operations/errors.ts";
import { writePrivateFile } from "#runtime/private-file.ts";
import { supervisorSocket } from "./connection.ts";

/** Holds all state of a local cluster. Only its owner can read it. */
export interface DataFolder {
  readonly path: string;
  /** True until a cluster has served from it. */
  readonly isNew: boolean;
  /** True if an earlier start was interrupted before it created the quick-start fleet. */
  readonly lacksFleet: boolean;
  /** The database's path, if the folder was used before and every database file is missing. The cluster then starts empty. */
  readonly lostDatabase: string | undefined;
  readonly kubeconfig: string;
  readonly logs: string;
  /** Records whether the next start must still create the quick-start fleet. */
  noteFleet(isWanted: boolean): void;
  /** The API token, which the control plane generates. Throws the system's error. */
  token(): string;
  /** Rewrites the last known token if its file was deleted. Throws the system's error. */
  restoreToken(): void;
  /** Releases the lock. */
  release(): void;
  /** After a failed start, deletes the folder if that start created it. Call after `release`. */
  discard(): void;
}

/** The path of a Unix socket is limited to about 104 bytes. */
export const MAX_PATH_BYTES = 80;

/** The entries that a first start creates. Temporary files end in the writer's pid. */
const CONTENTS =
  /^(?:(?:endpoints\.json|kubeconfig|tls\.crt|tls\.key|token)(?:\.\d+)?|(?:agent|api|stop|supervisor)\.sock|allocator|logs|node|quick-start|store)$/;

/**
 * Creates or opens a data folder (mode 0700) and locks it. Throws `StadionError` if it is not writable, holds unrelated files or
 * is locked by another supervisor.
 */
export async function openDataFolder(dataDir: string): Promise<DataFolder> {
  const path = resolve(dataDir);
  const logs = join(path, "logs");
  const store = join(path, "store");
  const tokenFile = join(path, "token");
  const kubeconfig = join(path, "kubeconfig");
  if (!usesNamedPipes() && Buffer.byteLength(path) > MAX_PATH_BYTES)
    throw new StadionError(
      "Usage",
      `the data folder's path must be at most ${MAX_PATH_BYTES} bytes because it holds Unix sockets, but has ${Buffer.byteLength(path)}: ${path}`,
    );
  let isMade = false;
  try {
    isMade = makeFolder(path);
    if (isForeign(readdirSync(path)))
      throw new StadionError(
        "Usage",
        `${path} is not empty and is not a Stadion data folder: choose a new or empty folder with --data-dir`,
      );
    chmodSync(path, 0o700);
    makeFolder(logs);
    checkWritable(store);
  } catch (cause) {
    throw cause instanceof StadionError ? cause : unwritable(path, cause);
  }
  const lock = await takeLock(path);
  let known: string | undefined;
  const token = (): string => {
    known = readFileSync(tokenFile, "utf8").trim();
    return known;
  };
  const restoreToken = (): void => {
    try {
      token();
    } catch (error) {
      // The control plane reports other read errors.
      const isGone = (error as NodeJS.ErrnoException).code === "ENOENT";
      if (isGone && known !== undefined) writeFileSync(tokenFile, known, { mode: 0o600 });
    }
  };
  // Either file shows that the folder was used, even if the other was deleted.
  const isNew = !existsSync(join(store, SERVED)) && !existsSync(kubeconfig);
  const wanted = join(path, "quick-start");
  const lacksFleet = existsSync(wanted);
  const noteFleet = (isWanted: boolean): void => {
    try {
      if (isWanted) writeFileSync(wanted, "", { mode: 0o600 });
      else rmSync(wanted, { force: true });
    } catch {
      // For example, a full disk. At worst, the example fleet is not created.
    }
  };
  const isLost = !isNew && !DATABASE.some((name) => existsSync(join(store, name)));
  const lostDatabase = isLost ? store : undefined;
  const discard = (): void => {
    if (isMade) rmSync(path, { recursive: true, force: true });
  };
  const release = (): void => void lock.close();
  return { path, isNew, lacksFleet, lostDatabase, kubeconfig, logs, noteFleet, token, restoreToken, release, discard };
}

/** Marks a store that has served a cluster. A database alone may come from an interrupted first start. */
const SERVED = "served";
/** The database counts as existing if any of these files does. */
const DATABASE = ["objects.db", "objects.db-wal", "objects.marker"];

/** An interrupted first start leaves only known entries. A folder that was used before may also hold the user's files. */
function isForeign(names: readonly string[]): boolean {
  const isUsed = names.includes("token") && (names.includes("logs") || names.includes("store"));
  return !isUsed && !names.every((name) => CONTENTS.test(name));
}

/** Also creates parents. Returns false if the folder exists. A recursive `mkdir` would loop forever under `/proc`. */
function makeFolder(path: string): boolean {
  try {
    mkdirSync(path);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST") {
      // Throws if the path is a file.
      readdirSync(path);
      return false;
    }
    if (code !== "ENOENT" || existsSync(dirname(path))) throw error;
    makeFolder(dirname(path));
    return makeFolder(path);
  }
}

/** SQLite's error for an unwritable file looks like corruption, so check first. */
function checkWritable(store: string): void {
  if (!existsSync(store)) return;
  for (const path of [store, ...readdirSync(store).map((name) => join(store, name))]) {
    try {
      accessSync(path, constants.R_OK | constants.W_OK);
    } catch (error) {
      // A database that is closing deletes some of its files.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
}

const WHY: Readonly<Record<string, (where: string) => string>> = {
  EACCES: (where) => `permission denied for ${where}`,
  EPERM: (where) => `permission denied for ${where}`,
  EROFS: (where) => `the file system of ${where} is read-only`,
  ENOSPC: (where) => `no space is left for ${where}`,
  ENOENT: (where) => `the folder ${where} cannot be created`,
  ENOTDIR: (where) => `${where} is not a folder`,
};

function unwritable(path: string, cause: unknown): StadionError {
  const { code = "", path: where = path, message } = cause as NodeJS.ErrnoException;
  const why = WHY[code]?.(where) ?? message;
  return new StadionError("Usage", `the data folder ${path} cannot be written: ${why}`, { cause });
}

/** The lock is a listening socket, so it is released even if the supervisor is killed. */
export async function takeLock(path: string): Promise<Server> {
  const socketPath = supervisorSocket(path);
  // A probe may disconnect before it has read the pid.
  const server = createServer(
    (caller) => void caller.on("error", () => {}).end(String(process.pid), () => caller.destroy()),
  );
  // Wine lets a second process listen on a pipe.
  if (usesNamedPipes()) await checkUnlocked(path);
  try {
    await listen(server, { path: socketPath });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw unwritable(path, error);
    await checkUnlocked(path);
    try {
      if (!usesNamedPipes()) unlinkSync(socketPath);
      await listen(server, { path: socketPath });
    } catch (cause) {
      throw unwritable(path, cause);
    }
  }
  return server;
}

async function checkUnlocked(path: string): Promise<void> {
  const holder = await lockHolder(supervisorSocket(path));
  if (holder !== undefined)
    throw new StadionError(
      "Usage",
      `the data folder ${path} is in use by process ${holder}: stop it, or choose another folder with --data-dir`,
    );
}

/** The pid of the lock's holder, or `undefined` if there is none. */
function lockHolder(socketPath: string): Promise<string | undefined> {
  return new Promise((done) => {
    const socket = connect(socketAddress(socketPath));
    let pid = "";
    socket.setEncoding("utf8");
    socket.on("data", (text: string) => {
      pid += text;
    });
    socket.on("end", () => done(pid || "unknown"));
    // A busy holder still holds the lock.
    socket.on("error", (error) => done(isNotListening(error) ? undefined : "unknown"));
  });
}

/** Writes the kubeconfig (mode 0600) for an API server, with its certificate and the token. From then on the folder is not new. */
export async function writeKubeconfig(folder: DataFolder, server: string): Promise<void> {
  const store = join(folder.path, "store");
  mkdirSync(store, { recursive: true, mode: 0o700 });
  writeFileSync(join(store, SERVED), "", { mode: 0o600 });
  const certificate = readFileSync(join(folder.path, "tls.crt"));
  const token = folder.token();
  const named = (member: string, value: object) => [{ name: "stadion", [member]: value }];
  await writePrivateFile(
    folder.kubeconfig,
    `${JSON.stringify(
      {
        apiVersion: "v1",
        kind: "Config",
        clusters: named("cluster", { server, "certificate-authority-data": certificate.toString("base64") }),
        users: named("user", { token }),
        contexts: named("context", { cluster: "stadion", user: "stadion", namespace: "default" }),
        "current-context": "stadion",
      },
      null,
      2,
    )}\n`,
  );
}

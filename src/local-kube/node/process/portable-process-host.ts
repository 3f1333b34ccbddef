/**
 * `ProcessHost` for Windows and macOS. It needs neither procfs nor a shell.
 *
 *     agent ── spawn, detached ──▶ node (the keeper) ──▶ the container's command
 *
 * The keeper outlives the agent and writes `RUN.exit`. A later agent connects to the socket named in `RUN.keeper`. The run
 * has ended when that connection closes, so a recorded pid is never mistaken for a later process.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, existsSync, openSync } from "node:fs";
import { rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { socketAddress } from "#net/http/local-socket.ts";
import { watchListener } from "#net/http/socket-probe.ts";
import type { Clock } from "#runtime/clock.ts";
import { exitCodeOf, killTree, sendSignal } from "#runtime/processes.ts";
import type { WriteResult } from "#runtime/write-to-pipe.ts";
import { runToExit } from "./piped-command.ts";
import type { KeeperRequest, KeeperResponse } from "./portable-keeper.ts";
import {
  type HostProcess,
  keeperFileOf,
  logFileOf,
  NO_ISOLATION,
  type ProcessEnd,
  type ProcessHost,
  SpawnError,
  type SpawnRequest,
} from "./process-host.ts";
import { addNote, hasLog, type KeeperRecord, readEnd, readKeeperRecords } from "./run-files.ts";
import { RunInput } from "./run-input.ts";
import { spawnDetached } from "./spawn.ts";

const KEEPER = import.meta.url.endsWith(".ts") ? "./portable-keeper.ts" : "./portable-keeper.mjs";
const IS_WINDOWS = process.platform === "win32";
/** Leaves room for the socket's name within macOS' limit of 103 bytes. */
const MAX_TMPDIR_BYTES = 70;

export function createPortableProcessHost({ clock }: { readonly clock: Clock }): ProcessHost {
  return {
    spawn: (request) =>
      startRun(request, clock).catch((cause: Error) => {
        throw new SpawnError(`cannot start a process: ${cause.message}`, { cause });
      }),
    exec: (request, signal) => runToExit(request, signal, clock),
    startCommand: spawnDetached,
    canSwitchUsers: () => false,
    recover: (folder) => recoverRuns(folder, clock),
    endOf: readEnd,
    wasSpawned: hasLog,
    capabilities: () => NO_ISOLATION,
  };
}

async function startRun(request: SpawnRequest, clock: Clock): Promise<HostProcess> {
  const keeper = spawnKeeper(logFileOf(request.runFile));
  const exited = new Promise((resolve) => keeper.once("exit", resolve));
  const response = await new Promise<KeeperResponse>((resolve, reject) => {
    keeper.on("error", reject).once("message", resolve);
    keeper.once("disconnect", () => reject(new Error("the keeper process exited early")));
    keeper.once("spawn", () => keeper.send({ ...request, socket: newSocketPath() } satisfies KeeperRequest));
  });
  if ("error" in response) throw new Error(response.error);
  await new Promise((resolve) => keeper.send("confirmed", resolve));
  keeper.channel?.unref();
  keeper.unref();
  return hostProcess(request.runFile, response, exited, clock);
}

function spawnKeeper(logFile: string): ChildProcess {
  const log = openSync(logFile, "a", 0o600);
  try {
    return spawn(process.execPath, [fileURLToPath(new URL(KEEPER, import.meta.url))], {
      // Windows cannot delete a folder that is the working directory of a process.
      cwd: dirname(process.execPath),
      env: {},
      detached: true,
      windowsHide: true,
      stdio: ["ignore", log, log, "ipc"],
    });
  } finally {
    closeSync(log);
  }
}

/** A path beside the run file would be too long for a socket. */
function newSocketPath(): string {
  const folder = IS_WINDOWS || Buffer.byteLength(tmpdir()) <= MAX_TMPDIR_BYTES ? tmpdir() : "/tmp";
  return join(folder, `stadion-${randomBytes(8).toString("hex")}.sock`);
}

async function recoverRuns(folder: string, clock: Clock): Promise<ReadonlyMap<string, HostProcess>> {
  const runs = new Map<string, HostProcess>();
  for (const [runFile, record] of await readKeeperRecords(folder)) {
    const isCopy = record.runFile !== runFile && existsSync(keeperFileOf(record.runFile));
    const keeper = isCopy ? undefined : await watchListener(record.socket);
    if (!keeper) continue;
    keeper.unref();
    runs.set(runFile, hostProcess(runFile, record, keeper.gone, clock));
  }
  return runs;
}

/** The keeper replies only if it has not written the text. */
async function sendToKeeper(socket: string, text: string | Uint8Array): Promise<WriteResult> {
  const reply = await connect(socketAddress(socket))
    .end(text)
    .toArray()
    .catch(() => ["closed"]);
  return (reply.join("") || "written") as WriteResult;
}

function hostProcess(runFile: string, record: KeeperRecord, keeperExited: Promise<unknown>, clock: Clock): HostProcess {
  const { keeperPid, mainPid, socket } = record;
  let isRunning = true;
  let killedBy: NodeJS.Signals | undefined;
  const ended = keeperExited.then(async (): Promise<ProcessEnd | undefined> => {
    isRunning = false;
    // A keeper that was killed leaves its process group and its files behind.
    if (!IS_WINDOWS) killTree(keeperPid);
    await Promise.allSettled([rm(socket), rm(keeperFileOf(runFile))]);
    return killedBy ? { exitCode: exitCodeOf(null, killedBy), finishedAt: clock.now() } : readEnd(runFile);
  });
  // Windows has no SIGTERM. A process there ends like one that does not handle the signal.
  const kill = (signal: NodeJS.Signals): void => {
    if (!isRunning) return;
    killedBy ??= signal;
    killTree(IS_WINDOWS ? mainPid : keeperPid);
  };
  const input = new RunInput((text) => sendToKeeper(socket, text), clock);
  return {
    runFile,
    identity: { pid: keeperPid, startTime: socket },
    ended,
    mainProcess: () => (isRunning ? mainPid : undefined),
    write: (line) => input.write(line),
    kill: () => kill("SIGKILL"),
    stop: (request) => {
      const { signal = "SIGTERM", command = [] } = request;
      if (!isRunning) return;
      // A keeper cannot find its notes in a folder that has been moved.
      if (record.runFile === runFile && !IS_WINDOWS) {
        addNote(runFile, { stop: request });
        sendSignal(keeperPid, "SIGTERM");
      } else if (command.length > 0) void input.writeFirst(`${command.join("\n")}\n`);
      else if (IS_WINDOWS) kill(signal);
      else if (signal === "SIGTERM") sendSignal(keeperPid, signal);
      else sendSignal(mainPid, signal);
    },
  };
}

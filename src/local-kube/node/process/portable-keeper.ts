/**
 * The parent process of one run of the portable host. Over IPC it receives a `KeeperRequest`, sends a `KeeperResponse` and
 * receives a confirmation. Without the confirmation it kills the command, because the next agent may have missed its record.
 * What arrives on its socket goes to the command's standard input, or is refused with a `WriteResult`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { holdSocket, listen } from "#net/http/listen.ts";
import { systemClock } from "#runtime/clock.ts";
import { exitCodeOf, killTree } from "#runtime/processes.ts";
import { ChildGame } from "#supervision/child-game.ts";
import { exitFileOf, keeperFileOf, type SpawnRequest } from "./process-host.ts";
import { type KeeperRecord, logStopSteps, logToRun, readNotes } from "./run-files.ts";

export type KeeperRequest = SpawnRequest & Pick<KeeperRecord, "socket">;
export type KeeperResponse = KeeperRecord | { readonly error: string };

// Signals to the process group are meant for the command.
for (const signal of ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2"]) process.on(signal, () => {});

const server = createServer((watcher) => watcher.on("error", () => {}).resume());
process.once("disconnect", exit).once("message", (request: KeeperRequest) => {
  process.once("message", () => process.off("disconnect", exit));
  void run(request)
    .catch((error: Error) => respond({ error: error.message }))
    .finally(exit);
});

async function run({ runFile, socket, command, environment, workingDirectory, stdin }: KeeperRequest): Promise<void> {
  await listen(server, { path: socket });
  holdSocket(server, socket, systemClock);
  const [file = "", ...args] = command;
  const child = spawn(file, args, {
    cwd: workingDirectory,
    env: { ...environment, STADION_RUN: runFile },
    stdio: [stdin ? "pipe" : "ignore", "inherit", "inherit"],
    windowsHide: true,
  });
  if (child.pid === undefined) throw (await once(child, "error"))[0];
  const input = child.stdin?.on("error", () => {});
  server.on("connection", (agent) =>
    agent.on("data", (chunk) => {
      if (!input?.writable) agent.end("closed");
      else if (input.writableLength > 0) agent.end("full");
      else input.write(chunk);
    }),
  );
  const game = new ChildGame(child, {
    marker: ["STADION_RUN", runFile],
    clock: systemClock,
    log: (message) => logToRun(runFile, message),
    write: (text) => input?.write(text),
  });
  process.on("SIGTERM", () => game.stop(readNotes(runFile).findLast((note) => note.stop)?.stop ?? {}));
  const record: KeeperRecord = {
    runFile,
    socket,
    keeperPid: process.pid,
    mainPid: child.pid,
  };
  writeFileSync(keeperFileOf(runFile), JSON.stringify(record), { mode: 0o600 });
  const [[code, signal]] = await Promise.all([once(child, "exit"), respond(record)]);
  await game.finish();
  logStopSteps(runFile, game.steps);
  // Windows' exit codes are unsigned, and those of the Pod API are signed.
  writeFileSync(exitFileOf(runFile), `${exitCodeOf(code, signal) | 0}\n`);
  rmSync(keeperFileOf(runFile), { force: true });
}

function respond(response: KeeperResponse): Promise<unknown> {
  return new Promise((resolve) => process.send?.(response, undefined, undefined, resolve));
}

/** Exits, and kills what is left of the run. On Windows, Node.js kills its direct children when it exits. */
function exit(): never {
  server.close();
  if (process.platform !== "win32") killTree(process.pid);
  process.exit(0);
}

/**
 * Runs the commands of exec probes, lifecycle hooks and `pods/exec`. The container's environment is saved when it starts, so they
 * still run after an agent restart, even if a ConfigMap is gone or the API server is down.
 */
import { readFile, writeFile } from "node:fs/promises";
import { expandVariables } from "#api/core/variables.ts";
import { findExecutable } from "#runtime/find-executable.ts";
import type { LiveContainer } from "../container-runtime.ts";
import {
  commandsFileOf,
  contextFileOf,
  type ExecRequest,
  hooksFileOf,
  type ProcessHost,
  type SpawnRequest,
} from "./process-host.ts";

type ExecContext = Pick<SpawnRequest, "environment" | "workingDirectory" | "user"> & {
  readonly outlastsRun?: boolean;
};

export async function saveExecContext(request: SpawnRequest, outlastsRun: boolean): Promise<void> {
  const { runFile, environment, workingDirectory, user } = request;
  const context: ExecContext = { environment, workingDirectory, user, outlastsRun };
  await writeFile(contextFileOf(runFile), JSON.stringify(context), { mode: 0o600 });
}

export function containerExec(host: ProcessHost, runFile: string): Pick<LiveContainer, "exec" | "startCommand"> {
  const requestFor = async (words: readonly string[], expand: boolean, owner: string): Promise<ExecRequest> => {
    const context: ExecContext = JSON.parse(await readFile(contextFileOf(runFile), "utf8").catch(explainIfMissing));
    const { environment, workingDirectory } = context;
    const [program = "", ...args] = expand ? words.map((word) => expandVariables(word, environment)) : words;
    const command = [await findExecutable(program, workingDirectory, environment.PATH ?? ""), ...args];
    return { ...context, runFile: context.outlastsRun ? hooksFileOf(runFile) : owner, command };
  };
  return {
    exec: async (words, { expand, signal }) => host.exec(await requestFor(words, expand, runFile), signal),
    startCommand: async (words, stdio) =>
      host.startCommand(await requestFor(words, false, commandsFileOf(runFile)), stdio),
  };
}

function explainIfMissing(cause: NodeJS.ErrnoException): never {
  if (cause.code !== "ENOENT") throw cause;
  throw new Error("an earlier release has started this process. Commands work once it is replaced.", { cause });
}

/**
 * Runs the commands of exec probes, lifecycle hooks and `pods/exec`. The container's environment is saved when it starts, so they
 * still run after an agent restart, even if a ConfigMap is gone or the API server is down.
 */
import { readFile, writeFile } from "node:fs/promises";
import type { Container } from "#api/core/pod.ts";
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

/** A container without exec probes and hooks can start without the file, as on a full disk. */
export async function saveExecContext(
  container: Container,
  request: SpawnRequest,
  outlastsRun: boolean,
): Promise<void> {
  const { livenessProbe, readinessProbe, startupProbe, lifecycle } = container;
  const actions = [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop];
  const { runFile, environment, workingDirectory, user } = request;
  const context: ExecContext = { environment, workingDirectory, user, outlastsRun };
  await writeFile(contextFileOf(runFile), JSON.stringify(context), { mode: 0o600 }).catch((error: unknown) => {
    if (actions.some((action) => action?.exec)) throw error;
  });
}

export function containerExec(host: ProcessHost, runFile: string): Pick<LiveContainer, "exec" | "startCommand"> {
  const requestFor = async (words: readonly string[], expand: boolean, owner: string): Promise<ExecRequest> => {
    const context: ExecContext = await readFile(contextFileOf(runFile), "utf8")
      .then((text) => JSON.parse(text))
      .catch(explain);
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

function explain(cause: NodeJS.ErrnoException): never {
  if (cause.code !== "ENOENT" && !(cause instanceof SyntaxError)) throw cause;
  throw new Error(
    "this process was started by an earlier release or on a full disk. Commands work once it is replaced.",
    { cause },
  );
}

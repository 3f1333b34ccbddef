import { inspect } from "node:util";
import { FeatureGateError } from "#api/agones/feature-gates.ts";
import { PortRangeError } from "#controllers/ports/port-range.ts";
import { AccessError } from "#kube/config/cluster-access.ts";
import { type Config, ConfigError, type Options, readConfig } from "#runtime/config.ts";
import { explainCrashes, explainError } from "#runtime/explain-error.ts";
import { flushLog } from "#runtime/log-output.ts";
import { createLogger } from "#runtime/logger.ts";
import { helpOrVersion, type Program } from "#runtime/program.ts";
import { unpatchedNodeWarning } from "#runtime/unpatched-node.ts";
import { version } from "./version.ts";

/**
 * Runs a program and exits, or handles `--help` and `--version`. A failure is printed to standard error, with exit code
 * 1: as text on a terminal or if `plainText` asks for it, and otherwise as JSON. `failed` sees the error first and may
 * change `process.exitCode`. The program keeps running if its output is closed.
 */
export function runProgram<T extends Options>(
  program: Program<T>,
  main: (config: Config<T>) => Promise<void>,
  failed: (error: unknown) => void = () => {},
  plainText: (argv: readonly string[]) => boolean = () => false,
): void {
  const answer = helpOrVersion(program, process.argv.slice(2), version);
  if (answer !== undefined) {
    console.log(answer);
    return;
  }
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  const isText = (): boolean => process.stderr.isTTY || plainText(process.argv.slice(2));
  if (isText()) explainCrashes();
  else reportAsJson(program.name);
  void unpatchedNodeWarning.then((warning) =>
    isText() ? console.error(`warning: ${warning}`) : createLogger({ source: program.name }).warn({}, warning),
  );
  const running = async (): Promise<void> => main(readConfig(program.options));
  running()
    .finally(flushLog)
    .then(
      () => process.exit(0),
      (thrown: unknown) => {
        const error = addressError(thrown, program.options) ?? thrown;
        failed(error);
        console.error(isText() ? `error: ${explainError(error)}` : fatalLine(messageOf(error)));
        process.exitCode ??= 1;
        process.exit();
      },
    );
}

const fatalLine = (message: string): string => JSON.stringify({ severity: "fatal", message });

/** Node.js prints its warnings and uncaught errors as text, at which a reader of the log would stop. */
function reportAsJson(source: string): void {
  const log = createLogger({ source, destination: process.stderr });
  process.removeAllListeners("warning");
  process.on("warning", (error) => log.warn({ error }, "Node.js warning"));
  process.on("uncaughtException", (error) => {
    console.error(fatalLine(inspect(error)));
    process.exit(1);
  });
}

/** Names the responsible flag when a program cannot listen on the configured address. */
function addressError(error: unknown, options: Options): ConfigError | undefined {
  const flag = ["listen-address", "address"].find((name) => name in options);
  if (!flag || !(error instanceof Error)) return undefined;
  const { code, address } = error as NodeJS.ErrnoException & { address?: string };
  if (code !== "EADDRNOTAVAIL") return undefined;
  return new ConfigError([`--${flag} must be an address of this machine, but is ${JSON.stringify(address)}`]);
}

/** True for invalid configuration, where neither a retry nor a stack trace helps. */
export function isSettingError(error: unknown): error is Error {
  return [ConfigError, FeatureGateError, PortRangeError, AccessError].some((kind) => error instanceof kind);
}

/** Stadion's own errors need only their message. Others, including system errors, keep their stack trace. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, errno, message, stack = message } = error as NodeJS.ErrnoException;
  return code !== undefined && errno === undefined ? message : stack;
}

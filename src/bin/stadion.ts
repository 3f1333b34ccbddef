/** `stadion`: the command line, and the supervisor behind `npm start`. */
import { isatty } from "node:tty";
import { runCommand } from "#cli/main.ts";
import { createTerminal } from "#cli/terminal.ts";
import { findInstallation } from "#local/installation.ts";
import { userPath } from "#local/user-path.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { explainCrashes } from "#runtime/explain-error.ts";
import { version } from "./wiring/version.ts";

/** npm forwards a Ctrl-C that the terminal also sends directly. Signals within this window count as one. */
const SAME_SIGNAL_MS = 500;

/** How long the command has to finish after a second signal. */
const HURRY_MS = 2_000;

explainCrashes();

const interrupted = new AbortController();
const hurried = new AbortController();
let first: number | undefined;
let diverted: ((signal: NodeJS.Signals) => void) | undefined;
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(name, () => {
    if (diverted) {
      diverted(name);
      return;
    }
    interrupted.abort(new Error(`interrupted by ${name}`));
    first ??= performance.now();
    if (performance.now() - first <= SAME_SIGNAL_MS) return;
    hurried.abort(name);
    setTimeout(() => process.exit(130), HURRY_MS).unref();
  });
}

// A closed pipe or terminal must not crash the process with a write error.
const unread = new AbortController();
process.stdout.on("error", () => unread.abort(new Error("standard output was closed")));
process.stderr.on("error", () => {});

process.exitCode = await runCommand(process.argv.slice(2), {
  terminal: createTerminal(process.stdout, process.stderr, {
    isTTY: isatty(0),
    open: () => process.stdin,
    ci: process.env.CI,
  }),
  stdio: process,
  interrupted: interrupted.signal,
  hurried: hurried.signal,
  unread: unread.signal,
  divertSignals: (handler) => {
    diverted = handler;
    return () => {
      diverted = undefined;
    };
  },
  installation: findInstallation(version),
  agentAt: createAgentClient,
  path: userPath(process.env.PATH ?? ""),
  defaultDataDir: process.env.STADION_DATA_DIR || ".stadion",
});

import { Command } from "commander";
import type { AgentPort } from "#local/agent.ts";
import type { Installation } from "#local/installation.ts";
import { StadionError } from "#operations/errors.ts";
import { programName } from "#operations/hints.ts";
import { acceptAnyCase } from "#runtime/any-case.ts";
import { notEmpty } from "./arguments.ts";
import type { ClusterFlags } from "./kubernetes-cluster.ts";
import type { Terminal } from "./output.ts";
import { type DivertSignals, Session, type Stdio } from "./session.ts";

export interface ProgramOptions {
  readonly terminal: Terminal;
  readonly stdio: Stdio;
  /** Aborted by Ctrl-C, by SIGTERM, and when the terminal's window closes. */
  readonly interrupted: AbortSignal;
  /** Aborted by a second signal, whose name is the reason. About two seconds are left. */
  readonly hurried: AbortSignal;
  /** Aborted when standard output is closed. */
  readonly unread: AbortSignal;
  readonly divertSignals: DivertSignals;
  readonly installation: Installation;
  /** Used when `--data-dir` is not given. */
  readonly defaultDataDir: string;
  readonly agentAt: (socketPath: string) => AgentPort;
  /** The user's PATH, for resolving programs. */
  readonly path: string;
}

const EXAMPLES = `
Examples:
  npx stadion start
  npx stadion run --replicas 3 -- ./MyServer --port '$(PORT)'
  npx stadion dev -- ./MyServer --port '$(PORT)'
  npx stadion sdk-server --local    (runs without a cluster and has its own flags)
  npx stadion get gameservers
  npx stadion allocate arena
  npx stadion --context production status

Run "npx stadion COMMAND --help" for more information about a command.`;

/** How the help calls this program. */
const EXAMPLE_PROGRAM = /npx stadion(?= )/g;

/** Matches commander's error for an invalid positional argument. */
const WRONG_ARGUMENT = /command-argument value '([\s\S]*)' is invalid for argument '(.*?)'\./;

/** Matches commander's suggestions for an unknown command or option. */
const SUGGESTIONS = /\n\(Did you mean (?:one of )?(.*)\?\)$/m;

/** These commands end matches, refuse players or discard something, so a guess must not lead to them. */
const DESTRUCTIVE: ReadonlySet<string> = new Set([
  ...["stop", "drain", "delete", "restore", "end", "restart", "undo", "abort", "revoke", "remove"],
  ...["--end-servers", "--end-matches", "--force", "--now", "--yes"],
]);

function withSafeSuggestions(text: string): string {
  return text.replace(SUGGESTIONS, (_, list: string) => {
    const safe = list.split(", ").filter((word) => !DESTRUCTIVE.has(word));
    return safe.length === 0 ? "" : `\n(Did you mean ${safe.length > 1 ? "one of " : ""}${safe.join(", ")}?)`;
  });
}

const CLUSTER_FLAGS: readonly string[] = ["--data-dir", "--kubeconfig", "--context"];

/** Commands that need this machine's node agent or data folder. */
const LOCAL_COMMANDS: ReadonlySet<string> = new Set([
  "start",
  "stop",
  "run",
  "dev",
  "pause-health",
  "images",
  "wrap",
  "backup",
  "restore",
]);

type AddCommand = (program: Command, session: Session, installation: Installation) => void;

/** Commands by help group. Each is imported only when it is run or listed. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, () => Promise<AddCommand>>>>> = {
  "Cluster:": {
    start: async () => (await import("./commands/start.ts")).addStart,
    stop: async () => (await import("./commands/stop.ts")).addStop,
    status: async () => (await import("./commands/status.ts")).addStatus,
    check: async () => (await import("./commands/check.ts")).addCheck,
    drain: async () => (await import("./commands/drain.ts")).addDrain,
    dashboard: async () => (await import("./commands/dashboard.ts")).addDashboard,
    "support-dashboard": async () => (await import("./commands/support-dashboard.ts")).addSupportDashboard,
    notify: async () => (await import("./commands/notify.ts")).addNotify,
    backup: async () => (await import("./commands/backup.ts")).addBackup,
    restore: async () => (await import("./commands/backup.ts")).addRestore,
    token: async () => (await import("./commands/token.ts")).addToken,
  },
  "Game servers:": {
    init: async () => (await import("./commands/init.ts")).addInit,
    run: async () => (await import("./commands/run.ts")).addRun,
    dev: async () => (await import("./commands/dev.ts")).addDev,
    rollout: async () => (await import("./commands/rollout.ts")).addRollout,
    allocate: async () => (await import("./commands/allocate.ts")).addAllocate,
    match: async () => (await import("./commands/match.ts")).addMatch,
    top: async () => (await import("./commands/top.ts")).addTop,
    logs: async () => (await import("./commands/logs.ts")).addLogs,
    console: async () => (await import("./commands/console.ts")).addConsole,
    send: async () => (await import("./commands/send.ts")).addSend,
    exec: async () => (await import("./commands/exec.ts")).addExec,
    why: async () => (await import("./commands/why.ts")).addWhy,
    images: async () => (await import("./commands/images.ts")).addImages,
  },
  "Objects:": {
    get: async () => (await import("./commands/get.ts")).addGet,
    describe: async () => (await import("./commands/describe.ts")).addDescribe,
    watch: async () => (await import("./commands/watch.ts")).addWatch,
    apply: async () => (await import("./commands/apply.ts")).addApply,
    delete: async () => (await import("./commands/delete.ts")).addDelete,
    scale: async () => (await import("./commands/scale.ts")).addScale,
  },
  "Advanced:": {
    wrap: async () => (await import("./commands/wrap.ts")).addWrap,
    "sdk-server": async () => (await import("./commands/sdk-server.ts")).addSdkServer,
    "pause-health": async () => (await import("./commands/pause-health.ts")).addPauseHealth,
    simulate: async () => (await import("./commands/simulate.ts")).addSimulate,
    migrate: async () => (await import("./commands/migrate.ts")).addMigrate,
  },
  "Help:": {
    completion: async () => (await import("./commands/completion.ts")).addCompletion,
  },
};

/**
 * Builds the CLI with the command that `words` name, or with all commands if they name none. Loading only one command
 * keeps startup fast.
 */
export async function createProgram(options: ProgramOptions, words: readonly string[] = []): Promise<Command> {
  const { terminal, installation, defaultDataDir } = options;
  const program = new Command("stadion")
    .description("run and manage dedicated game servers, on this machine or on Kubernetes")
    .version(installation.version)
    .option("--data-dir <folder>", "the local cluster's data folder (env: STADION_DATA_DIR)", notEmpty, defaultDataDir)
    .option("--kubeconfig <file>", "use the Kubernetes cluster in this file instead of the local one", notEmpty)
    .option("--context <name>", "use this context of --kubeconfig, KUBECONFIG or ~/.kube/config", notEmpty)
    .option("--in-cluster", "use the Kubernetes cluster of this Pod, with its service account")
    .configureHelp({ showGlobalOptions: true })
    .showHelpAfterError("(use --help for usage)")
    .configureOutput({
      writeOut: (text) => terminal.out(text.replace(/\n$/, "").replace(EXAMPLE_PROGRAM, programName())),
      writeErr: (text) => terminal.err(text.replace(/\n$/, "")),
      outputError: (text, write) => write(withSafeSuggestions(text).replace(WRONG_ARGUMENT, "invalid $2 '$1'.")),
    })
    .exitOverride()
    .addHelpText("after", () => EXAMPLES);
  const session = new Session({
    ...options,
    dataDir: () => program.opts<{ dataDir: string }>().dataDir,
  });
  program.hook("preSubcommand", (_, command) => checkClusterFlags(program, command));
  program.hook("preAction", (_, command) => selectCluster(program.opts(), command, session));
  const called = words.find((word, at) => !word.startsWith("-") && !CLUSTER_FLAGS.includes(words[at - 1] ?? ""));
  // Completion is derived from the whole tree.
  const all =
    called === "completion" ||
    !Object.values(GROUPS).some((commands) => called !== undefined && Object.hasOwn(commands, called));
  for (const [group, commands] of Object.entries(GROUPS)) {
    program.commandsGroup(group);
    for (const [name, load] of Object.entries(commands))
      if (all || name === called) (await load())(program, session, installation);
  }
  program.commandsGroup("Help:").helpCommand("help [command]", "show help for a command");
  return acceptAnyCase(program);
}

function checkClusterFlags(program: Command, command: Command): void {
  const { kubeconfig, context, inCluster } = program.opts<ClusterFlags>();
  const fileFlag = (kubeconfig && "kubeconfig") || (context && "context");
  const flag = inCluster ? "in-cluster" : fileFlag;
  if (!flag) return;
  if (LOCAL_COMMANDS.has(command.name()))
    throw new StadionError("Usage", `${command.name()} works only with the local cluster: remove --${flag}`);
  const other = program.getOptionValueSource("dataDir") === "cli" ? "data-dir" : inCluster && fileFlag;
  if (other) throw new StadionError("Usage", `--${other} and --${flag} select different clusters: specify only one`);
}

async function selectCluster(flags: ClusterFlags, command: Command, session: Session): Promise<void> {
  if (flags.kubeconfig === undefined && flags.context === undefined && !flags.inCluster) return;
  const { loadKubernetesCluster } = await import("./kubernetes-cluster.ts");
  session.kubernetes = await loadKubernetesCluster(flags, session.interrupted);
  if (command.getOptionValueSource("namespace") === "default")
    command.setOptionValue("namespace", session.kubernetes.namespace);
}

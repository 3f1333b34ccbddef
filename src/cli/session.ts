import { resolve } from "node:path";
import type { Readable, Writable } from "node:stream";
import { InvalidArgumentError, Option } from "commander";
import type { AgentPort } from "#local/agent.ts";
import { agentSocket, type Connection, connect } from "#local/connection.ts";
import { stadionAt } from "#operations/hints.ts";
import { systemClock } from "#runtime/clock.ts";
import { collected } from "./arguments.ts";
import { compileTemplate } from "./json-path-template.ts";
import type { KubernetesCluster } from "./kubernetes-cluster.ts";
import { OUTPUT_FORMATS, type OutputFormat, type Terminal } from "./output.ts";

/** The standard streams, for commands that connect them to a game server. */
export interface Stdio {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: Writable & { readonly isTTY?: boolean };
  readonly stderr: Writable & { readonly isTTY?: boolean };
}

export interface SessionOptions {
  readonly terminal: Terminal;
  readonly stdio: Stdio;
  readonly interrupted: AbortSignal;
  readonly hurried: AbortSignal;
  readonly unread: AbortSignal;
  readonly divertSignals: DivertSignals;
  readonly dataDir: () => string;
  /** The client of a node agent's socket. */
  readonly agentAt: (socketPath: string) => AgentPort;
  readonly path: string;
}

/** Routes signals exclusively to `handler` until the returned function is called. */
export type DivertSignals = (handler: (signal: NodeJS.Signals) => void) => () => void;

/** Context shared by all commands. */
export class Session {
  readonly terminal: Terminal;
  readonly stdio: Stdio;
  /** Aborted by Ctrl-C or when standard output is closed. */
  readonly signal: AbortSignal;
  /** Aborted only by Ctrl-C. For commands that must continue after their output is closed. */
  readonly interrupted: AbortSignal;
  /** Aborted by a second Ctrl-C: about a second is left. */
  readonly hurried: AbortSignal;
  /** Aborted when standard output is closed. */
  readonly unread: AbortSignal;
  /** Lets a foreground child process receive Ctrl-C without interrupting the command. */
  readonly divertSignals: DivertSignals;
  /** The user's PATH, for resolving programs. */
  readonly path: string;
  /** Set when `--kubeconfig`, `--context` or `--in-cluster` selects a cluster other than the local one. */
  kubernetes: KubernetesCluster | undefined;
  readonly #dataDir: () => string;
  readonly #agentAt: (socketPath: string) => AgentPort;

  constructor(options: SessionOptions) {
    this.terminal = options.terminal;
    this.stdio = options.stdio;
    this.signal = AbortSignal.any([options.interrupted, options.unread]);
    this.interrupted = options.interrupted;
    this.hurried = options.hurried;
    this.unread = options.unread;
    this.divertSignals = options.divertSignals;
    this.path = options.path;
    this.#dataDir = options.dataDir;
    this.#agentAt = options.agentAt;
  }

  readonly warn = (warning: string): void => this.terminal.err(`Warning: ${warning}`);

  get dataDir(): string {
    return this.#dataDir();
  }

  /** Opens the connection to the running cluster; closed at the end of the command by `await using`. */
  connect(): Connection & AsyncDisposable {
    const connection = this.kubernetes
      ? { ...this.kubernetes.connect(), dataDir: this.dataDir }
      : connect(this.dataDir, systemClock);
    return { ...connection, [Symbol.asyncDispose]: () => connection.close() };
  }

  /** How a command for the same cluster starts, for hints. */
  get commandPrefix(): string {
    return this.kubernetes?.commandPrefix ?? stadionAt(this.dataDir);
  }

  /** The node agent of the data folder, running or not. */
  get agent(): AgentPort {
    return this.agentOf(this.dataDir);
  }

  agentOf(dataDir: string): AgentPort {
    return this.#agentAt(agentSocket(resolve(dataDir)));
  }

  outputOption(formats: readonly OutputFormat[] = OUTPUT_FORMATS): Option {
    return new Option("-o, --output <format>", "output format").choices(formats).default("table");
  }

  /** An output option that also accepts JSONPath. Throws `StadionError` for an invalid template. */
  templateOption(): Option {
    const option = this.outputOption([...OUTPUT_FORMATS, "jsonpath=TEMPLATE" as OutputFormat]);
    return option.argParser((text) => {
      if (text.startsWith("jsonpath=")) compileTemplate(text.slice("jsonpath=".length));
      else if (!OUTPUT_FORMATS.some((each) => each === text))
        throw new InvalidArgumentError(`Allowed choices are ${option.argChoices?.join(", ")}.`);
      return text;
    });
  }

  namespaceOption(): Option {
    return new Option("-n, --namespace <name>", "namespace").default("default");
  }

  /** May be given several times. */
  filesOption(what: string): Option {
    return new Option("-f, --filename <file>", `${what}, or a folder of them; - for standard input`).argParser(
      collected,
    );
  }
}

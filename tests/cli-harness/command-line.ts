/**
 * Runs the `stadion` CLI in this process, against the real API server on a real socket. Everything stops when the test
 * ends.
 */

import { PassThrough } from "node:stream";
import { onTestFinished } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import type { NodeUsage } from "#api/core/usage.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { runCommand } from "#cli/main.ts";
import { agonesAdmission } from "#extensions/admission.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import type { AgentContainer, AgentEndedPod, AgentIdentity, AgentPort } from "#local/agent.ts";
import type { Installation } from "#local/installation.ts";
import { openHttpListener } from "#local-kube/apiserver/testing/http-listener.ts";
import type { TestOptions, TestServer } from "#local-kube/apiserver/testing/test-server.ts";

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** A running command. */
export interface Running {
  /** The lines written so far. */
  readonly out: readonly string[];
  readonly err: readonly string[];
  readonly ended: Promise<CommandResult>;
  /** The standard streams, which only `console` and `exec` use. */
  readonly stdio: Readonly<Record<"stdin" | "stdout" | "stderr", PassThrough>>;
  ctrlC(): void;
  /** Closes its output. */
  stopReading(): void;
}

/** A node agent with scripted responses. */
export class FakeAgent implements AgentPort {
  running: AgentIdentity | undefined;
  processes: readonly AgentContainer[] = [];
  ended: readonly AgentEndedPod[] = [];
  sample: NodeUsage = {
    sampledAt: 0,
    windowMs: 3000,
    host: { totalBytes: 2 ** 33, availableBytes: 2 ** 32, isLow: false },
    containers: [],
  };
  /** Accepts connections but never responds. */
  isSilent = false;
  readonly identity = async () => {
    if (this.isSilent) throw Object.assign(new Error("no answer"), { code: "AgentSilent" });
    return this.running;
  };
  readonly containers = async () => this.processes;
  readonly endedPods = async () => this.ended;
  readonly usage = async () => this.sample;
  readonly matches = async () => [];
  readonly stop = async () => {
    this.running = undefined;
  };
}

export interface CommandLine {
  readonly server: TestServer;
  readonly client: Client;
  readonly dataDir: string;
  readonly agent: FakeAgent;
  /** Runs a command to completion. A string is split at spaces. */
  run(command: string | readonly string[]): Promise<CommandResult>;
  /** Like `run`, on a terminal whose user gives this reply to a question. */
  runAndReply(command: string, reply: string): Promise<CommandResult>;
  start(command: string | readonly string[]): Running;
}

const definitions = buildCustomResourceDefinitions() as unknown as readonly JsonObject[];
const admission = [agonesAdmission({ gates: featureGates(), version: "1.2.3" })];

const INSTALLATION = {
  version: "1.2.3",
  controlPlane: "",
  nodeAgent: "",
  wrapper: "/stadion/dist/wrap.mjs",
  sdkServer: "",
  agentBuild: "1-0",
  quickStart: "",
  simpleGameServer: "",
};

/** On a cluster without nodes and controllers. */
export async function openCommandLine(options: TestOptions = {}): Promise<CommandLine> {
  const { server, socketPath, folder: dataDir } = await openHttpListener({ admission, definitions, ...options });
  const transport = httpTransport({ socketPath });
  onTestFinished(() => transport.close());
  const client = createClient(transport);
  const agent = new FakeAgent();
  const start = (command: string | readonly string[]) =>
    startCommand(["--data-dir", dataDir, ...words(command)], agent);
  const runAndReply = (command: string, reply: string) =>
    startCommand(["--data-dir", dataDir, ...words(command)], agent, {}, reply).ended;
  return { server, client, dataDir, agent, start, runAndReply, run: (command) => start(command).ended };
}

/** Runs a command line as a user types it. */
export function startCommand(
  command: string | readonly string[],
  agent: AgentPort = new FakeAgent(),
  installation: Partial<Installation> = {},
  reply?: string,
): Running {
  const [out, err]: [string[], string[]] = [[], []];
  const interrupt = new AbortController();
  const unread = new AbortController();
  const stdio = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() };
  const code = runCommand(words(command), {
    terminal: {
      out: (text) => out.push(...text.split("\n")),
      err: (text) => err.push(...text.split("\n")),
      ...(reply !== undefined && {
        ask: async (prompt: string) => {
          err.push(prompt + reply);
          return reply;
        },
      }),
    },
    stdio,
    interrupted: interrupt.signal,
    hurried: new AbortController().signal,
    unread: unread.signal,
    divertSignals: () => () => {},
    installation: { ...INSTALLATION, ...installation },
    agentAt: () => agent,
    path: "/usr/bin:/bin",
    defaultDataDir: "/nowhere/.stadion",
  });
  return {
    out,
    err,
    stdio,
    ended: code.then((code) => ({ code, out: out.join("\n"), err: err.join("\n") })),
    ctrlC: () => interrupt.abort(new Error("interrupted")),
    stopReading: () => unread.abort(new Error("unread")),
  };
}

const words = (command: string | readonly string[]): readonly string[] =>
  typeof command === "string" ? command.split(" ") : command;

/** A GameServer manifest. */
export const gameServer = (name: string, labels: Readonly<Record<string, string>> = {}): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { name, namespace: "default", labels },
  spec: gameServerSpec,
});

export const gameServerSpec = {
  ports: [{ name: "default", containerPort: 7654 }],
  template: { spec: { containers: [{ name: "game", image: "game:1" }] } },
};

export const fleetManifest = (name: string, replicas: number) => ({
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: { name },
  spec: { replicas, template: { spec: gameServerSpec } },
});

export const autoscalerManifest = (name: string, fleetName: string): FleetAutoscaler => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name, namespace: "default" },
  spec: { fleetName, policy: { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 10 } } },
});

/** The `sdk-server` program. It is also the entry point of the script that the SDK image loads. */
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { createClient } from "#kube/api-client.ts";
import { isInCluster } from "#kube/config/in-cluster.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { PortInUseError } from "#net/grpc/listener.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { type Config, ConfigError } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import { levelLogger } from "#sdkserver/level-logger.ts";
import type { EarlySdkPorts } from "#sdkserver/listeners.ts";
import { runSidecar, SIDECAR_CONNECTIONS } from "#sdkserver/sidecar/sidecar.ts";
import { clusterAccess } from "./cluster-access.ts";
import { isSettingError, runProgram } from "./program.ts";
import { SDK_SERVER } from "./settings-sdk-server.ts";
import { logStartup } from "./startup-log.ts";

type Settings = Config<typeof SDK_SERVER.options>;

const DEFAULT_INTERVAL_MS = 500;

async function main(config: Settings, early: EarlySdkPorts | undefined): Promise<void> {
  // The first signal waits for the game to finish. The second stops immediately.
  const [terminating, forced] = [new AbortController(), new AbortController()];
  // "disconnect" means that a parent process with an IPC channel has exited.
  for (const signal of ["SIGINT", "SIGTERM", "disconnect"] as const)
    process.on(signal, () => (terminating.signal.aborted ? forced : terminating).abort());
  await clock.sleep(config.delay * 1000);
  try {
    if (config.local || config.test) await local(config, terminating.signal);
    else await sidecar(config, early, terminating.signal, forced.signal);
  } catch (error) {
    throw error instanceof PortInUseError ? portTaken(error, config) : error;
  }
}

/** Adds the name of the flag to change. */
function portTaken({ port, message }: PortInUseError, { grpcPort, httpPort }: Settings): ConfigError {
  const flag = port === grpcPort ? "--grpc-port" : port === httpPort ? "--http-port" : "--health-port";
  return new ConfigError([`${message}: stop that process, or choose another port with ${flag} (0 picks a free port)`]);
}

async function local(config: Settings, signal: AbortSignal): Promise<void> {
  const { runLocalMode } = await import("#sdkserver/standalone/local-mode.ts");
  await runLocalMode(
    {
      file: config.file,
      ...(!config.local && { expected: config.test.split(",").map((name) => name.trim()) }),
      sdkName: config.sdkName,
      timeoutMs: config.timeout * 1000,
      gates: parseFeatureGates(config.featureGates),
      host: config.address,
      allowedHosts: config.sdkAllowedHosts,
      grpcPort: config.grpcPort,
      httpPort: config.httpPort,
      logLevel: config.logLevel,
      clock,
      write: (line) => process.stdout.write(`${line}\n`),
    },
    signal,
  );
}

async function sidecar(
  config: Settings,
  early: EarlySdkPorts | undefined,
  terminating: AbortSignal,
  forced: AbortSignal,
): Promise<void> {
  const { gameserverName: name, podNamespace: namespace } = config;
  const missing = [
    ...(name ? [] : ["--gameserver-name is required"]),
    ...(namespace ? [] : ["--pod-namespace is required"]),
  ];
  if (missing.length > 0) throw new ConfigError([...missing, "to run without a cluster, use --local"]);
  const gates = parseFeatureGates(config.featureGates);
  const log = levelLogger(
    createLogger({ source: "sdk-server", level: "trace" }).child({ gsKey: `${namespace}/${name}` }),
    config.logLevel,
  );
  logStartup(log, "Starting sdk sidecar", config, gates);
  // OpenSSL parses the root certificates at the first connection, even if that trusts only the Pod's CA.
  if (!config.kubeconfig && isInCluster({ env: process.env, clock })) process.env.SSL_CERT_FILE = "/dev/null";
  const access = await clusterAccess(config.kubeconfig, clock);
  const transport = httpsTransport(access, { connections: SIDECAR_CONNECTIONS });
  try {
    await runSidecar(
      {
        namespace,
        name,
        gates,
        maxListItems: config.maxListItems,
        intervalMs: config.requestRateLimit ?? config.requestsRateLimit ?? DEFAULT_INTERVAL_MS,
        host: config.address,
        allowedHosts: config.sdkAllowedHosts,
        grpcPort: config.grpcPort,
        httpPort: config.httpPort,
        early,
        healthPort: config.healthPort,
        outlivesSignal: config.gracefulTermination && !gates.SidecarContainers,
        stateFile: config.stateFile,
        client: createClient(transport),
        clock,
        log,
      },
      terminating,
      forced,
    );
  } finally {
    await transport.close();
  }
}

/** True in local mode, which writes human-readable output instead of JSON. */
const isLocal = (argv: readonly string[]): boolean => argv.some((word) => /^--(local|test)\b/.test(word));

/** When launched as a `stadion` subcommand, it uses the CLI's error format and exit codes. */
const COMMAND = "stadion sdk-server";
const isCommand = process.argv[1] === COMMAND;

function endAsCommand(error: unknown): void {
  const isFile = error instanceof Error && "code" in error && error.code === "GameServerFile";
  if (isSettingError(error) || isFile) process.exitCode = 2;
}

/** Runs the program and exits. `early` has the ports that the image has opened already. */
export function runSdkServer(early?: EarlySdkPorts): void {
  runProgram(
    isCommand ? { ...SDK_SERVER, name: COMMAND } : SDK_SERVER,
    (config) => main(config, early),
    isCommand ? endAsCommand : () => {},
    (argv) => isCommand || isLocal(argv),
  );
}

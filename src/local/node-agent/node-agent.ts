/** The local node agent. It runs game servers as processes and hosts their SDK servers. */

import { join, resolve } from "node:path";
import { SIDECAR_NAME } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { batchedTransport } from "#kube/transport/batched-transport.ts";
import { heldTransport } from "#kube/transport/held-transport.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { createNodeAgent } from "#local-kube/node/agent.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { createProcessHost } from "#local-kube/node/process/create-process-host.ts";
import type { AllowedHosts } from "#net/http/allowed-hosts.ts";
import { socketTarget } from "#net/http/local-socket.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { ConfigError } from "#runtime/config.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { informerSource, trimGameServer } from "#sdkserver/game-server-source.ts";
import { createSdkServers } from "#sdkserver/shared-server.ts";
import type { Installation } from "../installation.ts";
import { readNodeName, saveNodeName } from "../node-name.ts";
import { followDevelopmentServers } from "./development-servers.ts";
import { clusterImages } from "./image-resolver.ts";
import { matchFacts } from "./match-facts.ts";
import { gameUsage } from "./memory-limits.ts";
import { describeNode, type NodeSettings } from "./node-settings.ts";
import { gameServerPortEnvironment, serverOf } from "./port-environment.ts";
import { withRequestedPorts } from "./requested-sdk-ports.ts";
import { serverFacts } from "./server-facts.ts";

/** Node.js itself passes on SYSTEMROOT, TEMP, USERPROFILE and a few more. */
const WINDOWS_VARIABLES = ["APPDATA", "LOCALAPPDATA", "ComSpec", "PATHEXT", "ProgramData", "ProgramFiles", "TMP"];
/** The variables that containers inherit from the agent. */
const INHERITED = [
  "PATH",
  "HOME",
  "USER",
  "LANG",
  "TZ",
  "TMPDIR",
  ...(process.platform === "win32" ? WINDOWS_VARIABLES : []),
];

export interface LocalAgentOptions extends NodeSettings {
  readonly dataDir: string;
  readonly nodeName?: string;
  readonly minSdkPort: number;
  readonly maxSdkPort: number;
  readonly sdkAllowedHosts?: AllowedHosts;
  readonly installation: Installation;
  /** The agent's arguments. A supervisor compares them with its own before it adopts the agent. */
  readonly settings: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** When it aborts, the agent stops its game servers and then exits. */
  readonly stopGames: AbortSignal;
  readonly log: Logger;
}

/** Runs until `signal` aborts, which leaves the game servers running. */
export async function runNodeAgent(config: LocalAgentOptions, signal: AbortSignal): Promise<void> {
  const { installation, env, log } = config;
  const portRange = { first: config.minSdkPort, last: config.maxSdkPort };
  if (portRange.last <= portRange.first)
    throw new ConfigError([`--max-sdk-port must be above --min-sdk-port ${portRange.first}, but is ${portRange.last}`]);
  const dataDir = resolve(config.dataDir);
  const nodeName = config.nodeName ?? (await readNodeName(dataDir));
  await saveNodeName(dataDir, nodeName).catch((error: unknown) => log.warn({ error }, "Failed to save the node name"));
  const stop = new AbortController();
  void aborted(signal).then(() => stop.abort());
  const socketPath = join(dataDir, "agent.sock");
  aborted(config.stopGames)
    .then(() => createAgentClient(socketPath).stop("none"))
    .catch(() => stop.abort());

  const apiSocket = join(dataDir, "api.sock");
  const transport = httpTransport(socketTarget(apiSocket));
  // The agent outlives the control plane, so its requests wait for the next one.
  const held = heldTransport(transport, { socketPath: apiSocket, clock, until: stop.signal });
  const client = createClient(batchedTransport(held));
  const gameServers = createInformer(client, GAMESERVERS, { clock, log, transform: trimGameServer });
  const recorder = createEventRecorder(client, { component: "gameserver-sidecar", clock, log });
  const sdkServers = createSdkServers({
    source: informerSource(gameServers),
    client,
    recorder,
    portRange,
    allowedHosts: config.sdkAllowedHosts,
    clock,
    log,
  });
  const developmentServers = followDevelopmentServers({ gameServers, client, dataDir, clock, log });
  const images = clusterImages({
    client,
    dataDir,
    simpleGameServer: installation.simpleGameServer,
    wrapper: installation.wrapper,
    nodeAddress: config.nodeAddress,
    serverOf: (pod) => serverOf(pod, gameServers.lister, client),
    clock,
    log,
  });

  const agent = createNodeAgent({
    client,
    nodeName,
    ...describeNode(config),
    stateFolder: join(dataDir, "node"),
    socketPath,
    images,
    handlers: new Map([[SIDECAR_NAME, withRequestedPorts(sdkServers.start, recorder)]]),
    host: createProcessHost({ clock, log }),
    clock,
    log,
    version: installation.version,
    build: installation.agentBuild,
    settings: config.settings,
    baseEnvironment: Object.fromEntries(INHERITED.flatMap((name) => (env[name] ? [[name, env[name]]] : []))),
    environmentFor: gameServerPortEnvironment(gameServers.lister, client),
    describeServer: serverFacts(gameServers),
    watchMatches: matchFacts(gameServers, clock),
    usage: gameUsage(client, clock),
    prepared: () => Promise.all([gameServers.ready(), images.runnable.ready()]),
    onStop: () => stop.abort(),
    tryClose: sdkServers.tryClose,
  });

  try {
    const running = runGroups(
      [[gameServers, images.runnable, recorder].map(withoutWaiting), [agent, developmentServers]],
      stop.signal,
      log,
    );
    // Preload the SDK server while the control plane is starting.
    clock.after(0, () => void sdkServers.load());
    await running;
  } finally {
    await transport.close();
  }
}

/** Drops `ready`, so that the Node registers while the caches fill. Pods wait for them through `prepared`. */
const withoutWaiting = (runnable: Runnable): Runnable => ({
  name: runnable.name,
  run: (signal) => runnable.run(signal),
});

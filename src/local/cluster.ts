/** Starts and stops a cluster on this machine. The CLI and the library are both clients of this module. */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { parseQuantity } from "#api/meta/quantity.ts";
import type { PortRange } from "#api/stadion/port-range.ts";
import { usesNamedPipes } from "#net/http/local-socket.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock } from "#runtime/clock.ts";
import { otlpEndpointIn } from "#runtime/otlp-endpoint.ts";
import type { AgentPort } from "./agent.ts";
import { connect } from "./connection.ts";
import { apiToken } from "./control-plane/api-token.ts";
import { type DataFolder, openDataFolder, writeKubeconfig } from "./data-folder.ts";
import type { ClusterEvent } from "./events.ts";
import type { Installation } from "./installation.ts";
import type { NodeSettings } from "./node-agent/node-settings.ts";
import { sdkPortsBeside } from "./sdk-ports.ts";
import { DEFAULT_ALLOCATOR_PORT, DEFAULT_METRICS_PORT, PREFER_DEFAULT_PORT } from "./service-endpoints.ts";
import { Supervisor } from "./supervisor/supervisor.ts";
import { AgentHandover } from "./upgrade/agent-handover.ts";
import { refuseOldAgent } from "./upgrade/old-agent.ts";

export interface ClusterOptions {
  readonly installation: Installation;
  readonly dataDir: string;
  /** Client of the data folder's node agent. */
  readonly agent: AgentPort;
  /** 0 chooses a free port. */
  readonly apiPort: number;
  /** For this port and the next, 0 chooses a free port. By default each has its usual port if that is free. */
  readonly allocatorPort?: number;
  readonly metricsPort?: number;
  /** Default: 127.0.0.1. Any address but loopback turns on mTLS. */
  readonly allocatorAddress?: string;
  readonly allocatorMtls?: boolean;
  readonly allocatorTokens?: boolean;
  readonly allocatorAllowedHosts?: string;
  readonly allocatorClientPermissions?: string;
  readonly matchHistoryLimit?: number;
  /** Exports spans as the `OTEL_*` variables of `env` say. Those alone may be meant for the caller's own program. */
  readonly tracing?: boolean;
  readonly gamePorts: PortRange;
  readonly sdkPorts?: PortRange;
  /** Comma-separated. */
  readonly sdkAllowedHosts?: string;
  readonly nodeAddress?: string;
  readonly nodeCpu?: string;
  readonly nodeMemory?: string;
  readonly featureGates?: string;
  /** Game servers stop if this process dies. By default they survive it. */
  readonly ephemeral?: boolean;
  /** Environment of the cluster's processes. */
  readonly env: NodeJS.ProcessEnv;
  readonly onEvent: (event: ClusterEvent) => void;
}

export interface Cluster {
  readonly folder: DataFolder;
  /**
   * Starts the processes. Resolves with the API's URL, or with `undefined` if the signal aborts first. Call `stop` afterwards,
   * unless it rejects.
   */
  start(signal: AbortSignal): Promise<string | undefined>;
  /** Writes the kubeconfig, and resolves once servers can be allocated or the signal aborts. */
  ready(url: string, signal: AbortSignal): Promise<void>;
  stop(options?: { readonly keepServers?: boolean; readonly hurried?: AbortSignal }): Promise<void>;
}

/** Validates the options and locks the data folder. Throws `StadionError`. */
export async function openCluster(options: ClusterOptions): Promise<Cluster> {
  const { installation, gamePorts, apiPort, allocatorPort, metricsPort, onEvent } = options;
  const warn = (message: string): void => onEvent({ type: "warning", message });
  const sdkPorts = sdkPortsBeside(gamePorts, options.sdkPorts);
  for (const [flag, { first, last }] of Object.entries({ "--game-ports": gamePorts, "--sdk-ports": sdkPorts }))
    for (const [name, port = 0] of Object.entries({ api: apiPort, allocator: allocatorPort, metrics: metricsPort }))
      if (first <= port && port <= last)
        warn(
          `--${name}-port ${port} is within ${flag} ${first}-${last}: a game server that gets this TCP port cannot use it.`,
        );
  const endpoint = options.tracing ? otlpEndpointIn(options.env) : undefined;
  if (endpoint && endpoint.state !== "on") throw new StadionError("Usage", `cannot turn tracing on: ${endpoint.why}`);
  if (options.nodeAddress !== undefined) await checkResolves(options.nodeAddress);
  // The control plane starts beside the agent's takeover, and would change the store. An agent that is silent now is checked there.
  refuseOldAgent(await options.agent.identity().catch(() => undefined));

  const folder = await openDataFolder(options.dataDir);
  // The agent may need the token before the control plane is up. The control plane reports a token that is unusable.
  if (usesNamedPipes()) await apiToken(folder.path).catch(() => {});
  if (folder.lostDatabase !== undefined)
    warn(
      `the cluster's database, ${folder.lostDatabase}, is missing. The cluster starts empty and stops any game servers left from before.`,
    );
  let hasStarted = false;
  // With 0, a restarted control plane keeps the port it had, even if the usual one has become free.
  const unlessSet = (usual: number): number =>
    hasStarted || (sdkPorts.first <= usual && usual <= sdkPorts.last) ? 0 : PREFER_DEFAULT_PORT;
  const supervisor = new Supervisor({
    ...options,
    folder,
    handover: new AgentHandover({
      dataDir: folder.path,
      node: () => nodeSettings(options),
      connect: () => connect(folder.path, systemClock),
    }),
    version: installation.version,
    agentBuild: installation.agentBuild,
    clock: systemClock,
    onRestarted: (address) => {
      writeKubeconfig(folder, address).catch((error: Error) =>
        warn(`cannot update ${folder.kubeconfig}: ${error.message}`),
      );
    },
    controlPlane: (port) => {
      folder.restoreToken();
      return commandLine(installation.controlPlane, {
        "data-dir": folder.path,
        "api-port": port,
        "allocator-port": allocatorPort ?? unlessSet(DEFAULT_ALLOCATOR_PORT),
        "allocator-address": options.allocatorAddress ?? "127.0.0.1",
        "allocator-mtls": options.allocatorMtls === true,
        "allocator-tokens": options.allocatorTokens === true,
        "allocator-allowed-hosts": options.allocatorAllowedHosts,
        "allocator-client-permissions": options.allocatorClientPermissions,
        "allocator-name": options.nodeAddress ?? "",
        "metrics-port": metricsPort ?? unlessSet(DEFAULT_METRICS_PORT),
        "match-history-limit": options.matchHistoryLimit,
        tracing: options.tracing === true,
        "min-port": gamePorts.first,
        "max-port": gamePorts.last,
        "feature-gates": options.featureGates,
        // Overrides a QUICK_START variable in the environment.
        "quick-start": "",
      });
    },
    nodeAgent: commandLine(installation.nodeAgent, {
      "data-dir": folder.path,
      "node-address": options.nodeAddress,
      "node-cpu": options.nodeCpu,
      "node-memory": options.nodeMemory,
      "min-sdk-port": sdkPorts.first,
      "max-sdk-port": sdkPorts.last,
      "sdk-allowed-hosts": options.sdkAllowedHosts,
      "feature-gates": options.featureGates,
      "stop-with-parent": options.ephemeral === true,
    }),
  });
  return {
    folder,
    start: (signal) => {
      onEvent({ type: "starting", dataDir: folder.path, isNew: folder.isNew });
      return supervisor.start(signal).catch((error: unknown) => {
        folder.discard();
        throw error;
      });
    },
    ready: async (url, signal) => {
      hasStarted = true;
      await writeKubeconfig(folder, url);
      await supervisor.started(signal);
    },
    stop: ({ keepServers = false, hurried } = {}) => supervisor.stop(keepServers, hurried),
  };
}

/** Like the agent, it takes a setting from the environment if there is no flag. */
function nodeSettings(options: ClusterOptions): NodeSettings {
  const { env, nodeAddress = env.NODE_ADDRESS, nodeCpu = env.NODE_CPU, nodeMemory = env.NODE_MEMORY } = options;
  return {
    nodeAddress,
    ...(nodeCpu && { nodeCpu: parseQuantity(nodeCpu) }),
    ...(nodeMemory && { nodeMemory: parseQuantity(nodeMemory) }),
  };
}

function commandLine(file: string, flags: Readonly<Record<string, string | number | boolean | undefined>>): string[] {
  return [
    file,
    ...Object.entries(flags).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`])),
  ];
}

/** A name without a dot belongs to the local network. If this machine cannot resolve it, players cannot either. */
async function checkResolves(address: string): Promise<void> {
  if (isIP(address) || address.includes(".")) return;
  await lookup(address).catch((cause: Error) => {
    throw new StadionError(
      "Usage",
      `--node-address must be an IP address or a host name, but ${JSON.stringify(address)} does not resolve (${cause.message})`,
      { cause },
    );
  });
}

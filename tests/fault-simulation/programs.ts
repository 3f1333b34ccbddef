/** Stadion's programs, from their own flags and wiring, on the simulated network. */
import type { ConnectRouter } from "@connectrpc/connect";
import type { Pipeline, PipelineOptions } from "#allocation/pipeline.ts";
import { RemoteEndpoint } from "#allocation/route/remote-endpoint.ts";
import { openAllocatorService } from "#allocation/serve/allocator-service.ts";
import { parseFeatureGates } from "#api/agones/feature-gates.ts";
import { createClient } from "#kube/api-client.ts";
import { createLeaderElector, LeadershipLost } from "#kube/runtime/leader-election.ts";
import { untilDeposed, WriteFence } from "#kube/runtime/write-fence.ts";
import type { RequestRate } from "#kube/transport/throttled-transport.ts";
import { wireControllers } from "#manager/controllers.ts";
import type { openDualProtocolServer } from "#net/connect/dual-protocol-server.ts";
import { type Config, type Options, readConfig } from "#runtime/config.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups, whileOpen } from "#runtime/runnable.ts";
import type { GameRuns } from "#sdkserver/runs/game-runs.ts";
import { SIDECAR_CONNECTIONS, wireSidecar } from "#sdkserver/sidecar/sidecar.ts";
import { restoredState, storedAsJson } from "#sdkserver/writes/stored-changes.ts";
import { configuredAllocator } from "../../src/bin/wiring/allocation.ts";
import { CONTROLLER_LEASE, controllerOptions } from "../../src/bin/wiring/controller.ts";
import { apiTransports } from "../../src/bin/wiring/kubernetes-surface.ts";
import { wireProcessor } from "../../src/bin/wiring/processor.ts";
import { ALLOCATOR, PROCESSOR } from "../../src/bin/wiring/settings-allocation.ts";
import { CONTROLLER } from "../../src/bin/wiring/settings-kubernetes.ts";
import { PORTS } from "./cluster-oracle.ts";
import { Link, type Network } from "./network.ts";
import type { Peer } from "./peers.ts";
import { connectToProcessor } from "./processor-connection.ts";
import type { Simulation } from "./simulation.ts";
import type { Process } from "./timeline.ts";

/** The chart's `numWorkers`. */
const WORKERS = 100;
/** The chart's limit for all replicas on a cluster without its priority levels. */
const WAITING_ALLOCATIONS = 40;
const NO_SOCKET = { port: 0, close: async (): Promise<void> => {} };

export interface Program {
  readonly process: Process;
  readonly link: Link;
  /** Rejects if the program fails. */
  readonly exited: Promise<void>;
}

function configOf<T extends Options>(options: T, rate: RequestRate, ...flags: string[]): Config<T> {
  const limits = [`--api-server-qps=${rate.perSecond}`, `--api-server-qps-burst=${rate.burst}`];
  return readConfig(options, {
    argv: ["--pod-namespace=default", `--num-workers=${WORKERS}`, ...limits, ...flags],
    env: {},
  });
}

function connect(network: Network, process: Process, config: Parameters<typeof apiTransports>[1], fence?: WriteFence) {
  const links = new Map<string, Link>();
  const { main, leases } = apiTransports(
    (connections, purpose) => links.getOrInsert(purpose, new Link(network, process, connections)).transport,
    config,
    { connections: WORKERS, fence, clock: process },
  );
  return {
    client: createClient(main),
    leases: createClient(leases),
    link: links.get("main") as Link,
    leaseLink: links.get("leases") as Link,
  };
}

const endpointsIn =
  ({ peers }: Simulation, process: Process): PipelineOptions["endpointsOf"] =>
  ({ allocationEndpoints = [] }) =>
    allocationEndpoints.map(
      (name) => new RemoteEndpoint(name, () => (peers.get(name) as Peer).connect(process), process),
    );

function ignoreLostLease(error: unknown): void {
  if (!(error instanceof LeadershipLost)) throw error;
}

export interface Allocator extends Program, Pick<Pipeline, "allocate" | "matches" | "checkApi"> {
  /** True once it would pass its readiness check. */
  ready: boolean;
  /** The handler of its HTTP listener, once it is ready. */
  serve?: Parameters<typeof openDualProtocolServer>[0];
}

export function startAllocator(simulation: Simulation, process: Process): Allocator {
  const { network, settings, processors } = simulation;
  const flags = [
    "--client-permissions=*=read+end",
    `--feature-gates=ProcessorAllocator=${settings.hasProcessor ?? false}`,
  ];
  const config = configOf(ALLOCATOR.options, settings.allocatorRate, ...flags);
  const { client, link } = connect(network, process, config);
  const common = { gates: parseFeatureGates(config.featureGates), clock: process, log };
  const pipeline = configuredAllocator(
    { ...config, maxWaitingAllocations: Math.floor(WAITING_ALLOCATIONS / settings.allocators) },
    {
      ...common,
      surface: { client },
      endpointsOf: endpointsIn(simulation, process),
      processors: {
        addresses: async () => Object.keys(processors),
        connect: (index) => connectToProcessor(process, processors[Number(index)] as Processor),
      },
    },
  );
  const listener = whileOpen("allocator service", () =>
    openAllocatorService(
      { ...pipeline, ...common, clientPermissions: config.clientPermissions, httpPort: 0 },
      async (serve) => {
        Object.assign(allocator, { serve, ready: true });
        return NO_SOCKET;
      },
    ),
  );
  const exited = runGroups([pipeline.runnables, [listener]], new AbortController().signal, log);
  const allocator: Allocator = { ...pipeline, process, link, exited, ready: false };
  return allocator;
}

export interface Processor extends Program {
  readonly leaseLink: Link;
  readonly routes: Promise<(router: ConnectRouter) => void>;
}

export function startProcessor(simulation: Simulation, process: Process): Processor {
  const config = configOf(PROCESSOR.options, simulation.settings.allocatorRate, "--leader-election");
  const { link, leaseLink, ...surface } = connect(simulation.network, process, config);
  const gates = parseFeatureGates(config.featureGates);
  const context = { surface, gates, endpointsOf: endpointsIn(simulation, process), clock: process, log };
  const routes = Promise.withResolvers<Awaited<Processor["routes"]>>();
  const exited = wireProcessor(config, context, async (served) => {
    routes.resolve(served);
    return NO_SOCKET;
  }).then(({ groups }) => runGroups(groups, new AbortController().signal, log));
  return { process, link, leaseLink, exited, routes: routes.promise };
}

export interface Controller extends Program {
  readonly leaseLink: Link;
  /** SIGTERM. */
  terminate(): void;
}

/** The process's name is its identity in the Lease. */
export function startController({ network, settings }: Simulation, process: Process): Controller {
  const config = configOf(
    CONTROLLER.options,
    settings.controllerRate,
    "--min-port=7000",
    `--max-port=${7000 + PORTS - 1}`,
  );
  const fence = new WriteFence(process);
  const { client, leases, link, leaseLink } = connect(network, process, config, fence);
  const lease = { namespace: config.podNamespace, name: CONTROLLER_LEASE, identity: process.name };
  const elector = createLeaderElector(leases, { ...lease, fence, clock: process, log });
  const { groups } = wireControllers({ ...controllerOptions(config), client, clock: process, log });
  const stop = new AbortController();
  const exited = untilDeposed(fence, runGroups([[elector], ...groups], stop.signal, log)).catch(ignoreLostLease);
  return { process, link, leaseLink, exited, terminate: () => stop.abort() };
}

export interface Sidecar extends Program {
  readonly runs: GameRuns;
}

/** The sidecar's state file, which outlives the process. */
export interface StateFile {
  content?: ReturnType<typeof storedAsJson>;
}

export function startSidecar(network: Network, process: Process, name: string, file: StateFile): Sidecar {
  const { timeline } = network;
  const link = new Link(network, process, SIDECAR_CONNECTIONS);
  const resumed = file.content !== undefined;
  const kept = restoredState(file.content);
  file.content = storedAsJson(kept);
  const { informer, recorder, runs } = wireSidecar({
    namespace: "default",
    name,
    client: createClient(link.transport),
    clock: process,
    log,
    intervalMs: 500,
    resumed,
    kept,
    keep: async (content) => {
      await process.sleep(timeline.around(3));
      file.content = storedAsJson(content);
    },
    random: timeline.random,
    reconnect: () => process.sleep(timeline.around(3)),
  });
  runs.session.start();
  return { process, link, runs, exited: runGroups([[informer, recorder]], new AbortController().signal, log) };
}

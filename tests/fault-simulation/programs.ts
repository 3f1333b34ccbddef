/** Stadion's programs, wired as in `src/bin/`, without their listeners. */

import type { Pipeline } from "#allocation/pipeline.ts";
import { RemoteEndpoint } from "#allocation/route/remote-endpoint.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { portRanges } from "#controllers/ports/port-range.ts";
import { createClient } from "#kube/api-client.ts";
import { createEventRecorder } from "#kube/runtime/event-recorder.ts";
import { createLeaderElector, LeadershipLost } from "#kube/runtime/leader-election.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { fencedTransport, untilDeposed, WriteFence } from "#kube/runtime/write-fence.ts";
import { EVENTS_ROUTE, routedTransport } from "#kube/transport/routed-transport.ts";
import { type RequestRate, throttledTransport } from "#kube/transport/throttled-transport.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { wireControllers } from "#manager/controllers.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted, type Runnable, runGroups } from "#runtime/runnable.ts";
import { informerSource, trimGameServer } from "#sdkserver/game-server-source.ts";
import { GameRuns } from "#sdkserver/runs/game-runs.ts";
import { SIDECAR_CONNECTIONS } from "#sdkserver/sidecar/sidecar.ts";
import { detectStalledWatch } from "#sdkserver/stalled-watch.ts";
import { restoredState, storedAsJson } from "#sdkserver/writes/stored-changes.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { Link, type Network } from "./network.ts";
import type { Peer } from "./peers.ts";
import type { Process } from "./timeline.ts";

/** The chart's `numWorkers`. */
const WORKERS = 100;
const EVENT_CONNECTIONS = 8;
/** Fewer ports than servers in the larger scenarios, so that nodes reuse numbers. */
const PORTS = { min: 7000, max: 7059 };
const POD_OPTIONS = { version: "0.0.0", sidecar: { image: "sdk", requestsRateLimit: "500ms" } };

export interface Program {
  readonly process: Process;
  readonly link: Link;
  /** Rejects if the program fails. */
  readonly exited: Promise<void>;
}

/** Each API group has its own rate limit, and Events also their own connections. */
function limited(network: Network, process: Process, link: Link, rate: RequestRate): Transport {
  const events = new Link(network, process, EVENT_CONNECTIONS);
  return routedTransport((route) =>
    throttledTransport((route === EVENTS_ROUTE ? events : link).transport, rate, process),
  );
}

export interface Allocator extends Program, Pick<Pipeline, "allocate" | "matches" | "checkApi"> {
  /** True once it would pass its readiness check. */
  ready: boolean;
}

/** The chart's limit for all replicas on a cluster without its priority levels. */
const WAITING_ALLOCATIONS = 40;

/** `peers` has the cluster behind each endpoint that a policy may name. */
export function startAllocator(
  network: Network,
  process: Process,
  rate: RequestRate,
  peers: ReadonlyMap<string, Peer>,
  replicas: number,
): Allocator {
  const link = new Link(network, process, WORKERS);
  const client = createClient(limited(network, process, link, rate));
  const { allocate, matches, checkApi, runnables } = wireAllocator({
    client,
    gates,
    maxApiWaits: Math.floor(WAITING_ALLOCATIONS / replicas),
    endpointsOf: ({ allocationEndpoints = [] }) =>
      allocationEndpoints.map(
        (name) => new RemoteEndpoint(name, () => (peers.get(name) as Peer).connect(process), process),
      ),
    clock: process,
    log,
  });
  const serving: Runnable = {
    name: "readiness",
    run: (signal) => {
      allocator.ready = true;
      return aborted(signal);
    },
  };
  const exited = runGroups([runnables, [serving]], new AbortController().signal, log);
  const allocator: Allocator = { process, link, exited, allocate, matches, checkApi, ready: false };
  return allocator;
}

export interface Controller extends Program {
  readonly leaseLink: Link;
  /** SIGTERM. */
  terminate(): void;
}

/** The process's name is its identity in the Lease. */
export function startController(network: Network, process: Process, rate: RequestRate): Controller {
  const [link, leaseLink] = [new Link(network, process, WORKERS), new Link(network, process, 1)];
  const fence = new WriteFence(process);
  const elector = createLeaderElector(createClient(leaseLink.transport), {
    namespace: "default",
    name: "controller",
    identity: process.name,
    fence,
    clock: process,
    log,
  });
  const { groups } = wireControllers({
    client: createClient(fencedTransport(limited(network, process, link, rate), fence)),
    gates,
    ranges: portRanges(PORTS),
    workers: WORKERS,
    pod: POD_OPTIONS,
    clock: process,
    log,
  });
  const stop = new AbortController();
  const exited = untilDeposed(fence, runGroups([[elector], ...groups], stop.signal, log)).catch((error: unknown) => {
    if (!(error instanceof LeadershipLost)) throw error;
  });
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
  const client = createClient(link.transport);
  const common = { namespace: "default", clock: process, log };
  const fieldSelector = `metadata.name=${name}`;
  const informer = createInformer(client, GAMESERVERS, { ...common, fieldSelector, transform: trimGameServer });
  const recorder = createEventRecorder(client, { ...common, component: "gameserver-sidecar" });
  const resumed = file.content !== undefined;
  const kept = restoredState(file.content);
  file.content = storedAsJson(kept);
  const runs = new GameRuns({
    ...common,
    name,
    source: informerSource(informer),
    writer: detectStalledWatch(client, informer, process),
    recorder,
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

/** Regions with the real controllers and several allocator replicas, on fake clocks, for the real client to call. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished } from "vitest";
import { overloaded } from "#allocation/failure.ts";
import type { Handler } from "#allocation/matches/service.ts";
import { type Allocate, type Outcome, refused } from "#allocation/outcome.ts";
import { pipelineToProcessor } from "#allocation/pipeline.ts";
import { clientContext } from "#allocation/route/client-secret.ts";
import type { ClusterOptions } from "#allocation/route/cluster-monitor.ts";
import { RemoteConnection } from "#allocation/route/remote-connection.ts";
import { RemoteEndpoint } from "#allocation/route/remote-endpoint.ts";
import { AccessReport } from "#allocation/serve/access-report.ts";
import { TokenStore } from "#allocation/serve/token-store.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { createClaimController } from "#controllers/allocation/claim-controller.ts";
import { createLoadController } from "#controllers/allocation/load-controller.ts";
import { decideAllocationStatus } from "#diagnosis/allocations/decide-allocation-status.ts";
import { listObjects, snapshotOf } from "#diagnosis/allocations/snapshot.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import type { AllocationStatus } from "#rules/allocation/allocation-status.ts";
import type { CallResult } from "#rules/allocation/recent-requests.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import { requestOf } from "#tests/controller-harness/allocation.ts";
import { inState, withFleet } from "#tests/controller-harness/arena.ts";
import { callFor } from "#tests/controller-harness/calls.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import type { World } from "#tests/controller-harness/world.ts";
import { openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { MTLS } from "./clusters.ts";

const REPLICAS = 3;

/** A real probe takes real time, so it would time out whenever the fake clock runs ahead, and the region would count as down. */
class UnprobedEndpoint extends RemoteEndpoint {
  override async probe(): Promise<number> {
    return 1;
  }
}

export class Region {
  readonly world: World;
  /** Its load balancer, which sends each request to the next replica. It needs a token. */
  url = "";
  /** For other clusters. */
  peerAddress = "";
  /** The results that the metric of calls has counted. */
  readonly counted: CallResult[] = [];
  /** How many of the next requests are refused as overloaded. */
  overloads = 0;
  /** How many of the next responses are lost. */
  losses = 0;
  /** Closes its load balancer. */
  disconnect = (): void => {};
  #replica: Allocate | undefined;

  constructor(world: World) {
    this.world = world;
  }

  static async open(seed: number): Promise<Region> {
    const region = new Region(await withFleet(fleetOf("arena", 1), { seed, endings: true }));
    await region.#start();
    return region;
  }

  async status(): Promise<AllocationStatus> {
    const { api, clock } = this.world;
    const objects = {
      ...(await listObjects(api.client, { namespaces: ["default"] })),
      records: await this.world.all(GAMESERVERRECORDS),
    };
    return decideAllocationStatus(snapshotOf(objects, false, clock.now()));
  }

  /** Makes one call with `loadSeconds`, which no game answers. */
  async allocateWithLoad(): Promise<void> {
    let hasEnded = false;
    const call = this.#allocate({ loadSeconds: 2 }).finally(() => {
      hasEnded = true;
    });
    while (!hasEnded) await this.world.pass(500, 100);
    expect(await call).toMatchObject({ failure: { info: { reason: "LOAD_TIMEOUT" } } });
  }

  /** Opens a world, and asks for it on another server. */
  async joinUnavailableWorld(): Promise<void> {
    const send = async (spec: GameServerAllocationSpec) =>
      (await Promise.all([this.#allocate({ exclusiveKey: "hall", ...spec }), this.world.pass(1000, 50)]))[0];
    await send({});
    const excludeServers = inState(await this.world.servers(), "Allocated").map(({ metadata }) => metadata.name ?? "");
    expect(await send({ excludeServers })).toMatchObject({ failure: { info: { reason: "WORLD_UNAVAILABLE" } } });
  }

  #allocate(spec: GameServerAllocationSpec): Promise<Outcome> {
    const request = { ...requestOf(spec), metadata: { namespace: "default" } };
    return (this.#replica as Allocate)(request, callFor(request, this.world.clock));
  }

  async #start(): Promise<void> {
    const { api, clock, gates, recorder } = this.world;
    const endpointsOf: ClusterOptions["endpointsOf"] = ({ allocationEndpoints = [], serverCa }, secret) => {
      const open = (url: URL) => new RemoteConnection(url, clientContext(secret, serverCa), clock);
      return allocationEndpoints.map((address) => new UnprobedEndpoint(address, open, clock));
    };
    const shared = { client: api.client, gates, endpointsOf, clock, log };
    const processor = wireAllocator({ ...shared, isProcessor: true });
    const store = new TokenStore(api.client, shared);
    const gameServers = createInformer(api.client, GAMESERVERS, shared);
    const claims = createClaimController({ ...shared, informers: { gameServers }, recorder, workers: 1 });
    const loads = createLoadController({ ...shared, informers: { gameServers }, recorder, workers: 1 });
    const allocate: Allocate = async (request, call) =>
      this.overloads-- > 0 ? refused(overloaded("requests")) : processor.allocate(request, call);
    const join: Handler<"joinMatch"> = (request, call) => processor.matches("joinMatch", request, call);
    const countCall = (result: CallResult): void => void this.counted.push(result);
    const replicas = Array.from({ length: REPLICAS }, () =>
      pipelineToProcessor({ name: "processor", run: aborted, allocate, join }, { ...shared, countCall }),
    );
    this.#run([
      store,
      gameServers,
      claims,
      loads,
      ...processor.runnables,
      ...replicas.flatMap(({ runnables }) => runnables),
    ]);
    this.#replica = replicas[0]?.allocate;
    await this.world.pass(1000);
    const ports: number[] = [];
    for (const { allocate, onRejected } of replicas) {
      const report = new AccessReport({ onRejected, clock, log });
      ports.push((await openTestService(allocate, { tokens: { store }, report, clock })).port);
      this.peerAddress ||= `127.0.0.1:${(await openTestService(allocate, { tls: MTLS, clock })).port}`;
    }
    await this.#balance(ports);
  }

  #run(runnables: readonly Runnable[]): void {
    const stop = new AbortController();
    for (const runnable of runnables) void runnable.run(stop.signal);
    onTestFinished(() => stop.abort());
  }

  async #balance(ports: readonly number[]): Promise<void> {
    let turn = 0;
    const server = createServer((from, to) => {
      const { method, url: path, headers } = from;
      const target = { host: "127.0.0.1", port: ports[turn++ % ports.length], method, path, headers, agent: false };
      const onward = request(target, (response) => {
        if (response.statusCode === 200 && this.losses-- > 0)
          return void to.destroy(response.resume().errored ?? undefined);
        response.pipe(to.writeHead(response.statusCode ?? 0, response.headers));
      });
      from.pipe(onward.on("error", () => to.destroy()));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    this.disconnect = () => server.close().closeAllConnections();
    onTestFinished(this.disconnect);
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
}

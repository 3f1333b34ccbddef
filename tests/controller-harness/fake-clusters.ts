/** An allocator whose other clusters are scripted, on a real API server and a fake clock. */
import { create } from "@bufbuild/protobuf";
import { Registry } from "@prometheus-io/client";
import { onTestFinished } from "vitest";
import { failure, NO_SERVER, overloaded, Refusal } from "#allocation/failure.ts";
import { allocated, chain, failed, type Outcome, refused } from "#allocation/outcome.ts";
import { TEST_NAMESPACE } from "#allocation/protocol/test-allocation.ts";
import { createClusterMetrics } from "#allocation/report/cluster-metrics.ts";
import { NotServing } from "#allocation/route/endpoint-health.ts";
import { multiCluster } from "#allocation/route/multi-cluster.ts";
import type { Endpoint } from "#allocation/route/remote-endpoint.ts";
import type { GameServerAllocationSpec, GameServerAllocationStatus } from "#api/allocation/gameserverallocation.ts";
import { SECRETS } from "#api/core/resources.ts";
import {
  GAMESERVERALLOCATIONPOLICIES,
  type GameServerAllocationPolicy,
  REGION_LABEL,
} from "#api/multicluster/gameserverallocationpolicy.ts";
import type { Client } from "#kube/client.ts";
import {
  type AllocationRequest,
  type AllocationResponse,
  AllocationResponseSchema,
} from "#proto/gen/allocation/allocation_pb.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openAllocationWorld, requestOf } from "./allocation.ts";
import { type CallError, type CallOptions, sender } from "./calls.ts";

/**
 * `hanging` and `failing` pass their probes, and `unwritable` hangs only when a server matches.
 * `overloaded` refuses at two thirds of the time that it is told.
 */
export type Behavior =
  | "working"
  | "empty"
  | "overloaded"
  | "invalid"
  | "refusing"
  | "silent"
  | "not serving"
  | "hanging"
  | "failing"
  | "unwritable";

export class FakeEndpoint implements Endpoint {
  readonly address: string;
  honorsKeys = true;
  behavior: Behavior = "working";
  /** The time that a working call takes. */
  delayMs = 0;
  probes = 0;
  readonly calls: { readonly request: AllocationRequest; readonly timeoutMs: number }[] = [];
  readonly #clock: Clock;

  constructor(address: string, clock: Clock) {
    this.address = address;
    this.#clock = clock;
  }

  async probe(): Promise<number> {
    this.probes++;
    await this.connect(1000);
    if (this.behavior === "not serving") throw new NotServing("it cannot reach its API server");
    return 20;
  }

  async connect(timeoutMs: number): Promise<void> {
    if (this.behavior === "silent") await this.#clock.sleep(Math.min(timeoutMs, 5000));
    else if (this.behavior !== "refusing") return;
    throw new Refusal(failure("Unavailable", `cannot connect to ${this.address}`));
  }

  async allocate(
    request: AllocationRequest,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Outcome<AllocationResponse>> {
    const isTest = request.namespace === TEST_NAMESPACE;
    const unmatched = this.behavior === "working" || this.behavior === "unwritable";
    const behavior = isTest && unmatched ? "empty" : this.behavior === "unwritable" ? "hanging" : this.behavior;
    if (!isTest) this.calls.push({ request, timeoutMs });
    const waitMs = request.waitSeconds * 1000;
    const times = { hanging: 1e9, overloaded: (timeoutMs * 2) / 3, empty: waitMs, working: this.delayMs };
    const ms = times[behavior as keyof typeof times];
    if (ms) await this.#clock.sleep(ms, signal);
    if (behavior === "empty") return refused(failure("ResourceExhausted", NO_SERVER));
    if (behavior === "overloaded") return refused(overloaded("requests"));
    if (behavior === "invalid") return refused(failure("Invalid", "invalid", { status: overloaded("").status }));
    if (behavior === "failing") return failed(failure("Internal", "write lost"), true);
    return allocated(create(AllocationResponseSchema, { gameServerName: "server", source: this.address }));
  }

  disconnect(): void {}
}

/** The name is also the cluster's name, region and endpoint. `local` has no endpoint. */
export function policyOf(name: string, priority: number, namespace = "default"): GameServerAllocationPolicy {
  const remote = name !== "local" && { allocationEndpoints: [name], secretName: "client" };
  return {
    apiVersion: "multicluster.agones.dev/v1",
    kind: "GameServerAllocationPolicy",
    metadata: { name, namespace, labels: { [REGION_LABEL]: name } },
    spec: { priority, weight: 1n, connectionInfo: { clusterName: name, namespace: "default", ...remote } },
  };
}

export interface Result {
  /** The source of the server, or else the state or the error's code. */
  readonly outcome: string;
  readonly ms: number;
  readonly status?: GameServerAllocationStatus | undefined;
  readonly error?: CallError;
}

/** Policies for these clusters, in order of priority, and one replica. */
export async function openFakeClusters(names: readonly string[], wrap = (client: Client): Client => client) {
  const world = await openAllocationWorld();
  const { clock, random } = world;
  const { client } = world.api;
  const endpoints = new Map<string, FakeEndpoint>();
  const endpoint = (name: string) => endpoints.getOrInsertComputed(name, () => new FakeEndpoint(name, clock));
  await client.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: "default", name: "client" },
  });
  for (const [priority, name] of names.entries())
    await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf(name, priority));

  const startReplica = async (replicaName: string) => {
    const registry = new Registry();
    const { engine } = await world.engine(wrap);
    const { route, monitor } = multiCluster(engine.keys, {
      client: wrap(client),
      endpointsOf: ({ allocationEndpoints = [] }) => allocationEndpoints.map(endpoint),
      metrics: { clusters: createClusterMetrics(registry) },
      replicaName,
      random,
      clock,
      log,
    });
    const allocate = chain([route], engine.allocate);
    const stopping = new AbortController();
    const running = monitor.run(stopping.signal);
    onTestFinished(() => stopping.abort());
    await clock.advance(1000);
    /** Does not advance the clock. The deadline is three seconds by default. */
    const start = async (spec: GameServerAllocationSpec = {}, call: CallOptions = {}): Promise<Result> => {
      const started = clock.monotonic();
      const multiClusterSetting = { enabled: true, ...spec.multiClusterSetting };
      const request = { ...requestOf({ ...spec, multiClusterSetting }), metadata: { namespace: "default" } };
      const result = await sender(allocate, clock)(request, { timeoutMs: 3000, ...call }).then(
        ({ status }) => ({ outcome: status?.source || (status?.state ?? ""), status }),
        (error: CallError) => ({ outcome: error.code, error }),
      );
      return { ...result, ms: clock.monotonic() - started };
    };
    const send = async (...request: Parameters<typeof start>): Promise<Result> => {
      const result = start(...request);
      await world.settle();
      return world.until(result);
    };
    const stop = (): Promise<void> => {
      stopping.abort();
      return world.until(running);
    };
    return { allocate, start, send, registry, monitor, stop };
  };
  return { world, clock, client, endpoint, startReplica, ...(await startReplica("first")) };
}

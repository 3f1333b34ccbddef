/** In-process clusters and allocator services. Each ends with its test. */
import { onTestFinished } from "vitest";
import type { Call } from "#allocation/call.ts";
import type { ServeMatches } from "#allocation/matches/service.ts";
import { type Allocate, allocated, type Outcome, outcomeOfError } from "#allocation/outcome.ts";
import {
  type AllocatorService,
  type AllocatorServiceOptions,
  openAllocatorService,
} from "#allocation/serve/allocator-service.ts";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocation } from "#api/allocation/gameserverallocation.ts";
import type { Client } from "#kube/client.ts";
import { allocationResponse } from "#rules/allocation/response.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { type Runnable, runGroups } from "#runtime/runnable.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { gates, openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

export function runDuringTest(...runnables: readonly Runnable[]): void {
  const stop = new AbortController();
  const running = runGroups([runnables], stop.signal, log);
  onTestFinished(() => {
    stop.abort();
    return running;
  });
}

export interface TestCluster {
  readonly client: Client;
  readonly allocate: Allocate;
  readonly matches: ServeMatches;
  readonly checkApi: () => Promise<unknown>;
}

/** An API server with these game servers, and an allocator on it. */
export async function openTestCluster(
  servers: readonly GameServer[],
  options: Partial<Parameters<typeof wireAllocator>[0]> = {},
): Promise<TestCluster> {
  const { client, close } = await openTestApi({ clock, random: Math.random });
  onTestFinished(close);
  for (const server of servers) await client.create(GAMESERVERS, server);
  const { allocate, matches, checkApi, runnables } = wireAllocator({ client, gates, clock, log, ...options });
  runDuringTest(...runnables);
  return { client, allocate, matches, checkApi };
}

export async function openTestService(
  allocate: Allocate,
  options: Partial<AllocatorServiceOptions> = {},
): Promise<AllocatorService & { readonly port: number }> {
  const service = await openAllocatorService({
    allocate,
    gates,
    host: "127.0.0.1",
    httpPort: 0,
    grpcPort: 0,
    clock,
    log,
    ...options,
  });
  onTestFinished(() => service.close(0));
  return { ...service, port: service.grpcPort ?? 0 };
}

export const allocatedAs = (request: GameServerAllocation, name: string): Outcome =>
  allocated(allocationResponse(request, { state: "Allocated", gameServer: serverOf(name) }, gates));

interface HeldCall extends Call {
  readonly request: GameServerAllocation;
  succeed(name: string): void;
}

/** Holds each request until the test completes it or its signal aborts. */
export class HeldAllocator {
  readonly calls: HeldCall[] = [];

  readonly allocate: Allocate = (request, call) =>
    new Promise((resolve) => {
      call.signal.addEventListener("abort", () => resolve(outcomeOfError(call.signal.reason)));
      this.calls.push({ ...call, request, succeed: (name) => resolve(allocatedAs(request, name)) });
    });

  /** Waits for the call at this position. */
  call(position: number): Promise<HeldCall> {
    return eventually(() => this.calls[position] ?? Promise.reject(new Error(`call ${position} has not arrived`)), {
      every: 5,
    });
  }
}

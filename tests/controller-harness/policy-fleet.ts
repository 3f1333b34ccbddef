/** A fleet with any autoscaler policy and all controllers. Webhooks and Wasm modules are real. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { FleetStatus } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { FleetAutoscaler } from "#api/autoscaling/fleetautoscaler.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { Reviewer } from "#controllers/fleetautoscaler/evaluate.ts";
import { openReviewers } from "#controllers/fleetautoscaler/policy-state.ts";
import { plugin } from "#plugins/testing/plugin-fixture.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { withFleet } from "./arena.ts";
import { fleetOf, templateOf } from "./changes.ts";
import { Traffic, type TrafficOptions } from "./traffic.ts";

/** The counter or list `rooms`, and the capacity that each party gives it. */
export interface Slots {
  readonly kind: "counters" | "lists";
  readonly template: bigint;
  /** Set just before `Ready()`. */
  game?: bigint;
  readonly allocation?: bigint;
}

export interface PolicyFleetOptions extends Omit<FleetAutoscaler["spec"], "fleetName"> {
  readonly slots?: Slots;
  /** By default, no match ends. */
  readonly load?: TrafficOptions;
}

const TURN_MS = 2000;

/** Returns the URL of a webhook. A GET there returns the test plug-in. */
export async function servePolicy(decide: (status: Required<FleetStatus>) => object): Promise<string> {
  const server = createServer(async (request, response) => {
    if (request.method === "GET") return void response.end(plugin);
    const review = (await json(request)) as { request: { status: Required<FleetStatus> } };
    response.end(JSON.stringify({ response: await decide(review.request.status) }));
  }).listen(0, "127.0.0.1");
  server.keepAliveTimeout = 0;
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** The fleet starts with six servers on node-1. By default, its autoscaler syncs every six seconds, which is less than a start takes. */
export async function policyFleet({ slots, load, ...autoscaler }: PolicyFleetOptions) {
  let reviewed: Promise<unknown> | undefined;
  const awaited = (reviewer: Reviewer): Reviewer => ({
    close: () => reviewer.close(),
    review: (...call) => {
      const response = reviewer.review(...call);
      reviewed = response.catch(() => {});
      return response;
    },
  });
  // Their clock stands still, so that a busy machine causes no timeout.
  const { webhook, wasm } = openReviewers({ clock: new FakeClock(), log: silentLogger });
  const world = await withFleet(undefined, {
    gates: featureGates({ WasmAutoscaler: true }),
    reviewers: { webhook: (target) => awaited(webhook(target)), wasm: (policy) => awaited(wasm(policy)) },
  });
  const traffic = new Traffic(world, { turnMs: TURN_MS, startMs: 6000, matchMs: 1e9, ...load });
  const entry = (value: object) => slots && { [slots.kind]: { rooms: value } };

  const setState = world.nodes.setState.bind(world.nodes);
  world.nodes.setState = (server: GameServer, state) => {
    const own = state === "RequestReady" && slots?.game !== undefined && entry({ capacity: slots.game });
    return setState({ ...server, status: { ...server.status, ...own } }, state);
  };

  const pass = async (seconds: number, afterTurn?: () => Promise<unknown>): Promise<void> => {
    for (let left = seconds * 1000; left > 0; left -= TURN_MS) {
      await traffic.idle(TURN_MS);
      await reviewed;
      await afterTurn?.();
    }
  };
  /** Takes four slots of a Ready server. */
  const request: GameServerAllocationSpec = {
    ...entry({
      ...(slots?.kind === "lists" ? { addValues: [..."abcd"] } : { action: "Increment", amount: 4n }),
      capacity: slots?.allocation,
    }),
  };

  const { client } = world.api;
  const template = { spec: { ...templateOf("good").spec, ...entry({ capacity: slots?.template }) } };
  await client.create(FLEETS, fleetOf("arena", 6, "good", { template }));
  await pass(12);
  await client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "arena", namespace: "default" },
    spec: { fleetName: "arena", sync: { type: "FixedInterval", fixedInterval: { seconds: 6 } }, ...autoscaler },
  });
  return {
    world,
    traffic,
    pass,
    startMatch: () => world.allocate("arena", request),
    size: async () => (await traffic.fleet()).spec.replicas,
    status: async () => (await client.get(FLEETAUTOSCALERS, "default", "arena")).status,
  };
}

/** A fleet with the real controllers, allocator replicas whose watches can fail, and the ways in which a match ends. */
import { onTestFinished } from "vitest";
import { wireAllocator } from "#allocation/wire-allocator.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { ContainerState, Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { readMatch } from "#rules/match/read.ts";
import { type MatchEvent, transition } from "#rules/match/transition.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { settled, withFleet } from "./arena.ts";
import { changeObject, fleetOf, templateOf } from "./changes.ts";
import { containerOf } from "./gameserver-rig.ts";
import { matchCaller } from "./matches.ts";
import type { WorldOptions } from "./world.ts";

export interface MatchName {
  readonly gameServerName: string;
  readonly matchUid: string;
}

/** Longer than an informer's back-off. */
const RELIST_MS = 11_000;

/** Pods that are deleted stay until `world.pass` is called, and so do their servers. */
export async function openMatchEnds(spec: Partial<GameServer["spec"]> = {}, options: WorldOptions = {}) {
  const template = { spec: { ...templateOf("1").spec, ...spec } };
  const world = await withFleet(undefined, { endings: true, ...options });
  const { clock, gates } = world;
  const { client } = world.api;
  const setGameState = (pod: Pod, state: ContainerState) =>
    world.nodes.setStatus(pod, { containerStatuses: [containerOf(state, "docker://1")] });
  await client.create(FLEETS, fleetOf("arena", 1, "1", { template }));
  await world.pass(500);
  // Without sidecar containers, a server needs its container's ID to become Ready.
  for (const pod of await world.nodes.pods()) await setGameState(pod, { running: {} });
  await settled(world);
  const until = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    for (await clock.advance(0); !isSettled;) await clock.advance(10);
    return promise;
  };

  const replica = async (wrap: (client: Client) => Client = (same) => same) => {
    /** `VERB RESOURCE`. */
    const requests: string[] = [];
    const faults: { plan?: FaultPlan; isCutOff?: boolean; heldUntil?: Promise<void> } = {};
    const failing: Client = {
      ...client,
      watch: async (type, options) => {
        const batches = await client.watch(type, options);
        return (async function* () {
          for await (const batch of batches) {
            await faults.heldUntil;
            if (faults.isCutOff) throw statusError("InternalError", "the watch has failed");
            yield batch;
          }
        })();
      },
    };
    const counted = withFaults(wrap(failing), (call) => {
      requests.push(`${call.verb} ${call.resource}`);
      return faults.isCutOff && call.verb === "list" ? { type: "refuse" } : faults.plan?.(call);
    });
    const { matches, runnables } = wireAllocator({ client: counted, gates, clock, log });
    const stopping = new AbortController();
    const running = runGroups([runnables], stopping.signal, log);
    const stop = (): Promise<void> => {
      stopping.abort();
      return running;
    };
    onTestFinished(stop);
    await until(Promise.all(runnables.map((each) => each.ready?.())));
    await clock.advance(0);
    requests.length = 0;
    const start = matchCaller(matches, clock);
    const call = ((...all) => until(start(...all))) as typeof start;
    return {
      call,
      requests,
      faults,
      stop,
      get: (name: MatchName) => call("getMatch", name),
      check: (...names: MatchName[]) =>
        call("checkMatches", {
          matches: Object.fromEntries(names.map((each) => [each.matchUid, each.gameServerName])),
        }),
      /** The replica sees only the state after `work`. */
      missing: async (work: () => Promise<unknown>): Promise<void> => {
        faults.isCutOff = true;
        await work();
        faults.isCutOff = false;
        await clock.advance(RELIST_MS);
      },
    };
  };

  const change = async ({ gameServerName }: MatchName, to: (server: GameServer) => GameServer): Promise<void> => {
    await changeObject(client, GAMESERVERS, gameServerName, to);
    await clock.advance(10);
  };
  const podOf = ({ gameServerName }: MatchName) => client.get(PODS, "default", gameServerName);
  return {
    world,
    clock,
    client,
    replica,
    allocate: async (request: GameServerAllocationSpec = { idempotencyKey: `${clock.now()}` }): Promise<MatchName> => {
      await world.allocate("arena", request);
      await clock.advance(10);
      const server = (await world.servers()).find(({ status }) => status?.state === "Allocated") as GameServer;
      return { gameServerName: server.metadata.name ?? "", matchUid: readMatch(server).uid ?? "" };
    },
    /** As Agones' SDK server does, which stores no reason. */
    setState: (name: MatchName, state: "Shutdown" | "Unhealthy") =>
      change(name, (server) => ({ ...server, status: { ...server.status, state } })),
    apply: (name: MatchName, event: MatchEvent) => change(name, (server) => transition(server, event)),
    /** The Pod goes on, as it does until its other containers have stopped. */
    exit: async (name: MatchName, exitCode: number): Promise<void> => {
      await setGameState(await podOf(name), { terminated: { exitCode } });
      await clock.advance(1000);
    },
    deletePod: async ({ gameServerName }: MatchName): Promise<void> => {
      await client.delete(PODS, "default", gameServerName);
      await clock.advance(10);
    },
  };
}

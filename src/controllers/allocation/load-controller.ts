import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { objectKey } from "#api/meta/object.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import { fastLimiter } from "#kube/runtime/rate-limiter.ts";
import { readMatch } from "#rules/match/read.ts";
import { Deadline } from "#runtime/deadline.ts";
import { SdkCheck } from "../sdk-check.ts";
import type { ClaimControllerOptions } from "./claim-controller.ts";

interface Loading {
  server: GameServer;
  readonly matchUid: string;
  readonly seconds: number;
  readonly due: Deadline;
  /** Only if the match was not seen to begin. A restore may have removed `loaded` from a match that has players. */
  readonly check: SdkCheck | undefined;
}

/** Shuts down servers that did not load within the allocation's `loadSeconds`. No caller has their address. */
export function createLoadController(options: ClaimControllerOptions): Controller {
  const { client, informers, recorder, clock } = options;
  const loading = new Map<string, Loading>();

  const reconcile = async (key: string): Promise<Outcome> => {
    const load = loading.get(key);
    if (!load) return;
    const { server, seconds, due, check } = load;
    if (!due.hasPassed) return { requeueAfterMs: Math.ceil(due.remainingMs) };
    const result = await check?.poll(server, (asking) => client.update(GAMESERVERS, asking));
    if (typeof result === "object") return result;
    if (result === "silent") return;
    const stored = await client.update(GAMESERVERS, endedBy(server, "Shutdown", "LoadTimeout"));
    recorder.event(stored, "Warning", "LoadTimeout", `The game did not load within ${seconds}s; shutting down`);
  };
  const controller = createController({
    ...options,
    name: "stadion.dev.LoadController",
    logKey: "gsKey",
    reconcile,
    limiter: fastLimiter(),
  });

  const observe = (server: GameServer, old?: GameServer): void => {
    const [key, load] = [objectKey(server), readMatch(server).pendingLoad];
    const known = loading.get(key);
    if (!load) return void loading.delete(key);
    if (known?.matchUid === load.matchUid) known.server = server;
    else {
      const check = old?.status?.state === "Ready" ? undefined : new SdkCheck(clock, 1);
      loading.set(key, { ...load, server, check, due: Deadline.after(clock, load.seconds * 1000) });
    }
    controller.enqueue(key);
  };
  informers.gameServers.addHandler({
    add: observe,
    update: observe,
    delete: (server) => void loading.delete(objectKey(server)),
  });
  return controller;
}

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { objectKey } from "#api/meta/object.ts";
import { type Controller, createController, type Outcome } from "#kube/runtime/controller.ts";
import { fastLimiter } from "#kube/runtime/rate-limiter.ts";
import { launchesOnAllocation } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import { readMatch } from "#rules/match/read.ts";
import { SdkCheck } from "../sdk-check.ts";
import type { ClaimControllerOptions } from "./claim-controller.ts";

interface Limit {
  readonly reason: "LoadTimeout" | "MaxLoadSeconds";
  /** Differs between limits, and between matches. */
  readonly id: string;
  readonly seconds: number;
}

interface Timer extends Limit {
  /** Monotonic. */
  readonly since: number;
  readonly check: SdkCheck | undefined;
}

/** The template's limit applies without a reply after this many checks, as a lifetime limit does. */
const CHECK_ATTEMPTS = 3;

/** The limits that are running. */
function limitsOf(server: GameServer): Limit[] {
  const match = readMatch(server);
  if (!match.isLoading) return [];
  const limits: Limit[] = [];
  const { loadLimit } = match;
  if (loadLimit) limits.push({ reason: "LoadTimeout", id: loadLimit.matchUid, seconds: loadLimit.seconds });
  const seconds = launchesOnAllocation(server.spec) && !isDevelopment(server) && server.spec.launch?.maxLoadSeconds;
  if (seconds) limits.push({ reason: "MaxLoadSeconds", id: `${server.metadata.uid} run ${runOf(server)}`, seconds });
  return limits;
}

/** Shuts down servers that did not load within the request's `loadSeconds`, or the template's `launch.maxLoadSeconds`. */
export function createLoadController(options: ClaimControllerOptions): Controller {
  const { client, informers, recorder, clock } = options;
  const loading = new Map<string, { readonly server: GameServer; readonly timers: readonly Timer[] }>();

  const reconcile = async (key: string): Promise<Outcome> => {
    const load = loading.get(key);
    if (!load) return;
    const { server, timers } = load;
    const waits: number[] = [];
    for (const { reason, seconds, since, check } of timers) {
      const leftMs = Math.ceil(since + seconds * 1000 - clock.monotonic());
      const result =
        leftMs > 0
          ? { requeueAfterMs: leftMs }
          : await check?.poll(server, (asking) => client.update(GAMESERVERS, asking));
      if (typeof result === "object") waits.push(result.requeueAfterMs);
      else if (result !== "silent" || reason === "MaxLoadSeconds") {
        const ended = withEndTime(server, endedBy(server, "Shutdown", reason), clock.now());
        const stored = await client.update(GAMESERVERS, ended);
        return void recorder.event(
          stored,
          "Warning",
          reason,
          `The game did not load within ${seconds}s; shutting down`,
        );
      }
    }
    return waits.length > 0 ? { requeueAfterMs: Math.min(...waits) } : undefined;
  };
  const controller = createController({
    ...options,
    name: "stadion.dev.LoadController",
    logKey: "gsKey",
    reconcile,
    limiter: fastLimiter(),
  });

  /**
   * A match that may have players needs a check. Under `loadSeconds` no caller has the address, but if the match was not seen to
   * begin, a restore may have removed `loaded`.
   */
  const checkFor = ({ reason }: Limit, old: GameServer | undefined): SdkCheck | undefined => {
    if (reason === "MaxLoadSeconds") return new SdkCheck(clock, CHECK_ATTEMPTS);
    return old?.status?.state === "Ready" ? undefined : new SdkCheck(clock, 1);
  };

  const observe = (server: GameServer, old?: GameServer): void => {
    const [key, limits] = [objectKey(server), limitsOf(server)];
    if (limits.length === 0) return void loading.delete(key);
    const timers = limits.map((limit): Timer => {
      const known = loading.get(key)?.timers.find(({ id }) => id === limit.id);
      return { ...(known ?? { since: clock.monotonic(), check: checkFor(limit, old) }), ...limit };
    });
    loading.set(key, { server, timers });
    controller.enqueue(key);
  };
  informers.gameServers.addHandler({
    add: observe,
    update: observe,
    delete: (server) => void loading.delete(objectKey(server)),
  });
  return controller;
}

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isActive, isDevelopment } from "#api/agones/gameserver/predicates.ts";
import type { Pod } from "#api/core/pod.ts";
import { objectKey } from "#api/meta/object.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { AgentClient } from "#local-kube/node/agent-client.ts";
import type { Clock } from "#runtime/clock.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";

/** The longest that a request waits for the node agent's first report. */
const MAX_WAIT_MS = 5_000;
const POLL_MS = 50;

export interface LiveServersOptions {
  readonly agent: Pick<AgentClient, "identity" | "containers">;
  readonly gameServers: Pick<Informer<GameServer>, "addHandler" | "lister">;
  readonly pods: Pick<Informer<Pod>, "addHandler" | "lister" | "synced">;
  readonly clock: Clock;
}

/** Which game servers run, as far as this control plane knows. */
export interface LiveServers extends Runnable {
  /** Resolves after the node agent's first report, or after 5 s. */
  reportedOrTimedOut(): Promise<void>;
  /** Resolves after the node agent's first report. */
  reported(): Promise<void>;
  /** Always true for a development server. */
  isLiving(server: GameServer): boolean;
}

/**
 * Stored state may be stale, for example after a reboot. A server counts as live only if the node agent reports its process or
 * reports it as idle, or if its Pod or its game's next run started after this control plane did. A game that has just asked
 * for Ready is live too, because its Pod's status may be written later, or stay Pending for another container.
 */
export function followLiveServers(options: LiveServersOptions): LiveServers {
  const { agent, gameServers, pods, clock } = options;
  const living = new Set<string>();
  const reportedOrTimedOut = Promise.withResolvers<void>();
  const reported = Promise.withResolvers<void>();
  const runs = ({ status }: Pod): boolean => status?.phase === "Running";
  const hasEnded = ({ status }: Pod): boolean => status?.phase === "Succeeded" || status?.phase === "Failed";
  const hasStarted = (server: GameServer): boolean => server.status?.state === "RequestReady" || isActive(server);
  const runIdOf = (pod: Pod): string | undefined => {
    const container = gameServers.lister.get(objectKey(pod))?.spec.container;
    const game = pod.status?.containerStatuses?.find(({ name }) => name === container);
    return game?.state?.running && game.containerID;
  };
  pods.addHandler({
    // A Pod added after the initial list is new, even if it is first seen as Running.
    add: (pod) => {
      if (pods.synced && runs(pod)) living.add(objectKey(pod));
    },
    update: (pod, old) => {
      if (hasEnded(pod)) living.delete(objectKey(pod));
      else if (runs(pod) && (!runs(old) || (runIdOf(pod) && runIdOf(pod) !== runIdOf(old)))) living.add(objectKey(pod));
    },
    delete: (old) => void living.delete(objectKey(old)),
  });
  gameServers.addHandler({
    update: (server, old) => {
      const pod = pods.lister.get(objectKey(server));
      if (hasStarted(server) && !hasStarted(old) && pod && !hasEnded(pod)) living.add(objectKey(server));
    },
  });

  const listen = async (): Promise<boolean> => {
    if (!(await agent.identity())?.ready) return false;
    for (const { namespace, pod, container, pid, idle } of await agent.containers()) {
      const key = `${namespace}/${pod}`;
      if ((pid !== undefined || idle) && gameServers.lister.get(key)?.spec.container === container) living.add(key);
    }
    return true;
  };
  return {
    name: "living servers",
    reportedOrTimedOut: () => reportedOrTimedOut.promise,
    reported: () => reported.promise,
    isLiving: (server) => isDevelopment(server) || living.has(objectKey(server)),
    run: async (signal) => {
      clock.after(MAX_WAIT_MS, reportedOrTimedOut.resolve);
      while (!signal.aborted && !(await listen().catch(() => false)))
        await clock.sleep(POLL_MS, signal).catch(() => {});
      reportedOrTimedOut.resolve();
      if (!signal.aborted) reported.resolve();
      await aborted(signal);
    },
  };
}

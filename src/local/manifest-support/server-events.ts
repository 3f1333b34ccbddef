/** Records the local cluster's warnings as Events on each GameServer, where `kubectl describe` shows them. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDevelopment } from "#api/agones/gameserver/predicates.ts";
import type { Node } from "#api/core/node.ts";
import { PORT_NOT_REACHABLE } from "#api/core/supervision.ts";
import { controllerOf, objectKey } from "#api/meta/object.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import type { Clock } from "#runtime/clock.ts";
import { listeningSockets, portsOf } from "#runtime/listening-ports.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { acceptsPlayers, addressCheck, BIND_GRACE_MS, portWarnings } from "./listening-ports.ts";
import { serverWarnings, thisMachine } from "./warnings.ts";

export interface ServerEventsOptions {
  readonly informers: { readonly gameServers: Informer<GameServer>; readonly nodes: Informer<Node> };
  readonly recorder: EventRecorder;
  readonly clock: Clock;
}

const TICK_MS = 1000;
/** How often an event is repeated. Events expire after an hour. */
const REFRESH_MS = 30 * 60_000;

export function createServerWarnings({ informers, recorder, clock }: ServerEventsOptions): Runnable {
  const { gameServers, nodes } = informers;
  /** When each server's next check is due, by key. */
  const specChecks = new Map<string, number>();
  const portChecks = new Map<string, number>();
  /** A closed port is checked twice, because the game may be about to open it, or may just have exited. The value is the first result. */
  const secondChecks = new Map<string, readonly string[]>();

  const observe = (server: GameServer): void => {
    const key = objectKey(server);
    if (isDevelopment(server)) return;
    if (!specChecks.has(key)) specChecks.set(key, 0);
    // A reused server's next run is checked again.
    if (!acceptsPlayers(server)) for (const checks of [portChecks, secondChecks]) checks.delete(key);
    else if (!portChecks.has(key)) portChecks.set(key, 0);
  };
  const forget = (server: GameServer): void => {
    for (const checks of [specChecks, portChecks, secondChecks]) checks.delete(objectKey(server));
  };
  gameServers.addHandler({ add: observe, update: observe, delete: forget });

  const takeDue = (checks: Map<string, number>): readonly GameServer[] => {
    const now = clock.monotonic();
    const due = [...checks].filter(([, at]) => at <= now);
    for (const [key] of due) checks.set(key, now + REFRESH_MS);
    return due.flatMap(([key]) => gameServers.lister.get(key) ?? []);
  };
  const record = (server: GameServer, reason: string, messages: readonly string[]): void => {
    for (const message of messages) recorder.event(server, "Warning", reason, message);
  };
  const check = async (): Promise<void> => {
    const machine = thisMachine(nodes.lister.list());
    for (const server of takeDue(specChecks))
      record(server, "NotSupported", serverWarnings(server.spec, Boolean(controllerOf(server)), machine));
    const ready = takeDue(portChecks);
    if (ready.length === 0) return;
    const sockets = await listeningSockets();
    const [listening, addressWarnings] = [portsOf(sockets), addressCheck(sockets)];
    for (const server of ready) {
      const [key, closed, unreachable] = [objectKey(server), portWarnings(server, listening), addressWarnings(server)];
      const closedBefore = secondChecks.get(key);
      if (secondChecks.delete(key)) {
        if (closedBefore?.length) record(server, "PortNotListening", closed);
        record(server, PORT_NOT_REACHABLE, unreachable);
      } else if (closed.length + unreachable.length > 0 && portChecks.has(key)) {
        secondChecks.set(key, closed);
        portChecks.set(key, clock.monotonic() + BIND_GRACE_MS);
      }
    }
  };

  return {
    name: "manifest warnings",
    run: async (signal) => {
      while (!signal.aborted) await clock.sleep(TICK_MS, signal).then(check, () => {});
    },
  };
}

import type { Fleet } from "#api/agones/fleet/fleet.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Event } from "#api/core/event.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Printer } from "../outage.ts";
import type { SilenceAdvice } from "../silent-game.ts";

export interface FleetTarget {
  /** Selects servers of the awaited version; all by default. Other servers count only while in use. */
  readonly isCurrent?: (server: GameServer) => boolean;
  /** Why the fleet's size is not final yet. */
  readonly pending?: string | undefined;
}

export interface WaitOptions extends FleetTarget {
  readonly client: Client;
  /** The cluster's data folder, for hints. */
  readonly dataDir: string;
  readonly namespace: string;
  readonly fleet: string;
  /** Called before each read of the fleet, for a target that changes during the wait. */
  readonly readTarget?: () => Promise<FleetTarget>;
  /** Why the wait must continue even if enough servers are Ready. It can throw to end the wait. */
  readonly pendingOf?: (fleet: Fleet) => string | undefined;
  readonly terminal: Printer;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The wait fails with `TimedOut` after this long. */
  readonly timeoutMs: number;
  /** Also fail, with `StartsFailError`, once the servers have failed four starts in a row. It also fails once the fleet has given a release up. */
  readonly failFast?: boolean;
  /** Selects the Warning events that the caller prints itself. */
  readonly skipsEvent?: (event: Event) => boolean;
  /** Replaces the advice about a game that runs but has not called Ready. */
  readonly explainSilence?: (server: GameServer) => Promise<SilenceAdvice>;
}

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Writer } from "#kube/client.ts";
import type { EventRecorder } from "#kube/runtime/event-recorder.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { GameServerSource } from "./game-server-source.ts";
import type { Change, StateChange } from "./writes/decide-types.ts";
import type { StoredChanges } from "./writes/stored-changes.ts";

export interface SessionOptions {
  readonly namespace: string;
  readonly name: string;
  /** The UID of the game's GameServer, if known. A different object with the same name is not served. */
  readonly uid?: string;
  readonly source: GameServerSource;
  readonly writer: Pick<Writer, "patch">;
  readonly recorder: Pick<EventRecorder, "event">;
  readonly clock: Clock;
  readonly log: Logger;
  /** Minimum time between two writes. */
  readonly intervalMs: number;
  /** True if the SDK server restarted while this game was running. */
  readonly resumed: boolean;
  /** Pending changes restored from the previous process, if any. */
  readonly kept: StoredChanges;
  /** Persists pending changes. If absent, they are held only in memory and calls are acknowledged immediately. */
  readonly keep?: (content: StoredChanges) => Promise<void>;
  readonly random: () => number;
  /** Allows leaving Shutdown and Unhealthy, as local mode does. */
  readonly endless?: boolean;
  /** What a call of the game means. Undefined if it changes nothing. */
  readonly translate?: (change: Change) => Change | undefined;
  /** True while no process is expected to ping. */
  readonly pausesHealth?: (hasPinged: boolean) => boolean;
  /** True if the game has only just been started, so that its first Ready() or Reserve() cannot mean the end of a match. */
  readonly isNewProcess?: boolean;
  /** Called for each state that the game requests. */
  readonly onAsked?: (state: StateChange["state"]) => void;
  /** Called whenever the game is shown its GameServer, a counter or a list. */
  readonly onShown?: () => void;
  /** Absent in local mode, whose watch never lags. */
  readonly lookAhead?: LookAhead;
}

/** Reads ahead of the watch. */
export interface LookAhead {
  /** The session does not see the result until it is passed to `accept`. */
  read(): Promise<GameServer>;
  accept(server: GameServer): void;
  /** The last version that the watch has delivered. */
  watched(): GameServer | undefined;
}

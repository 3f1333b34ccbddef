/** The changes that a game requests, and the events that report them. */
import type { GameServerState } from "#api/agones/gameserver/gameserver.ts";
import type { EventType } from "#api/core/event.ts";
import type { CountsChange } from "../counts/decide-counts.ts";

export interface RunExit {
  readonly run: number;
  readonly exitCode: number;
}

export interface StateChange {
  readonly type: "state";
  readonly state: Extract<GameServerState, "RequestReady" | "Allocated" | "Reserved" | "Shutdown" | "Unhealthy">;
  /** Request time in milliseconds since the epoch. It is stored as a match's start or end, and orders nothing. */
  readonly at: number;
  /** The ID of the allocation that the SDK server had seen at the request. Absent if there was none, and in older journals. */
  readonly seenAllocation?: string;
  /** The same without joins, from `allocationBeforeJoins`. */
  readonly seenBeforeJoins?: string;
  /** Duration of a reservation in milliseconds, counted from the write. Absent means indefinite. */
  readonly reservedForMs?: number;
  /** An allocation that replaced a pending Ready or Reserved, and so starts another match. */
  readonly startsMatch?: boolean;
  /** How the process of the server's previous run exited. It is stored with this change, which saves a write. */
  readonly lastExit?: RunExit;
  /** Written only while this is the stored state. */
  readonly onlyFrom?: GameServerState;
}

/** A label or an annotation; the key carries its prefix. */
export interface EntryChange {
  readonly type: "label" | "annotation";
  readonly key: string;
  readonly value: string;
}

/** A change requested through the SDK. */
export type Change = StateChange | EntryChange | CountsChange;

export interface WriteEvent {
  readonly type: EventType;
  readonly reason: string;
  readonly message: string;
}

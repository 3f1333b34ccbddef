/** Identifies the writes of allocators and SDK servers, so that each can order its own against the others without a clock. */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import {
  ALLOCATION_WRITES_ANNOTATION,
  JOINED_ALLOCATION_ANNOTATION,
  SDK_ALLOCATION_ANNOTATION,
  SDK_WRITE_ANNOTATION,
} from "./keys.ts";

type Annotations = Readonly<Record<string, string>> | undefined;

/** The ID of the allocation that the annotations describe. IDs are only compared for equality. */
export function allocationIdOf(annotations: Annotations): string {
  const lastWrite = annotations?.[ALLOCATION_WRITES_ANNOTATION]?.split(",").at(-1);
  return `${annotations?.[LAST_ALLOCATED_ANNOTATION] ?? ""}/${lastWrite ?? ""}`;
}

/** The ID of the server's latest allocation, if it is Allocated. */
export const currentAllocation = ({ metadata, status }: GameServer): string | undefined =>
  status?.state === "Allocated" ? allocationIdOf(metadata.annotations) : undefined;

/**
 * Like `currentAllocation`, but leaves out the calls of `JoinMatch`, which only hold seats. Any other write of an allocator
 * outdates the record.
 */
export function allocationBeforeJoins(server: GameServer): string | undefined {
  const { annotations } = server.metadata;
  const [stamp, id] = annotations?.[JOINED_ALLOCATION_ANNOTATION]?.split(",") ?? [];
  const current = currentAllocation(server);
  return current && id && stamp === annotations?.[LAST_ALLOCATED_ANNOTATION] ? id : current;
}

/** True if the server's latest allocation is neither `seen` nor the game's own, which precedes its later calls. */
export function hasUnseenAllocation(gameServer: GameServer, seen: string | undefined): boolean {
  const id = currentAllocation(gameServer);
  return id !== undefined && id !== seen && id !== gameServer.metadata.annotations?.[SDK_ALLOCATION_ANNOTATION];
}

/** The writer and serial number of the last SDK write. Undefined if no SDK server of Stadion has written to the server. */
export function lastSdkWrite({
  metadata,
}: GameServer): { readonly writer: string; readonly serial: number } | undefined {
  const [, writer, serial] = /^(.*)\.(\d+)$/.exec(metadata.annotations?.[SDK_WRITE_ANNOTATION] ?? "") ?? [];
  return writer === undefined ? undefined : { writer, serial: Number(serial) };
}

/**
 * The comma-separated IDs in an annotation of writes or attempts. Empty unless the server is Allocated, because they
 * are then from an earlier match.
 */
export function writeIdsIn({ metadata, status }: GameServer, annotation: string): string[] {
  const value = status?.state === "Allocated" && metadata.annotations?.[annotation];
  return value ? value.split(",") : [];
}

/** Small derivations that several views share. */

import { FLEET_LABEL } from "#api/agones/constants.ts";
import { joinHostPort } from "#api/agones/gameserver/address.ts";
import { gameContainer } from "#api/agones/gameserver/containers.ts";
import type { GameServer, GameServerSpec, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted } from "#api/agones/gameserver/predicates.ts";
import type { Event } from "#api/core/event.ts";
import type { KubeObject } from "#api/meta/object.ts";
import type { EligibilityOf } from "#operations/eligibility.ts";
import { type Counts, type EventRow, PAGE_SIZE, type Page, type Phase, type Ref, type ServerRow } from "./protocol.ts";

const MAX_TEXT_LENGTH = 500;

export const shorten = (text: string): string =>
  text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text;

export const isShortened = (text: string): boolean => text.length > MAX_TEXT_LENGTH;

/** Without `eligibilityOf`, no server is Unavailable. */
export function phaseOf(server: GameServer, eligibilityOf?: EligibilityOf): Phase {
  const state = server.status?.state;
  if (isBeingDeleted(server)) return "Stopping";
  if (state === "Error" || state === "Unhealthy") return "Failed";
  if (state === "Ready" && eligibilityOf?.(server).rank === "Never") return "Unavailable";
  return state === "Ready" || state === "Allocated" || state === "Reserved" ? state : "Starting";
}

export const stateOf = ({ metadata, status }: GameServer): string =>
  metadata.deletionTimestamp && status?.state !== "Shutdown" ? "Deleting" : (status?.state ?? "Creating");

export function countPhases(servers: readonly GameServer[], eligibilityOf?: EligibilityOf): Counts {
  const counts = { Allocated: 0, Reserved: 0, Ready: 0, Unavailable: 0, Starting: 0, Failed: 0, Stopping: 0 };
  for (const server of servers) counts[phaseOf(server, eligibilityOf)]++;
  return counts;
}

export const fleetLabelOf = ({ metadata }: KubeObject): string | undefined => metadata.labels?.[FLEET_LABEL];

export const refOf = ({ metadata: { namespace = "", name = "", uid = "" } }: KubeObject): Ref => ({
  namespace,
  name,
  uid,
});

export const createdAt = ({ metadata }: KubeObject): number => Date.parse(metadata.creationTimestamp ?? "");

export const imageOf = (spec: GameServerSpec): string => gameContainer(spec)?.image ?? "";

export function addressesOf({
  address,
  ports,
}: Pick<GameServerStatus, "address" | "ports"> = {}): ServerRow["addresses"] {
  if (!address) return [];
  if (!ports?.length) return [{ name: "", address }];
  return ports.map(({ name = "", port }) => ({ name, address: joinHostPort(address, port) }));
}

/** Pages are numbered from 1. A number beyond the end gives the last page, since lists shrink while they are shown. */
export function paginate<T>(all: readonly T[], page: number, size: number = PAGE_SIZE): Page<T> {
  const offset = Math.max(0, Math.min(page, Math.ceil(all.length / size)) - 1) * size;
  return { items: all.slice(offset, offset + size), total: all.length, offset, number: offset / size + 1 };
}

/** The latest events, newest first. */
export function eventRows(events: readonly Event[]): EventRow[] {
  return events
    .map((event) => ({
      uid: refOf(event).uid,
      time:
        Date.parse(event.series?.lastObservedTime ?? event.lastTimestamp ?? event.eventTime ?? "") || createdAt(event),
      kind: event.involvedObject.kind ?? "",
      warning: event.type === "Warning",
      reason: event.reason ?? "",
      message: event.message ?? "",
      count: event.series?.count ?? event.count ?? 1,
    }))
    .sort((a, b) => a.time - b.time)
    .slice(-PAGE_SIZE)
    .reverse();
}

/** Records what the API forgets: each server's state changes, and what its Pod and node were like when it ended. */
import { LAST_ALLOCATED_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Event } from "#api/core/event.ts";
import type { Node } from "#api/core/node.ts";
import type { Pod } from "#api/core/pod.ts";
import { type EndReason, isFailure, storedEndReason } from "#api/endings/end-reason.ts";
import { controllerOf } from "#api/meta/object.ts";
import { isNewerVersion } from "#api/meta/object-order.ts";
import { classifyEnding, hasEnded } from "#rules/endings/classify.ts";
import { gameExit } from "#rules/endings/game-exit.ts";
import { MAX_ENDED, type Transition } from "./protocol.ts";
import { phaseOf, refOf, stateOf } from "./summaries.ts";

const MAX_TRANSITIONS = 50;

export interface Lifecycle {
  server: GameServer;
  readonly timeline: Transition[];
  /** The last known version of its Pod. */
  pod?: Pod;
  /** The message of the event that reported it Unhealthy or in Error. */
  warning?: string;
  claimTimedOut?: boolean;
  end?: End;
  /** When the server was removed from the API. */
  goneAt?: number;
  /** Its Pod was removed first, without the game having exited. */
  lostPod?: boolean;
}

interface End {
  /** Absent if the server had ended before the dashboard started. */
  readonly time: number | undefined;
  readonly before: GameServer | undefined;
  readonly after: GameServer;
  readonly node: Node | undefined;
  pod: Pod | undefined;
}

/** Finds a node by name. Returns `"unknown"` if nodes cannot be read. */
export type FindNode = (name: string) => Node | undefined | "unknown";

export class Lifecycles {
  readonly #byUid = new Map<string, Lifecycle>();
  /** Removed servers by `rankOf`, oldest first. */
  readonly #gone: readonly Lifecycle[][] = [[], [], []];
  readonly #findNode: FindNode;

  constructor(findNode: FindNode = () => "unknown") {
    this.#findNode = findNode;
  }

  /** The servers that were removed while the dashboard ran. */
  get gone(): Lifecycle[] {
    return this.#gone.flat();
  }

  get(uid: string | undefined): Lifecycle | undefined {
    return this.#byUid.get(uid ?? "");
  }

  /** `time` is absent for the servers of the first list. */
  observe(server: GameServer, time: number | undefined): void {
    const { uid } = refOf(server);
    const known = this.get(uid);
    const lifecycle = known ?? { server, timeline: [] };
    this.#byUid.set(uid, lifecycle);
    if (hasEnded(server)) lifecycle.end ??= this.#endOf(known, server, time);
    lifecycle.server = server;
    const state = stateOf(server);
    if (lifecycle.timeline.at(-1)?.state === state) return;
    if (state === "Allocated") time ??= Date.parse(lastAllocated(server) ?? "") || undefined;
    if (lifecycle.timeline.push({ state, phase: phaseOf(server), time }) > MAX_TRANSITIONS) lifecycle.timeline.shift();
  }

  observePod(pod: Pod): void {
    const lifecycle = this.get(controllerOf(pod)?.uid);
    if (!lifecycle) return;
    lifecycle.pod = pod;
    const { end } = lifecycle;
    // The Pod watch can lag behind the server watch.
    if (end && (!end.pod || !isNewerVersion(pod, end.after))) end.pod = pod;
  }

  observePodRemoval(pod: Pod): void {
    const lifecycle = this.get(controllerOf(pod)?.uid);
    if (!lifecycle || lifecycle.end || pod.metadata.deletionTimestamp) return;
    lifecycle.lostPod = !gameExit(lifecycle.server, pod);
  }

  observeWarning({ involvedObject, reason, message }: Event): void {
    const lifecycle = this.get(involvedObject.uid);
    if (lifecycle && (reason === "Unhealthy" || reason === "Error")) lifecycle.warning = message;
    if (lifecycle && reason === "ClaimTimeout") lifecycle.claimTimedOut = true;
  }

  remove(server: GameServer, time: number): void {
    const lifecycle = this.get(server.metadata.uid);
    if (!lifecycle) return;
    lifecycle.end ??= this.#endOf(lifecycle, server, time);
    lifecycle.goneAt = time;
    this.#gone[rankOf({ failed: hasFailed(lifecycle), inMatch: wasInMatch(lifecycle) })]?.push(lifecycle);
    if (this.#gone.reduce((sum, { length }) => sum + length, 0) <= MAX_ENDED) return;
    // Shortening the longest list keeps routine shutdowns and crash loops from pushing out a failed match.
    const dropped = this.#gone.reduce((longest, each) => (each.length > longest.length ? each : longest)).shift();
    if (dropped) this.#byUid.delete(refOf(dropped.server).uid);
  }

  #endOf(known: Lifecycle | undefined, after: GameServer, time: number | undefined): End {
    const { nodeName = "", address = "" } = after.status ?? {};
    const node = known ? this.#findNode(nodeName) : "unknown";
    // A node that cannot be read must not count as lost.
    const healthy = {
      apiVersion: "v1",
      kind: "Node",
      metadata: {},
      status: { addresses: [{ type: "ExternalIP", address }] },
    } as const;
    return { time, before: known?.server, after, node: node === "unknown" ? healthy : node, pod: known?.pod };
  }
}

export const lastAllocated = ({ metadata }: GameServer): string | undefined =>
  metadata.annotations?.[LAST_ALLOCATED_ANNOTATION];

/** Orders endings: failed matches, other failures, and then the rest. */
export function rankOf({ failed, inMatch }: { readonly failed: boolean; readonly inMatch: boolean }): number {
  if (!failed) return 2;
  return inMatch ? 0 : 1;
}

export const wasInMatch = ({ end }: Lifecycle): boolean => end?.before?.status?.state === "Allocated";

/** Undefined while the server runs, and if it became Unhealthy but its Pod, which would say why, was never seen. */
export function reasonOf({ end, lostPod, claimTimedOut }: Lifecycle): EndReason | undefined {
  if (!end) return undefined;
  if (claimTimedOut) return "ClaimTimeout";
  const { before, after, node, pod } = end;
  if (!pod && after.status?.state === "Unhealthy") return storedEndReason(after);
  // The server watch can lag too, and a deletion that followed the ending did not cause it.
  const isLater = pod && isNewerVersion(pod, after);
  const podThen = isLater ? { ...pod, metadata: { ...pod.metadata, deletionTimestamp: undefined } } : pod;
  return classifyEnding(before, after, { node, pod: lostPod ? undefined : podThen });
}

export function hasFailed(lifecycle: Lifecycle): boolean {
  const reason = reasonOf(lifecycle);
  return reason ? isFailure(reason) : lifecycle.end !== undefined;
}

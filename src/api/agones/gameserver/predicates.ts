/** Predicates on a GameServer's state and metadata. */
import type { Pod } from "../../core/pod.ts";
import { controllerOf } from "../../meta/object.ts";
import { DEV_ADDRESS_ANNOTATION, GROUP, ROLE_GAMESERVER, ROLE_LABEL } from "../constants.ts";
import type { GameServer, GameServerState } from "./gameserver.ts";

type States = ReadonlySet<GameServerState | undefined>;

const beforePod: States = new Set(["PortAllocation", "Creating", "Starting"]);
const beforeReady: States = new Set([...beforePod, "Scheduled", "RequestReady"]);
const active: States = new Set(["Ready", "Reserved", "Allocated"]);
const terminal: States = new Set(["Shutdown", "Error", "Unhealthy"]);

/** Not Ready yet: PortAllocation, Creating, Starting, Scheduled or RequestReady. */
export const isBeforeReady = ({ status }: GameServer): boolean => beforeReady.has(status?.state);

/** Its Pod may not be seen yet: PortAllocation, Creating or Starting (the Pod exists, a cache may lag behind). */
export const isBeforePod = ({ status }: GameServer): boolean => beforePod.has(status?.state);

/** Ready, Reserved or Allocated. */
export const isActive = ({ status }: GameServer): boolean => active.has(status?.state);

/** Shutdown, Error or Unhealthy: it will not serve again. */
export const isTerminal = ({ status }: GameServer): boolean => terminal.has(status?.state);

/** Marked for deletion, or in state Shutdown. */
export const isBeingDeleted = ({ metadata, status }: GameServer): boolean =>
  isMarkedForDeletion(metadata) || status?.state === "Shutdown";

/** Not Ready yet, and not being deleted. */
export const isStarting = (server: GameServer): boolean => isBeforeReady(server) && !isBeingDeleted(server);

/**
 * True if a controller may delete the server: it is neither Allocated nor Reserved, or its deletion was already
 * requested.
 */
export const isDeletable = ({ metadata, status }: GameServer): boolean =>
  isMarkedForDeletion(metadata) || (status?.state !== "Allocated" && status?.state !== "Reserved");

/** A development server runs on a developer's machine and has no Pod. Only the annotation's presence matters. */
export const isDevelopment = ({ metadata }: GameServer): boolean =>
  metadata.annotations?.[DEV_ADDRESS_ANNOTATION] !== undefined;

/** Controlled by a GameServerSet, which replaces it when it ends. */
export const isInSet = (server: GameServer): boolean => controllerOf(server)?.kind === "GameServerSet";

/** A Pod made for a GameServer, by its role label and the kind of its controller (the UID is not compared). */
export function isGameServerPod(pod: Pod): boolean {
  const owner = controllerOf(pod);
  return (
    pod.metadata.labels?.[ROLE_LABEL] === ROLE_GAMESERVER &&
    owner?.kind === "GameServer" &&
    owner.apiVersion.startsWith(`${GROUP}/`)
  );
}

const isMarkedForDeletion = ({ deletionTimestamp }: GameServer["metadata"]): boolean => !!deletionTimestamp;

/** A reused server is in such a state again between two runs. */
export const isBeforeRequestReady = (server: GameServer): boolean =>
  isBeforePod(server) || server.status?.state === "Scheduled";

import { REPLACE_ANNOTATION } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isBeingDeleted, isDeletable, isTerminal } from "#api/agones/gameserver/predicates.ts";
import { isMoveReason, type MoveReason } from "#rules/fleet/moving-servers.ts";
import { withDrainWarning } from "#rules/gameserver/drain.ts";
import { isOpenUntilTermination } from "#rules/gameserver/eligibility.ts";
import type { Departure } from "#rules/gameserver/leaving-node.ts";
import { OPEN_UNTIL_TERMINATION_ANNOTATION } from "#rules/match/keys.ts";

export interface DrainSnapshot {
  readonly server: GameServer;
  /** Of the server's node. */
  readonly departure: Departure | undefined;
  /** Why the server should move if it is idle. */
  readonly move: MoveReason | undefined;
  /** The node is terminating, but the server remains a last resort. */
  readonly staysOpen?: boolean;
}

/**
 * Returns the server with the annotations that its node's state calls for, or the same object if it has them. Annotations are
 * added when they become relevant and removed only when their cause ends, so a reused server costs no write for each match.
 */
export function decideDrain({ server, departure, move, staysOpen = false }: DrainSnapshot): GameServer {
  if (isBeingDeleted(server) || isTerminal(server)) return server;
  const isIdle = isDeletable(server);
  let wanted = withOpenMark(server, staysOpen);
  if (!departure) wanted = withDrainWarning(wanted, "node", undefined);
  else if (!isIdle) {
    const reason = departure.terminating ? "NodeTerminating" : "NodeLeaving";
    wanted = withDrainWarning(wanted, "node", { reason, deadline: departure.deadline });
  }
  const { [REPLACE_ANNOTATION]: mark, ...others } = wanted.metadata.annotations ?? {};
  // Another controller's mark has the same effect, and is not ours to change.
  if (mark === move || (mark !== undefined && !isMoveReason(mark)) || (move && !isIdle)) return wanted;
  const annotations = move ? { ...others, [REPLACE_ANNOTATION]: move } : others;
  return { ...wanted, metadata: { ...wanted.metadata, annotations } };
}

function withOpenMark(server: GameServer, isOpen: boolean): GameServer {
  if (isOpenUntilTermination(server) === isOpen) return server;
  const { [OPEN_UNTIL_TERMINATION_ANNOTATION]: _, ...others } = server.metadata.annotations ?? {};
  const annotations = isOpen ? { ...others, [OPEN_UNTIL_TERMINATION_ANNOTATION]: "true" } : others;
  return { ...server, metadata: { ...server.metadata, annotations } };
}

/** Confirms the claim of an earlier request, which it finds by its idempotency key. It never selects a server. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { withAbandoned } from "#api/allocation/abandoned.ts";
import { CLAIMED_ANNOTATION, pendingClaim } from "#api/allocation/claim.ts";
import type { Reason } from "#api/allocation/error-info.ts";
import { isSameMatch } from "#api/allocation/match-marks.ts";
import { quoted } from "#api/meta/quote.ts";
import { type AllocationError, refusal } from "../allocation-error.ts";
import type { Ticket } from "../write/ticket.ts";
import { hasAttempt } from "../write/write-marks.ts";
import { type KeyContext, KeyRecord, retrying } from "./key-record.ts";

/** A confirmation that can never succeed. */
const notConfirmed = (reason: Reason, message: string): AllocationError =>
  refusal("Gone", message).with({ info: { reason } });

/** Returns the server as it is now. Only a pending claim costs a write. */
export function confirmClaim(context: KeyContext, ticket: Ticket, dryRun: boolean): Promise<GameServer> {
  const { namespace, spec, deadline, signal } = ticket;
  const record = new KeyRecord(context, "server", namespace, spec);
  const key = quoted(spec.idempotencyKey ?? "");

  const confirm = async (): Promise<GameServer> => {
    const attempt = (await record.read())?.attempt;
    const server = attempt && (await record.readServer(attempt.gameServerName));
    const allocated = record.result ?? (server && hasAttempt(server, attempt.id) ? server : undefined);
    if (!allocated)
      throw notConfirmed(
        "UNKNOWN_KEY",
        `no allocation with the idempotency key ${key} is known: the key allocated nothing, or has expired`,
      );
    if (!isSameMatch(allocated, server))
      throw notConfirmed(
        "SERVER_ENDED",
        `the match of the idempotency key ${key} on game server ${allocated.metadata.name} has ended, or its claim has timed out`,
      );
    if (dryRun || !pendingClaim(server)) return server;
    const { metadata } = withAbandoned(server, false);
    const annotations = { ...metadata.annotations, [CLAIMED_ANNOTATION]: "true" };
    return record.updateServer({ ...server, metadata: { ...metadata, annotations } });
  };
  return retrying(context.clock, "server", deadline, signal, () => context.sideCalls.run(confirm, signal));
}

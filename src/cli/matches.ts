/** Tells the user about the matches that a command would end. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isDeletable } from "#api/agones/gameserver/predicates.ts";
import { StadionError } from "#operations/errors.ts";
import type { Session } from "./session.ts";

export const describeMatches = (count: number): string =>
  count === 1 ? "1 match (an Allocated game server)" : `${count} matches (Allocated game servers)`;

/** For example, "2 matches (Allocated game servers) and 1 Reserved game server". Undefined if no server is in use. */
export function describeInUse(servers: readonly GameServer[]): string | undefined {
  const inUse = servers.filter((server) => !isDeletable(server));
  const reserved = inUse.filter(({ status }) => status?.state === "Reserved").length;
  const parts = [
    ...(inUse.length > reserved ? [describeMatches(inUse.length - reserved)] : []),
    ...(reserved > 0 ? [`${reserved} Reserved game ${reserved === 1 ? "server" : "servers"}`] : []),
  ];
  return parts.join(" and ") || undefined;
}

export interface Confirmation {
  readonly warning: string;
  /** How to spare the matches. Shown only with the question. */
  readonly alternative?: string | undefined;
  readonly question: string;
  /** The error message if the user declines. */
  readonly declined: string;
  /** The value of `--yes`. */
  readonly yes?: boolean | undefined;
}

/** Prints the warning, and asks only on a terminal. Throws `StadionError` unless the reply is yes. */
export async function confirm({ terminal, interrupted }: Session, confirmation: Confirmation): Promise<void> {
  const { warning, alternative, question, declined, yes } = confirmation;
  terminal.err(`Warning: ${warning}`);
  if (yes || !terminal.ask) return;
  if (alternative) terminal.err(alternative);
  const reply = await terminal.ask(`${question} [y/N] `, interrupted);
  interrupted.throwIfAborted();
  if (!/^y(es)?$/i.test(reply.trim())) throw new StadionError("Refused", declined);
}

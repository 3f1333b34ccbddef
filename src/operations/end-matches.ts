/** Ends the matches that remain at the deadline of `drain --end-matches`. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { endedBy } from "#api/endings/end-reason.ts";
import { isConflict, isNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { withEndTime } from "#rules/match/end-cause.ts";
import type { Clock } from "#runtime/clock.ts";

/** Skips a server that has changed since it was read, because its match may have ended by itself. */
export async function endMatches(
  client: Pick<Client, "update">,
  servers: readonly GameServer[],
  { clock, say }: { readonly clock: Clock; readonly say: (line: string) => void },
): Promise<void> {
  for (const server of servers)
    try {
      await client.update(GAMESERVERS, withEndTime(server, endedBy(server, "Shutdown", "Drained"), clock.now()));
      say(`Ended the match on ${server.metadata.namespace}/${server.metadata.name}`);
    } catch (error) {
      if (!isConflict(error) && !isNotFound(error)) throw error;
    }
}

import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { isConflict, unlessNotFound } from "#api/meta/status.ts";
import type { EndingTracker } from "#kube/caches/endings/tracker.ts";
import type { Client } from "#kube/client.ts";
import { disruptionOf } from "#rules/match/decide-match.ts";
import { DISRUPTED_MATCH_ANNOTATION } from "#rules/match/keys.ts";
import type { Logger } from "#runtime/logger.ts";

/** The server's deletion changes it a few times. */
const MAX_ATTEMPTS = 5;

interface Options {
  readonly client: Pick<Client, "get" | "update">;
  readonly log: Logger;
}

/**
 * Annotates a server whose game called Shutdown because its Pod was evicted or deleted. Allocators do not watch Pods, and
 * would report the match as completed. A normal match costs no request.
 */
export function annotateDisruptedMatches(endings: Pick<EndingTracker, "onFirstSeen">, { client, log }: Options): void {
  endings.onFirstSeen((end) => {
    const annotate = (value: string): void =>
      void write(client, end.before, value).catch((error: unknown) =>
        log.warn({ error, gameServer: end.before.metadata.name }, "cannot record why a match was disrupted"),
      );
    const known = disruptionOf(end.current());
    if (known) return annotate(known);
    void end.settled.then(() => {
      const late = disruptionOf(end.current());
      if (late) annotate(late);
    });
  });
}

async function write(client: Options["client"], { metadata }: GameServer, value: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const server = await unlessNotFound(client.get(GAMESERVERS, metadata.namespace ?? "", metadata.name ?? ""));
    if (!server || server.metadata.uid !== metadata.uid) return;
    const annotations = { ...server.metadata.annotations, [DISRUPTED_MATCH_ANNOTATION]: value };
    try {
      await unlessNotFound(client.update(GAMESERVERS, { ...server, metadata: { ...server.metadata, annotations } }));
      return;
    } catch (error) {
      if (!isConflict(error) || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

/** Entries and pages of the match history, with names of a usual length and every time. */
import { randomUUID } from "node:crypto";
import { MATCHHISTORIES, type StoredEnd } from "#api/endings/history.ts";
import { FULL_PAGE } from "#controllers/endings/history-pages.ts";
import type { Client } from "#kube/client.ts";

export function storedEnd(): StoredEnd {
  const [time, server] = [new Date().toISOString(), `battle-royale-x7k2p-${randomUUID().slice(0, 5)}`];
  const names = { matchUid: `${randomUUID()}/1234567890`, server, fleet: "battle-royale", match: randomUUID() };
  const times = { waitMs: 9700, loadMs: 8100, confirmMs: 8400, traceId: randomUUID().replaceAll("-", "") };
  const end = { endedAt: time, cause: "Completed", stop: "Clean", stoppedAt: time.replace(/\.\d+/, "") };
  return { ...names, revision: 12, startedAt: time, times, ...end };
}

export async function fillHistory(client: Pick<Client, "create">, ends: number): Promise<void> {
  const first = Date.now() - ends;
  for (let page = 0; page < ends / FULL_PAGE; page++) {
    const time = new Date().toISOString();
    await client.create(MATCHHISTORIES, {
      apiVersion: "stadion.dev/v1",
      kind: MATCHHISTORIES.kind,
      metadata: { namespace: "default", name: `${first + page}` },
      spec: {
        follows: `${first + page - 1}`,
        since: time,
        until: time,
        ends: Array.from({ length: FULL_PAGE }, storedEnd),
      },
    });
  }
}

/** The log of one match, without the lines of its server's other matches. */
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { endedServer } from "./endings.ts";
import { explain } from "./errors.ts";
import type { MatchLog } from "./match-protocol.ts";
import { findMatchRow } from "./match-views.ts";
import type { Backend } from "./options.ts";
import { MAX_LOG_LINES } from "./protocol.ts";
import { requireName } from "./view-query.ts";

export async function readMatchLog(backend: Backend, body: JsonObject, signal: AbortSignal): Promise<MatchLog> {
  const [namespace, name] = [requireName("namespace", body.namespace), requireName("name", body.name)];
  const cache = backend.caches.for(namespace);
  const match = findMatchRow(cache, { namespace, name, uid: String(body.uid) });
  if (!match || !backend.matchLog) throw statusError("NotFound", `This match of game server ${name} is not known`);
  try {
    return { text: (await Array.fromAsync(backend.matchLog(match, MAX_LOG_LINES, signal))).join("\n") };
  } catch (error) {
    const { record, ending } = endedServer(cache, match.server.uid) ?? {};
    const text = (record?.spec.onlyMatch && ending?.matchStart === match.startedAt && record.spec.output) || "";
    const rest = text ? "Its record has these last lines." : "Its server's page may have more.";
    const cause = backend.isLocal && !match.matchId ? "only a match with an ID has its own log" : explain(error);
    return { text, problem: `Cannot show the log of this match: ${cause}. ${rest}` };
  }
}

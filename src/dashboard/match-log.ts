/** The log of one match, without the lines of its server's other matches. */

import { text } from "node:stream/consumers";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import { parseTime } from "#api/meta/time.ts";
import { openLog } from "#operations/logs.ts";
import { explain } from "./errors.ts";
import type { MatchLog, MatchRow } from "./match-protocol.ts";
import { findMatchRow } from "./match-views.ts";
import type { Backend } from "./options.ts";
import { MAX_LOG_LINES } from "./protocol.ts";
import { newestNamed } from "./server-views.ts";
import { requireName } from "./view-query.ts";

export async function readMatchLog(backend: Backend, body: JsonObject, signal: AbortSignal): Promise<MatchLog> {
  const [namespace, name] = [requireName("namespace", body.namespace), requireName("name", body.name)];
  const cache = backend.caches.for(namespace);
  const match = findMatchRow(cache, { namespace, name, uid: String(body.uid) });
  if (!match || !backend.matchLog) throw statusError("NotFound", `This match of game server ${name} is not known`);
  try {
    return { text: (await Array.fromAsync(backend.matchLog(match, MAX_LOG_LINES, signal))).join("\n") };
  } catch (error) {
    const { ending } = cache.ends.serverEnd(match.server.uid) ?? {};
    const isLast = !!ending?.inMatch && parseTime(ending.matchStartedAt) === match.startedAt;
    const lastLines = (isLast && (ending.onlyMatch || !match.matchId) && ending.output) || "";
    if (match.matchId) {
      const rest = lastLines ? "Its record has these last lines." : "Its server's page may have more.";
      return { text: lastLines, problem: `Cannot show the log of this match: ${explain(error)}. ${rest}` };
    }
    // Logs are found by name, so an earlier server must not get a later one's.
    const whole = newestNamed(cache, namespace, name) === match.server.uid && (await serverLog(backend, match, signal));
    return whole || lastLines
      ? { text: whole || lastLines, problem: "This match has no ID, so this is the output of its whole server." }
      : { text: "", problem: "Cannot show the log of this match: its server's log is gone." };
  }
}

function serverLog(
  { caches, transport, isLocal = false }: Backend,
  { server }: MatchRow,
  signal: AbortSignal,
): Promise<string> {
  const { namespace, name, uid } = server;
  const { container } = caches.for(namespace).ends.servers.get(uid)?.server.spec ?? {};
  return openLog(transport, { namespace, name, container, tail: MAX_LOG_LINES, includeEnded: isLocal, signal })
    .then(text)
    .catch(() => "");
}

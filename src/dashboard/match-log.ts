/** The log of one match, without the lines of its server's other matches. */

import { text } from "node:stream/consumers";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { isNotFound, statusError, unlessNotFound } from "#api/meta/status.ts";
import { parseTime } from "#api/meta/time.ts";
import { openLog } from "#operations/logs.ts";
import { onlyMatchOfRun } from "#rules/match/describe.ts";
import { readMatch } from "#rules/match/read.ts";
import { explain } from "./errors.ts";
import type { MatchLog, MatchRow } from "./match-protocol.ts";
import { findMatchRow } from "./match-views.ts";
import type { Backend, MatchLogOptions } from "./options.ts";
import { MAX_LOG_LINES } from "./protocol.ts";
import { newestNamed } from "./server-page.ts";
import { requireName } from "./view-query.ts";

const NO_ID = "it has no ID, and nothing shows which lines of its server's log are its own";

/** With `untilEnd`, it answers only once the game has stopped, so that the lines of its save are included. */
export async function readMatchLog(backend: Backend, body: JsonObject, signal: AbortSignal): Promise<MatchLog> {
  const [namespace, name] = [requireName("namespace", body.namespace), requireName("name", body.name)];
  const match = findMatchRow(backend.caches.for(namespace), { namespace, name, uid: String(body.uid) });
  if (!match) throw statusError("NotFound", `This match of game server ${name} is not known`);
  const follow = body.untilEnd === true && match.endedAt !== undefined;
  const lines: string[] = [];
  let problem: string | undefined;
  const warn = (message: string): void => {
    problem = `Note: ${message}.`;
  };
  try {
    for await (const block of linesOf(backend, match, { tail: MAX_LOG_LINES, follow, warn }, signal)) {
      for (const line of block.toString().split("\n")) lines.push(line);
      lines.splice(0, lines.length - MAX_LOG_LINES);
    }
    return { text: lines.join("\n"), problem, reach: follow ? "End" : "Now" };
  } catch (error) {
    const why = isNotFound(error) ? "the cluster no longer has its server's log" : explain(error);
    if (lines.length > 0) return { text: lines.join("\n"), problem: `The rest is missing: ${why}.` };
    const lastLines = recordedLines(backend, match);
    const rest = lastLines ? "Its record has these last lines." : "Its server's page may have more.";
    return { text: lastLines, problem: `Cannot show the log of this match: ${why}. ${rest}` };
  }
}

async function* linesOf(
  backend: Backend,
  match: MatchRow,
  options: MatchLogOptions,
  signal: AbortSignal,
): AsyncGenerator<Buffer | string> {
  const { caches, client, transport, isLocal = false, matchLog } = backend;
  const { namespace, name, uid } = match.server;
  const cache = caches.for(namespace);
  const observed = cache.ends.servers.get(uid);
  // Logs are found by name, so an earlier server must not get a later one's.
  if (
    !match.matchId &&
    observed &&
    newestNamed(cache, namespace, name) === uid &&
    isAlone(observed.server, match, isLocal)
  ) {
    const request = { namespace, name, container: observed.server.spec.container, tail: options.tail, signal };
    // A server that can be reused has a log that never ends.
    const isLast = options.follow && !observed.server.spec.reuse;
    const whole = await text(await openLog(transport, { ...request, follow: isLast, includeEnded: isLocal }));
    // The next match may have begun during the read.
    const later = (await unlessNotFound(client.get(GAMESERVERS, namespace, name))) ?? observed.server;
    if (!isAlone(later, match, isLocal)) throw new Error(NO_ID);
    if (whole) yield whole.replace(/\n$/, "");
    return;
  }
  if (!match.matchId && (await isKeptAlone(backend, match))) {
    const kept = await text(
      await openLog(transport, { namespace, name, tail: options.tail, includeEnded: true, signal }),
    );
    if (kept) yield kept.replace(/\n$/, "");
    return;
  }
  // The local node agent cuts out only the matches that have an ID.
  if (!matchLog || (isLocal && !match.matchId)) throw new Error(NO_ID);
  yield* matchLog(match, options, signal);
}

/** True if the server's log has no other match. A Pod's log has all runs, and a local one only the latest. */
function isAlone(server: GameServer, { uid }: MatchRow, isLocal: boolean): boolean {
  return onlyMatchOfRun(server) === uid && (isLocal || !readMatch(server).followsAnother);
}

/** True if the log that a local cluster has kept under the server's name has no other match. */
async function isKeptAlone(
  { agent, caches }: Backend,
  { uid, server: { namespace, name } }: MatchRow,
): Promise<boolean> {
  const newest = (await agent?.endedPods())?.find((each) => each.namespace === namespace && each.name === name);
  return newest?.onlyMatchUid === uid && !caches.for(namespace).servers.lister.get(`${namespace}/${name}`);
}

/** Empty unless its server has ended in it, and those lines are of this match alone. */
function recordedLines({ caches, isLocal = false }: Backend, match: MatchRow): string {
  const { ending, observed } = caches.for(match.server.namespace).ends.serverEnd(match.server.uid) ?? {};
  const isLast = !!ending?.inMatch && parseTime(ending.matchStartedAt) === match.startedAt;
  return (
    (isLast && (ending.onlyMatch || (observed && isAlone(observed.server, match, isLocal))) && ending.output) || ""
  );
}

/** The output of one match, on either kind of cluster. */
import { oneLine } from "#api/meta/printable.ts";
import { isNotFound, StatusError } from "#api/meta/status.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import type { DashboardOptions } from "#dashboard/options.ts";
import { describeMatchName, type FoundMatch, serverOf } from "#diagnosis/ends/find-match.ts";
import type { MatchOutput } from "#diagnosis/explain/explain-match.ts";
import { logLinkLines, logLinkOfMatch } from "#diagnosis/explain/log-link.ts";
import { LOG_TIMEOUT_MS, MAX_OUTPUT_LENGTH, MAX_OUTPUT_LINES, sourceOf } from "#diagnosis/source.ts";
import type { Connection } from "#local/connection.ts";
import { StadionError } from "#operations/errors.ts";
import { gameContainer, openLog } from "#operations/logs.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { printBlock, splitBlocks } from "../logs/print-lines.ts";
import type { Session } from "../session.ts";
import { findNamedMatch, type MatchOptions } from "./match-options.ts";
import { NoMatchLog } from "./no-match-log.ts";
import { lastOf, type MatchLogOptions, podMatchLog } from "./pod-match-log.ts";

/** Yields one or more lines at a time, without the last line break. Throws `NoMatchLog`. */
export function matchLog(
  session: Session,
  connection: Connection,
  match: FoundMatch,
  options: MatchLogOptions & { readonly warn?: (message: string) => void },
  signal: AbortSignal = session.signal,
): AsyncIterable<Buffer> {
  const { client, transport } = connection;
  const { warn = sourceOf(session, connection).warn } = options;
  if (session.kubernetes) return podMatchLog({ client, transport, warn, signal }, match, options);
  const { namespace, matchUid, gameServerName: name } = match;
  // The node agent finds the part of a log only for a match with an ID.
  if (!match.matchId)
    return (async function* () {
      if (!(await serverOf(client, match))) throw new NoMatchLog("gone", "its log was not kept");
      warn("this match has no ID, so this is the output of its whole server");
      const container = await gameContainer(client, namespace, name);
      yield* splitBlocks(
        await openLog(transport, { ...options, namespace, name, container, includeEnded: true, signal }),
      );
    })();
  // `matchUid` selects the log, so the request names no Pod.
  const request = { ...options, namespace, name: "-", matchUid, includeEnded: true, signal };
  return (async function* () {
    yield* splitBlocks(await openLog(transport, request).catch(explainRefusal));
    const matches = options.follow ? await session.agent.matches().catch(() => []) : [];
    if (matches.some((each) => each.matchUid === matchUid && each.sharesOutput)) throw new NoMatchLog("shared");
  })();
}

/** `matchLog` for the rows of a dashboard. */
export const dashboardMatchLog =
  (session: Session, connection: Connection): DashboardOptions["matchLog"] =>
  ({ server: { namespace, name }, uid, matchId, state }, options, signal) => {
    const match = { namespace, gameServerName: name, matchUid: uid, matchId, state, otherFailures: [] };
    return matchLog(session, connection, match, options, signal);
  };

function explainRefusal(error: unknown): never {
  if (error instanceof StatusError && error.status.reason === "BadRequest") throw new NoMatchLog("shared");
  throw isNotFound(error) ? new NoMatchLog("gone", "its log was not kept") : error;
}

/** The cause, and where else to look. */
function describeMissingLog({ commandPrefix }: Session, match: FoundMatch, { code, message }: NoMatchLog): string {
  const { gameServerName, namespace, region, ending } = match;
  const server = oneLine(gameServerName) + namespaceFlag(namespace);
  if (code === "shared" || code === "unknown")
    return `${message}. For the whole server, run "${commandPrefix} logs ${server}"`;
  if (ending) return `${message}. For the server's record, run "${commandPrefix} why ${server}"`;
  if (code === "gone" && region)
    return `this cluster has no log of its server ${oneLine(gameServerName)}, of region ${oneLine(region)}`;
  return `${message}. It ran on game server ${oneLine(gameServerName)}`;
}

/** The last lines of a match, for `why`. */
export function lastMatchOutput(session: Session, connection: Connection, match: FoundMatch): Promise<MatchOutput> {
  const signal = AbortSignal.any([session.signal, AbortSignal.timeout(LOG_TIMEOUT_MS)]);
  return Array.fromAsync(matchLog(session, connection, match, { tail: MAX_OUTPUT_LINES }, signal)).then(
    (lines) => ({ hasLog: true, output: lines.join("\n").slice(-MAX_OUTPUT_LENGTH).toWellFormed() || undefined }),
    (error: unknown) => ({
      hasLog: false,
      output: match.ending?.output,
      logProblem: error instanceof NoMatchLog ? describeMissingLog(session, match, error) : messageOf(error),
    }),
  );
}

/** `logs --match-id` and `logs --world`. */
export async function printMatchLog(
  session: Session,
  connection: Connection,
  options: MatchOptions & MatchLogOptions,
): Promise<void> {
  const { terminal } = session;
  const source = sourceOf(session, connection);
  const match = await findNamedMatch(source, options);
  let hasPrinted = false;
  try {
    for await (const block of matchLog(session, connection, match, options)) {
      await printBlock(block, terminal);
      hasPrinted = true;
    }
  } catch (error) {
    if (session.signal.aborted) return;
    if (!(error instanceof NoMatchLog)) throw error;
    const subject = `${hasPrinted ? "the rest of " : ""}the log of ${describeMatchName(match)}`;
    const output = !hasPrinted && match.ending?.output;
    const link = logLinkLines(await logLinkOfMatch(source, match));
    const problem = `cannot print ${subject}: ${describeMissingLog(session, match, error)}`;
    if (!output) throw new StadionError("Refused", [problem, ...link].join("\n"));
    terminal.err([`Cannot print ${subject}: ${error.message}. Its record has these last lines.`, ...link].join("\n"));
    for (const line of lastOf(output.trimEnd().split("\n"), options.tail))
      await printBlock(Buffer.from(line), terminal);
  }
}

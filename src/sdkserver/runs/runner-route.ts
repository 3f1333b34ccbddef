/**
 * Serves the runner's reports on the SDK's HTTP port. The body of the response is the order.
 *
 *     POST /stadion/runner?[run=N[&exitCode=N|&FLAG|&stopStep=TEXT|&tcp=LINES&udp=LINES]]
 *
 * FLAG is `terminating`, `bothSignalled`, `stepsSkipped`, `ipv4Only`, `ipv6Only`, `hasEnded`, `codeUnseen`, `gameExited` or `mayRestart`.
 * `tcp` and `udp` are lines of the kernel's socket tables, which show the ports that the game listens on.
 */
import { type RunOrder, type RunReport, STOP_SIGNALS } from "#api/core/supervision.ts";
import type { Page } from "#net/grpc/rest.ts";
import { onlyOnLoopback, socketsIn } from "#runtime/listening-ports.ts";
import type { GameRuns } from "./game-runs.ts";

/** Tests whether the socket with this inode belongs to the SDK server. */
type SocketTest = (inode: string) => Promise<boolean | undefined>;

const REPORT =
  /^\/stadion\/runner\?(?:run=(\d{1,9})(?:&exitCode=(\d{1,3})|&(terminating|bothSignalled|stepsSkipped|ipv[46]Only|hasEnded|codeUnseen|gameExited|mayRestart)|&(tcp=[^&]*&udp=[^&]*)|&(stopStep=[^&]{1,512}))?)?$/;

/**
 * Creates the HTTP handler for the runner's reports. `isOwnSocket` excludes a sidecar's own listeners, which share the
 * Pod's network and must not count as the game's.
 */
export const runnerRoute =
  (runs: Pick<GameRuns, "report">, isOwnSocket?: SocketTest): Page =>
  (request, response) => {
    const parts = request.method === "POST" && REPORT.exec(request.url ?? "");
    if (!parts) return false;
    const disconnected = new AbortController();
    response.once("close", () => disconnected.abort());
    request.resume();
    void parseReport(parts, isOwnSocket)
      .then((report) => runs.report(report, disconnected.signal))
      .then(orderText, () => "wait")
      .then((order) => response.writeHead(200, { "content-length": order.length, connection: "close" }).end(order));
    return true;
  };

/** Builds a report from a URL that matched `REPORT`. */
async function parseReport(
  [, run, exitCode, flag, tables, step]: RegExpExecArray,
  isOwnSocket?: SocketTest,
): Promise<RunReport> {
  const sockets = [...new URLSearchParams(tables)].flatMap(([table, text]) => socketsIn(table, text));
  const areOwn = await Promise.all(sockets.map(({ port, inode }) => port.startsWith("TCP") && isOwnSocket?.(inode)));
  const listening = sockets.filter((_, at) => !areOwn[at]);
  return {
    ...(run && { run: Number(run) }),
    ...(exitCode && { exitCode: Number(exitCode) }),
    ...(flag && { [flag === "terminating" ? "isTerminating" : flag]: true }),
    ...Object.fromEntries(new URLSearchParams(step)),
    ...(tables && { listening: listening.map(({ port }) => port), loopback: onlyOnLoopback(listening) }),
  };
}

/** Encodes an order as a response body. A launch becomes `start?` and a query string. */
function orderText(order: RunOrder): string {
  if (typeof order === "string") return order;
  const { replacements, stopSignal, stopCommand = [], normalExitCodes = [], ...plain } = order;
  const entries = [
    ...Object.entries({ ...plain, stopSignal: stopSignal && STOP_SIGNALS[stopSignal] }),
    ...Object.entries(replacements).flatMap((pair) => pair.map((text) => ["replace", text])),
    ...stopCommand.map((line) => ["stopCommand", line]),
    ...normalExitCodes.map((code) => ["normalExitCode", code]),
  ];
  const query = new URLSearchParams();
  for (const [name, value] of entries) if (value !== undefined) query.append(String(name), String(value));
  return `start?${query}`;
}

/**
 * Creates a handler that accepts only the wrapper's reports. It serves a local cluster, where the node
 * agent makes all other reports.
 */
export const wrapperRoute =
  (runs: Pick<GameRuns, "report">): Page =>
  (request, response) =>
    /&(?:(?:bothSignalled|stepsSkipped|hasEnded|codeUnseen)$|stopStep=)|\?run=1&gameExited$/.test(request.url ?? "") &&
    runnerRoute(runs)(request, response);

/** The runner's one call, on the SDK's HTTP port: `POST /stadion/runner?run=N[&exitCode=N|&terminating]`. The body of the response is the order. */
import type { Page } from "#net/grpc/rest.ts";
import type { GameRuns } from "./game-runs.ts";

const REPORT = /^\/stadion\/runner\?run=(\d{1,9})(?:&exitCode=(\d{1,3})|&(terminating))?$/;

export const runnerRoute =
  (runs: Pick<GameRuns, "report">): Page =>
  (request, response) => {
    const [, run, exitCode, terminating] = (request.method === "POST" && REPORT.exec(request.url ?? "")) || [];
    if (run === undefined) return false;
    const left = new AbortController();
    response.once("close", () => left.abort());
    request.resume();
    void runs
      .report(
        { run: Number(run), ...(exitCode && { exitCode: Number(exitCode) }), isTerminating: !!terminating },
        left.signal,
      )
      .catch(() => "wait")
      .then((order) => response.writeHead(200, { "content-length": order.length, connection: "close" }).end(order));
    return true;
  };

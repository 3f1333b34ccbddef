/** A scripted SDK server, which can die at an exact moment. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { Server, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { eventually } from "#tests/process-harness/eventually.ts";
import { type Forwarder, framed } from "./forwarder.ts";
import { SERVER_HOST } from "./node-with-game.ts";

export const STOPPING = "the SDK server is stopping";
/** Time for the forwarder to notice what the test has done. */
export const pause = () => sleep(50);
export const soon = (check: () => unknown) => eventually(check, { every: 5 });

export interface Call {
  /** The last part of the path. */
  readonly name: string;
  readonly isGrpc: boolean;
  readonly wasPinged: boolean;
  readonly wasHeld: boolean;
  readonly response: ServerResponse;
  body: string;
}

export function succeed({ isGrpc, response }: Call) {
  if (isGrpc) response.addTrailers({ "grpc-status": "0" });
  response.end(isGrpc ? framed() : "{}");
}

export function refuse({ isGrpc, response }: Call) {
  if (isGrpc) response.writeHead(200, { "grpc-status": "14", "grpc-message": STOPPING }).end();
  else response.writeHead(503).end(JSON.stringify({ code: 14, message: STOPPING }));
}

export const hang = () => {};

/** `handle` gets each complete request. Without `run`, the server names no run. */
export async function serve(
  { grpcPort, httpPort }: Forwarder,
  run: string | undefined,
  handle: (call: Call) => void = succeed,
) {
  const calls: Call[] = [];
  const sockets: Socket[] = [];
  const rest = createServer((incoming, response) => {
    const { url = "", headers, httpVersionMajor } = incoming;
    if (url === "/stadion/run")
      return void (run ? response.writeHead(204, { "stadion-run": run }).end() : response.writeHead(404).end("{}"));
    const name = url.split("/").at(-1)!;
    const [wasPinged, wasHeld] = [!!headers["stadion-pinged"], !!headers["stadion-held-ms"]];
    const call = { name, isGrpc: httpVersionMajor === 2, wasPinged, wasHeld, response, body: "" };
    calls.push(call);
    incoming.on("data", (chunk) => (call.body += chunk)).on("end", () => script.handle(call));
  }).listen(httpPort, SERVER_HOST);
  const grpc = createHttp2Server({ maxSessionMemory: 1000 }, (...pair) =>
    rest.emit("request" as string, ...pair),
  ).listen(grpcPort, SERVER_HOST);
  await Promise.all(
    [rest, grpc].map((server) =>
      once(
        server.on("connection", (socket: Socket) => sockets.push(socket)),
        "listening",
      ),
    ),
  );
  // An HTTP server's own method also closes idle connections.
  const refuseConnections = () => {
    for (const server of [rest, grpc]) Server.prototype.close.call(server);
  };
  const kill = () => {
    for (const server of [rest, grpc]) server.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(kill);
  const received = (count: number) => soon(() => expect(calls).toHaveLength(count));
  const names = () => calls.map(({ name }) => name).sort();
  const script = { calls, sockets, handle, refuseConnections, kill, received, names };
  return script;
}

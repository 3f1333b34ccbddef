/** Makes the calls of a typical game, and the kubelet's probe, to a sidecar process. */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { connect } from "node:http2";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";

export type Ports = Readonly<Record<"grpcPort" | "httpPort" | "healthPort", number>>;

export interface Game extends Disposable {
  ping(): Promise<unknown>;
  getGameServer(): Promise<unknown>;
  probe(): Promise<unknown>;
}

const HOST = "127.0.0.1";
const EMPTY_MESSAGE = Buffer.alloc(5);

/** Flags that leave the choice of ports to the system. */
export const FREE_PORTS: readonly string[] = ["--grpc-port=0", "--http-port=0", "--health-port=0"];

/** Reads the ports from a sidecar's log, and discards the rest of it. */
export async function portsOf(log: Readable): Promise<Ports> {
  for await (const line of createInterface(log))
    if (line.includes("SDK server is listening")) {
      setImmediate(() => log.resume());
      return JSON.parse(line);
    }
  throw new Error("The sidecar ended before it listened");
}

/** Resolves once the game has pinged, read its GameServer and called Ready. A gRPC game also watches it. */
export async function startGame(ports: Ports, protocol: "grpc" | "rest"): Promise<Game> {
  const game = protocol === "grpc" ? grpcGame(ports.grpcPort) : restGame(ports.httpPort);
  await game.ping();
  await game.getGameServer();
  await game.ready();
  return { ...game, probe: () => send(false, ports.healthPort, "GET", "/gshealthz") };
}

function grpcGame(port: number) {
  // A failed connection also fails its calls.
  const session = connect(`http://${HOST}:${port}`).on("error", () => {});
  const headers = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
  const open = (method: string) =>
    session
      .request({ ...headers, ":path": `/agones.dev.sdk.SDK/${method}` })
      .on("error", () => {})
      .resume();
  const call = (method: string): Promise<void> =>
    new Promise((resolve, reject) =>
      open(method)
        .end(EMPTY_MESSAGE)
        .once("trailers", (trailers) => trailers["grpc-status"] === "0" && resolve())
        .once("close", () => reject(new Error(`${method} failed`))),
    );
  const health = open("Health");
  open("WatchGameServer").end(EMPTY_MESSAGE);
  return {
    ping: () => new Promise((resolve) => health.write(EMPTY_MESSAGE, resolve)),
    getGameServer: () => call("GetGameServer"),
    ready: () => call("Ready"),
    [Symbol.dispose]: () => session.destroy(),
  };
}

function restGame(port: number) {
  const agent = new Agent({ keepAlive: true });
  return {
    ping: () => send(agent, port, "POST", "/health"),
    getGameServer: () => send(agent, port, "GET", "/gameserver"),
    ready: () => send(agent, port, "POST", "/ready"),
    [Symbol.dispose]: () => agent.destroy(),
  };
}

async function send(agent: Agent | false, port: number, method: string, path: string): Promise<void> {
  const sent = request({ agent, host: HOST, port, method, path }).end(method === "POST" ? "{}" : undefined);
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  await once(response.resume(), "end");
  if (response.statusCode !== 200) throw new Error(`${method} ${path} returned ${response.statusCode}`);
}

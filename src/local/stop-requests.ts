/**
 * How `stadion stop` reaches `stadion start`. A signal would not do: Windows has none, and a pid means nothing outside its container.
 * The supervisor sends `keep` or `end`, for what Ctrl-C would do with the game servers. The client replies with one of the two. When
 * the supervisor has finished, it sends `stopped` and the choice that it followed. On a named pipe, the client first sends the data
 * folder's token, and the supervisor replies `unauthorized` if it is wrong.
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { bearerCheck } from "#net/http/bearer-token.ts";
import { holdSocket, listenOnSocket } from "#net/http/listen.ts";
import { socketAddress, socketToken, usesNamedPipes } from "#net/http/local-socket.ts";
import { isNotListening } from "#net/http/socket-probe.ts";
import { StadionError } from "#operations/errors.ts";
import type { Clock } from "#runtime/clock.ts";
import { unusable } from "./connection.ts";

/** A suspended supervisor accepts connections, but never responds. */
const GREETING_TIMEOUT_MS = 10_000;
/** The longest line from a client, with room for the token. */
const MAX_LINE_BYTES = 1024;

const stopSocket = (dataDir: string): string => join(resolve(dataDir), "stop.sock");
const choice = (keepServers: boolean): string => (keepServers ? "keep\n" : "end\n");

/** Calls `take` with the client's next line and its line break. A client sends nothing more until it has a reply. */
function onNextLine(client: Socket, take: (line: string) => unknown): void {
  let line = "";
  const add = (bytes: Buffer): void => {
    line += bytes.toString("latin1");
    if (!line.includes("\n") && line.length < MAX_LINE_BYTES) return;
    client.off("data", add);
    take(line);
  };
  client.on("data", add);
}

async function hasToken(line: string, dataDir: string): Promise<boolean> {
  const token = await socketToken(stopSocket(dataDir));
  return token !== undefined && bearerCheck(token)({ authorization: line.trim() });
}

export interface StopListener {
  /** Aborted by the first request. */
  readonly requested: AbortSignal;
  /** The choice of the first request, and the default until then. */
  readonly keepServers: () => boolean;
  /** Accepts no more requests, and frees the socket for the next supervisor. Waiting clients stay connected. */
  close(): void;
  /** Disconnects the clients, and tells them whether the cluster has stopped. */
  finish(hasStopped: boolean): void;
}

/** The caller must hold the data folder's lock. */
export async function listenForStop(dataDir: string, keepByDefault: boolean, clock: Clock): Promise<StopListener> {
  const requested = new AbortController();
  const clients = new Set<Socket>();
  let keepServers = keepByDefault;
  let isClosed = false;
  const unauthenticated = new Set<Socket>();
  const serve = (client: Socket): void => {
    clients.add(client);
    client.on("close", () => clients.delete(client));
    client.write(choice(keepServers));
    onNextLine(client, (text) => {
      if (text !== choice(true) && text !== choice(false)) return void client.destroy();
      if (!requested.signal.aborted && !isClosed) keepServers = text === choice(true);
      requested.abort(new Error("stopped by stadion stop"));
    });
  };
  const server = createServer((client) => {
    client.on("error", () => {});
    if (!usesNamedPipes()) return serve(client);
    unauthenticated.add(client);
    const cancel = clock.after(GREETING_TIMEOUT_MS, () => unauthenticated.has(client) && client.destroy());
    client.on("close", cancel).on("close", () => unauthenticated.delete(client));
    onNextLine(client, async (line) => {
      if (!(await hasToken(line, dataDir))) client.end("unauthorized\n", () => client.destroy());
      else if (unauthenticated.delete(client)) serve(client);
    });
  });
  await listenOnSocket(server, stopSocket(dataDir));
  const release = holdSocket(server, stopSocket(dataDir), clock);
  const close = (): void => {
    isClosed = true;
    release();
    for (const client of unauthenticated) client.destroy();
    unauthenticated.clear();
    if (server.listening) server.close();
  };
  return {
    requested: requested.signal,
    keepServers: () => keepServers,
    close,
    finish: (hasStopped) => {
      close();
      for (const client of clients)
        client.end(hasStopped ? `stopped ${choice(keepServers)}` : "", () => client.destroy());
    },
  };
}

export interface StopClient extends Disposable {
  readonly keepsServersByDefault: boolean;
  /** Resolves with what happened to the game servers, or with `undefined` if the supervisor exited without saying. */
  stop(keepServers: boolean): Promise<"kept" | "ended" | undefined>;
}

/** Resolves with `undefined` if no supervisor accepts requests. Aborting `signal` disconnects. */
export async function connectToSupervisor(
  dataDir: string,
  signal: AbortSignal,
  clock: Clock,
): Promise<StopClient | undefined> {
  const token = await socketToken(stopSocket(dataDir));
  const socket = connect({ path: socketAddress(stopSocket(dataDir)), signal });
  try {
    await once(socket, "connect");
  } catch (error) {
    if (isNotListening(error)) return undefined;
    throw unusable(resolve(dataDir), error as NodeJS.ErrnoException);
  }
  const lines = createInterface({ input: socket.on("error", () => {}) })[Symbol.asyncIterator]();
  const read = async (): Promise<string | undefined> => {
    const { value } = await lines.next().catch(() => ({ value: undefined }));
    signal.throwIfAborted();
    return value;
  };
  if (usesNamedPipes()) socket.write(`Bearer ${token ?? ""}\n`);
  const cancel = clock.after(GREETING_TIMEOUT_MS, () => socket.destroy(new Error("timed out")));
  const greeting = await read().finally(cancel);
  if (greeting === undefined) return undefined;
  if (greeting === "unauthorized") {
    socket.destroy();
    throw new StadionError(
      "Refused",
      `cannot read a valid token in ${resolve(dataDir)}: only the user who started the cluster can stop it`,
    );
  }
  return {
    keepsServersByDefault: greeting === "keep",
    stop: async (keepServers) => {
      socket.write(choice(keepServers));
      const reply = await read();
      if (reply === undefined) return undefined;
      return reply === "stopped keep" ? "kept" : "ended";
    },
    [Symbol.dispose]: () => void socket.destroy(),
  };
}

/**
 * The agent's HTTP listener: a Unix socket that only its user can open, or a named pipe that requires the token.
 *
 *     GET  /healthz                  the `AgentIdentity`
 *     GET  /containers               every process container: pod, run, process id, log file
 *     GET  /ended                    every deleted pod whose logs are kept, newest first
 *     GET  /matches                  every match whose log is kept, running or ended
 *     GET  /usage                    the last sample of memory and CPU, as a `NodeUsage`
 *     GET  /logs?namespace&pod&…     the log for a `PodLogQuery`, framed by `log-frames.ts`; errors are a Kubernetes `Status`
 *     GET  /exec?…, /attach?…        a WebSocket for a `StreamQuery` (`streams/channels.ts`)
 *     POST /stop?keep=servers|none   responds, then shuts down gracefully; `keep=none&now=true` ends the grace periods
 */

import { once } from "node:events";
import { chmod, rm } from "node:fs/promises";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { addAbortSignal, Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { LoggedMatch } from "#api/core/logged-match.ts";
import type { NodeUsage } from "#api/core/usage.ts";
import { stringifyJson } from "#api/meta/json.ts";
import { badRequest, StatusError, statusError } from "#api/meta/status.ts";
import { bearerCheck } from "#net/http/bearer-token.ts";
import { holdSocket, listen } from "#net/http/listen.ts";
import { socketToken, usesNamedPipes } from "#net/http/local-socket.ts";
import { allowPausedReader } from "#net/http/peer-limits.ts";
import { createTimedServer } from "#net/http/peer-timeouts.ts";
import { isSocketListening } from "#net/http/socket-probe.ts";
import { serveUpgrades } from "#net/http/upgrades.ts";
import type { Clock } from "#runtime/clock.ts";
import { aborted, type Runnable } from "#runtime/runnable.ts";
import type { EndedPod } from "./logs/ended-logs.ts";
import { type LogPiece, writeFrames } from "./logs/log-frames.ts";
import type { PodLogQuery } from "./logs/pod-log.ts";
import { type Session, serveSession } from "./streams/channels.ts";
import type { StreamQuery } from "./streams/sessions.ts";

export type Keep = "servers" | "none";

export interface AgentIdentity {
  readonly node: string;
  readonly pid: number;
  /** Stadion's version. */
  readonly version: string;
  /** Distinguishes builds that have the same version. */
  readonly build?: string;
  /** The arguments it was started with. */
  readonly settings: readonly string[];
  /** RFC 3339. */
  readonly startedAt: string;
  /** True once the agent has loaded its Pods from the API server. */
  readonly ready: boolean;
  /** Set while it is stopping its Pods, after which it exits. */
  readonly stopping?: true;
}

export interface ContainerInfo {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly state: string;
  readonly restartCount: number;
  readonly pid?: number;
  /** It has no process because it waits for the order to start one. */
  readonly idle?: true;
  readonly logFile: string;
  /** If it is being stopped, the end of its grace period in milliseconds since the epoch. */
  readonly killAt?: number;
  /** The ports, such as `UDP/7000`, that another program had when the process started. */
  readonly takenPorts?: readonly string[];
}

export interface AgentServerOptions {
  readonly socketPath: string;
  readonly identity: () => AgentIdentity;
  readonly containers: () => readonly ContainerInfo[];
  readonly endedPods: () => Promise<readonly EndedPod[]>;
  readonly matches: () => Promise<readonly LoggedMatch[]>;
  /** Throws `StatusError` if there is no sample. */
  readonly usage: () => NodeUsage;
  readonly openLog: (query: PodLogQuery, signal: AbortSignal) => Promise<AsyncIterable<LogPiece>>;
  readonly sessionFor: (query: StreamQuery) => Session;
  readonly tryClose?: (() => boolean) | undefined;
  readonly stop: (keep: Keep, now: boolean) => void;
  readonly clock: Clock;
}

/** Another agent is listening on this socket. */
export class AgentRunningError extends Error {
  override readonly name = "AgentRunningError";
  readonly code = "AgentRunning";
}

/** A socket's path is limited by the system, to 107 bytes on Linux and 103 on macOS. */
const MAX_SOCKET_PATH_BYTES = 103;

/**
 * Ready once it listens. Replaces a stale socket file and recreates a deleted one. Rejects with `AgentRunningError` if another
 * agent is listening.
 */
export function createAgentServer(options: AgentServerOptions): Runnable {
  const listening = Promise.withResolvers<void>();
  listening.promise.catch(() => {});
  return {
    name: "node agent socket",
    ready: () => listening.promise,
    run: async (signal) => {
      const server = createTimedServer(options.clock, (request, response) => void handle(request, response, options));
      serveUpgrades(server);
      // `closeAllConnections` leaves these out.
      server.on("upgrade", (_, socket) => addAbortSignal(signal, socket));
      try {
        await listenAlone(server, options.socketPath);
        listening.resolve();
      } catch (error) {
        listening.reject(error);
        throw error;
      }
      const release = holdSocket(server, options.socketPath, options.clock);
      await aborted(signal);
      release();
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}

async function listenAlone(server: Server, path: string): Promise<void> {
  if (!usesNamedPipes() && Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES)
    throw new RangeError(`the socket's path is longer than ${MAX_SOCKET_PATH_BYTES} bytes: ${path}`);
  if (await isSocketListening(path)) throw new AgentRunningError(`a node agent is already running at ${path}`);
  await rm(path, { force: true });
  await listen(server, { path });
  if (usesNamedPipes()) return;
  await chmod(path, 0o600);
  // A recreated socket needs its mode set again.
  server.on("listening", () => void chmod(path, 0o600).catch(() => {}));
}

async function handle(request: IncomingMessage, response: ServerResponse, options: AgentServerOptions): Promise<void> {
  try {
    if (usesNamedPipes()) await authenticate(request, options.socketPath);
    const url = new URL(request.url ?? "/", "http://agent");
    switch (`${request.method} ${url.pathname}`) {
      case "GET /healthz":
        return reply(response, 200, options.identity());
      case "GET /containers":
        return reply(response, 200, options.containers());
      case "GET /ended":
        return reply(response, 200, await options.endedPods());
      case "GET /matches":
        return reply(response, 200, await options.matches());
      case "GET /usage":
        return reply(response, 200, options.usage());
      case "GET /logs":
        return await sendLog(response, logQuery(url.searchParams), options);
      case "GET /exec":
        return await serveSession(response, options.sessionFor(streamQuery("exec", url.searchParams)));
      case "GET /attach":
        return await serveSession(response, options.sessionFor(streamQuery("attach", url.searchParams)));
      case "POST /stop": {
        const keep = keepOf(url.searchParams.get("keep") ?? "servers");
        const now = keep === "none" && url.searchParams.get("now") === "true";
        if (url.searchParams.get("upgrade") === "true" && options.tryClose?.() === false)
          throw statusError("Conflict", "a game has just begun a match");
        reply(response, 202, { keep });
        return void response.once("close", () => options.stop(keep, now));
      }
      default:
        throw statusError("NotFound", "unknown node agent path");
    }
  } catch (error) {
    if (response.headersSent) return void response.destroy();
    const { status } = error instanceof StatusError ? error : statusError("InternalError", String(error));
    reply(response, status.code, status);
  }
}

async function authenticate({ headers }: IncomingMessage, socketPath: string): Promise<void> {
  const token = await socketToken(socketPath);
  if (!token) throw statusError("Unauthorized", "the node agent cannot read the token in its data folder");
  if (!bearerCheck(token)(headers)) throw statusError("Unauthorized", "Unauthorized");
}

async function sendLog(response: ServerResponse, query: PodLogQuery, options: AgentServerOptions): Promise<void> {
  const gone = new AbortController();
  response.once("close", () => gone.abort());
  const pieces = await options.openLog(query, gone.signal);
  allowPausedReader(response);
  response.writeHead(200, { "content-type": "application/octet-stream" });
  response.flushHeaders();
  await pipeline(Readable.from(writeFrames(pieces), { objectMode: false }), response).catch(() => response.destroy());
}

function reply(response: ServerResponse, status: number, value: unknown): void {
  response.writeHead(status, { "content-type": "application/json" }).end(stringifyJson(value));
}

function keepOf(text: string): Keep {
  if (text === "servers" || text === "none") return text;
  throw badRequest(`keep must be servers or none, not ${JSON.stringify(text)}`);
}

function streamQuery(kind: StreamQuery["kind"], query: URLSearchParams): StreamQuery {
  const flag = (name: string): boolean => query.get(name) === "true";
  return {
    kind,
    namespace: query.get("namespace") ?? "",
    pod: query.get("pod") ?? "",
    container: query.get("container") ?? "",
    command: query.getAll("command"),
    stdin: flag("stdin"),
    stdout: flag("stdout"),
    stderr: flag("stderr"),
    tty: flag("tty"),
  };
}

function logQuery(query: URLSearchParams): PodLogQuery {
  const number = (name: string): number | undefined => {
    const text = query.get(name);
    if (text === null) return undefined;
    if (!/^\d{1,15}$/.test(text)) throw badRequest(`${name} must be a whole number, not ${JSON.stringify(text)}`);
    return Number(text);
  };
  const flag = (name: string) => query.get(name) === "true";
  return {
    namespace: query.get("namespace") ?? "",
    pod: query.get("pod") ?? "",
    container: query.get("container") ?? undefined,
    previous: flag("previous"),
    ended: flag("ended"),
    matchUid: query.get("matchUid") ?? undefined,
    follow: flag("follow"),
    timestamps: flag("timestamps"),
    tailLines: number("tailLines"),
    sinceSeconds: number("sinceSeconds"),
    limitBytes: number("limitBytes"),
    from: query.get("from") ?? undefined,
  };
}

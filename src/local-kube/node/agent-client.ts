/** Client of the node agent's socket, used by the supervisor, the API server and the CLI. */

import { once } from "node:events";
import { existsSync } from "node:fs";
import { type IncomingMessage, type OutgoingHttpHeaders, type RequestOptions, request } from "node:http";
import type { Duplex } from "node:stream";
import type { LoggedMatch } from "#api/core/logged-match.ts";
import type { NodeUsage } from "#api/core/usage.ts";
import type { UpgradeResponse } from "#api/meta/exchange.ts";
import { isJsonObject, parseJson } from "#api/meta/json.ts";
import { type Status, StatusError, statusError } from "#api/meta/status.ts";
import { socketAddress, socketToken, usesNamedPipes } from "#net/http/local-socket.ts";
import { isNotListening } from "#net/http/socket-probe.ts";
import type { AgentIdentity, ContainerInfo, Keep } from "./agent-server.ts";
import type { EndedPod } from "./logs/ended-logs.ts";
import { type LogPiece, readFrames } from "./logs/log-frames.ts";
import type { PodLogQuery } from "./logs/pod-log.ts";
import type { StreamQuery } from "./streams/sessions.ts";

export interface AgentClient {
  /** `undefined` if no agent is listening. Rejects with `AgentSilentError`. */
  identity(): Promise<AgentIdentity | undefined>;
  containers(): Promise<readonly ContainerInfo[]>;
  /** The deleted pods whose logs are kept, newest first. */
  endedPods(): Promise<readonly EndedPod[]>;
  /** The matches whose logs are kept, running or ended. */
  matches(): Promise<readonly LoggedMatch[]>;
  /** The last sample of memory and CPU. Rejects with ServiceUnavailable if there is none. */
  usage(): Promise<NodeUsage>;
  /** Rejects with `StatusError` if the log does not exist or, as ServiceUnavailable, if no agent is listening. */
  logs(query: PodLogQuery, signal?: AbortSignal): Promise<AsyncIterable<LogPiece>>;
  /** Passes on a client's WebSocket handshake. Rejects with `StatusError`. */
  openStream(
    kind: StreamQuery["kind"],
    query: URLSearchParams,
    handshake: OutgoingHttpHeaders,
    signal: AbortSignal,
  ): Promise<UpgradeResponse>;
  /**
   * Resolves when the request is accepted. The agent then stops its game servers (`none`) or leaves them running, and exits.
   * With `now`, they are killed without a grace period. With `upgrade`, it rejects with `Conflict` if a game has just begun a match.
   */
  stop(keep: Keep, options?: { readonly now?: boolean; readonly upgrade?: boolean }): Promise<void>;
}

/** The agent is listening but does not respond: it is suspended or hung. */
export class AgentSilentError extends Error {
  override readonly name = "AgentSilentError";
  readonly code = "AgentSilent";
}

/** Error codes for an agent that exits during a request. */
const ENDED: ReadonlySet<unknown> = new Set(["ECONNRESET", "EPIPE"]);

const isGone = (error: unknown): boolean => isNotListening(error) || ENDED.has((error as NodeJS.ErrnoException).code);

function unavailableIfGone(error: unknown): never {
  throw isGone(error) ? statusError("ServiceUnavailable", "the node agent is not available yet") : error;
}

/** `silenceMs` is the response timeout. It can be short, because the agent responds from memory. */
export function createAgentClient(socketPath: string, { silenceMs = 5_000 } = {}): AgentClient {
  const call = async (
    method: string,
    path: string,
    limits: Pick<RequestOptions, "signal" | "timeout"> = { timeout: silenceMs },
    headers: OutgoingHttpHeaders = {},
  ): Promise<IncomingMessage> => {
    const token = await socketToken(socketPath);
    const socket: RequestOptions & { readonly servername: string } = {
      socketPath: socketAddress(socketPath),
      headers: { ...headers, ...(token && { authorization: `Bearer ${token}` }) },
      // Without a name, Node compiles a large regular expression to derive one.
      servername: "",
      agent: false,
    };
    const call = request({ ...socket, method, path, ...limits });
    call.on("timeout", () =>
      call.destroy(new AgentSilentError(`the node agent did not respond within ${silenceMs / 1000} s`)),
    );
    // Errors reach the caller through the response. A later one must not become an uncaught exception.
    call.on("error", () => {});
    call.on("upgrade", (response: IncomingMessage, stream: Duplex, head: Buffer) => {
      stream.on("error", () => {}).unshift(head);
      call.emit("response", response);
    });
    call.end();
    const [response] = (await once(call, "response")) as [IncomingMessage];
    if ((response.statusCode ?? 500) < 300) return response;
    const body = parseJson(await textOf(response));
    throw new StatusError((isJsonObject(body) ? body : {}) as unknown as Status);
  };
  const json = async (path: string): Promise<unknown> => parseJson(await textOf(await call("GET", path)));
  return {
    identity: async () => {
      // Fast path for the usual case at startup.
      if (!usesNamedPipes() && !existsSync(socketPath)) return undefined;
      try {
        return (await json("/healthz")) as AgentIdentity;
      } catch (error) {
        if (isGone(error)) return undefined;
        throw error;
      }
    },
    containers: async () => (await json("/containers")) as readonly ContainerInfo[],
    endedPods: async () => (await json("/ended")) as readonly EndedPod[],
    matches: async () => (await json("/matches")) as readonly LoggedMatch[],
    usage: async () =>
      (await json("/usage").catch((error: unknown) => {
        if (error instanceof AgentSilentError) throw statusError("ServiceUnavailable", error.message);
        return unavailableIfGone(error);
      })) as NodeUsage,
    logs: async (query, signal) => {
      const path = `/logs?${new URLSearchParams(parametersOf(query))}`;
      return readFrames(await call("GET", path, { signal }).catch(unavailableIfGone));
    },
    openStream: async (kind, query, handshake, signal) => {
      const { headers, socket } = await call("GET", `/${kind}?${query}`, { signal }, handshake).catch(
        unavailableIfGone,
      );
      return { type: "upgrade", status: 101, headers: headers as Record<string, string>, stream: socket };
    },
    stop: async (keep, { now = false, upgrade = false } = {}) => {
      await textOf(await call("POST", `/stop?keep=${keep}&now=${now}&upgrade=${upgrade}`));
    },
  };
}

function parametersOf(query: PodLogQuery): Record<string, string> {
  const set = Object.entries(query).filter(([, value]) => value !== undefined);
  return Object.fromEntries(set.map(([name, value]) => [name, String(value)]));
}

async function textOf(stream: IncomingMessage): Promise<string> {
  return Buffer.concat(await stream.toArray()).toString();
}

import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { JsonValue } from "#api/meta/json.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { heldTransport, isUnreached } from "#kube/transport/held-transport.ts";
import { type Transport, TransportError, type TransportRequest } from "#kube/transport/transport.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { socketTarget, usesNamedPipes } from "#net/http/local-socket.ts";
import { isSocketListening } from "#net/http/socket-probe.ts";
import { statOf } from "#operations/builds.ts";
import { StadionError } from "#operations/errors.ts";
import { DEFAULT_DATA_DIR, enclosingFolders, shellWord, stadionAt } from "#operations/hints.ts";
import type { Clock } from "#runtime/clock.ts";

export interface Connection {
  readonly transport: Transport;
  readonly client: Client;
  /** The data folder of the cluster, absolute. */
  readonly dataDir: string;
  close(): Promise<void>;
}

/** The API server's socket in a data folder. */
export const apiSocket = (dataDir: string): string => join(dataDir, "api.sock");
/** The node agent's socket in a data folder. */
export const agentSocket = (dataDir: string): string => join(dataDir, "agent.sock");

/** The supervisor listens here for as long as it runs. */
export const supervisorSocket = (dataDir: string): string => join(dataDir, "supervisor.sock");

/** Time allowed for the control plane to restart. */
const MAX_WAIT_MS = 10_000;
const PAUSE_MS = 100;

/** The connection broke after a write was sent, so the write may or may not have been applied. */
export class AnswerLost extends TransportError {}

/**
 * Connects to the cluster of a data folder. Throws `StadionError` if none is running or access is denied. For the first 10 s, if a
 * supervisor is running, requests wait for a restarting control plane and interrupted reads are retried. An interrupted write
 * rejects with `AnswerLost`.
 */
export function connect(dataDir: string, clock: Clock): Connection {
  const folder = resolve(dataDir);
  const socketPath = apiSocket(folder);
  try {
    // A named pipe takes the token, and a Unix socket takes write access.
    if (usesNamedPipes()) accessSync(join(folder, "token"), constants.R_OK);
    else accessSync(socketPath, constants.R_OK | constants.W_OK);
  } catch (cause) {
    throw unusable(folder, cause as NodeJS.ErrnoException);
  }
  const direct = httpTransport(socketTarget(socketPath));
  const enough = new AbortController();
  const cancel = clock.after(MAX_WAIT_MS, () => enough.abort());
  void isSocketListening(supervisorSocket(folder)).then((lives) => lives || enough.abort());
  const held = heldTransport(direct, { socketPath, clock, until: enough.signal });
  const exchange = async (request: TransportRequest): Promise<JsonValue> => {
    for (;;) {
      try {
        return await held.exchange(request);
      } catch (error) {
        if (!(error instanceof TransportError) || isUnreached(error)) throw error;
        if (request.method !== "GET") throw new AnswerLost(error.message, { cause: error.cause });
        if (enough.signal.aborted) throw error;
      }
      await clock.sleep(PAUSE_MS, enough.signal).catch(() => {});
    }
  };
  const transport: Transport = { ...held, exchange };
  const close = (): Promise<void> => {
    cancel();
    enough.abort();
    return direct.close();
  };
  return { transport, client: createClient(transport), dataDir: folder, close };
}

/** Explains why the socket cannot be used. A permission error does not show whether a cluster is running. */
export function unusable(folder: string, cause: NodeJS.ErrnoException): StadionError {
  const { code } = cause;
  if (code === "EACCES" || code === "EPERM") {
    const how =
      process.platform === "win32" ? "" : `, with "sudo -u ${shellWord(ownerOf(folder) ?? "USER")}" before it`;
    return new StadionError(
      "Usage",
      `permission denied for ${folder}: only the user who started the cluster can use it. Run the command as that user${how}. For a cluster of your own, choose another folder with --data-dir`,
      { cause },
    );
  }
  if (code === "ENOTDIR") return new StadionError("Usage", `${folder} is not a folder`, { cause });
  const above = clusterAbove(folder);
  const advice = above
    ? `to use the one in a parent folder, add --data-dir ${shellWord(above)}`
    : `start one with "${stadionAt(folder)} start", go to the folder where one was started, or name its data folder with --data-dir`;
  return new StadionError(
    "NotRunning",
    `no cluster is running in ${folder}: ${advice}. For Kubernetes, add --context or --kubeconfig`,
    { cause },
  );
}

/** The name of the other user who owns a folder, or the one above it that hides it. */
function ownerOf(folder: string): string | undefined {
  const uid = statOf(folder)?.uid;
  if (uid === undefined) return dirname(folder) === folder ? undefined : ownerOf(dirname(folder));
  if (uid === process.getuid?.()) return undefined;
  const { status, stdout } = spawnSync("id", ["-nu", String(uid)], { encoding: "utf8" });
  return status === 0 ? stdout.trim() : `#${uid}`;
}

/**
 * The data folder of this user's cluster in a parent folder, if `dataDir` is the default and does not exist. It is only for
 * hints, because a script's `stop` or `delete` must not reach another project's cluster.
 */
export function clusterAbove(dataDir: string): string | undefined {
  const [own, ...above] = enclosingFolders().map((folder) => join(folder, DEFAULT_DATA_DIR));
  if (resolve(dataDir) !== own || existsSync(dataDir)) return undefined;
  return above.find((folder) =>
    usesNamedPipes()
      ? existsSync(join(folder, "token"))
      : existsSync(apiSocket(folder)) && statSync(folder).uid === process.getuid?.(),
  );
}

import { type ChildProcess, spawn } from "node:child_process";
import { setMaxListeners } from "node:events";
import { mkdtemp, realpath } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { StadionError } from "#operations/errors.ts";
import { isNewEnough, TOO_OLD } from "#runtime/node-versions.mjs";
import { checkValueLimits, InputLimitError, MAX_FILE_VALUES } from "../api/meta/input-limits.ts";
import { messageOf } from "../runtime/describe-error.ts";
import { endedMatches } from "./ended-matches.ts";
import type { EndMatchResult, Match, MatchOptions } from "./match-types.ts";
import { decode, encode, type HostRequest, type HostResponse } from "./protocol.ts";
import { removeDataFolder } from "./remove-data-folder.ts";
import type { ClusterEndpoints, LocalCluster, StartOptions } from "./types.ts";
import { waitForStop } from "./wait-for-stop.ts";

/** The data folder holds Unix sockets, whose paths are limited to about 100 bytes. */
const MAX_TMPDIR_BYTES = 60;

/**
 * Starts an empty cluster in a temporary folder, on free loopback ports. It prints nothing, installs no signal handlers and does
 * not keep the process alive. It stops when `stop()` is called or the process ends, even by SIGKILL.
 */
export async function start(options: StartOptions = {}): Promise<LocalCluster> {
  if (!isNewEnough()) throw new StadionError("NotRunning", TOO_OLD);
  const dataDir = await temporaryFolder().catch((cause: unknown) => {
    throw new StadionError("NotRunning", `cannot create a temporary folder: ${messageOf(cause)}`, { cause });
  });
  const host = new HostProcess(dataDir);
  const stop = async (): Promise<void> => {
    await host.stop();
    // The host deletes it, unless the host was killed.
    const mounted = await removeDataFolder(dataDir);
    if (mounted) process.emitWarning(mounted);
  };
  try {
    return {
      ...(await host.call<ClusterEndpoints>("start", { options })),
      apply: (manifests) => host.call("apply", { manifests }),
      waitForFleet: (name, options = {}) => host.call("waitForFleet", { name, options }),
      allocate: (options = {}) => host.call("allocate", { options }),
      getMatch: (options) => host.call("callMatches", { call: "getMatch", options }),
      joinMatch: (match, options) => host.call("joinMatch", { match, options }),
      listMatches: (options = {}) => listMatches(host, options),
      endedMatches: (open, options) => endedMatches(host, open, options),
      // The responses have more fields, which only clients of several clusters need.
      confirm: async (options) => {
        const { gameServerName } = await host.call<{ gameServerName: string }>("callMatches", {
          call: "confirmMatch",
          options,
        });
        return { gameServerName };
      },
      endMatch: async (options) => {
        const { result, gameServerName } = await host.call<EndMatchResult>("callMatches", {
          call: "endMatch",
          options,
        });
        return { result, gameServerName };
      },
      waitForStop: (match, options) => waitForStop(host, match as MatchOptions, options?.signal),
      createToken: (name, options = {}) => host.call("createToken", { name, options }),
      // A name that is undefined by mistake must not turn into a list.
      get: (kind: string, ...rest: unknown[]) =>
        rest.length === 0 || (rest.length === 1 && typeof rest[0] === "object")
          ? host.call<never>("get", { kind, isList: true, options: rest.length === 0 ? {} : rest[0] })
          : host.call<never>("get", { kind, name: rest[0], options: rest[1] ?? {} }),
      logs: (name, options = {}) => host.call("logs", { name, options }),
      delete: (kind, name, options = {}) => host.call("delete", { kind, name, options }),
      stop,
      [Symbol.asyncDispose]: stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function* listMatches(host: HostProcess, options: unknown): AsyncGenerator<Match> {
  let pageToken = "";
  do {
    const params = { call: "listMatches", options, pageToken };
    const page = await host.call<{ matches: Match[]; nextPageToken: string; unreachable: string[] }>(
      "callMatches",
      params,
    );
    if (page.unreachable.length > 0)
      throw new StadionError("Refused", `cannot list the matches of ${page.unreachable.join(", ")}`, {
        reason: "UNAVAILABLE",
      });
    yield* page.matches;
    pageToken = page.nextPageToken;
  } while (pageToken);
}

async function temporaryFolder(): Promise<string> {
  const usual = await realpath(tmpdir());
  const fits = process.platform === "win32" || Buffer.byteLength(usual) <= MAX_TMPDIR_BYTES;
  return mkdtemp(join(fits ? usual : "/tmp", "stadion-"));
}

/** The child process that owns the cluster. It shuts the cluster down when the IPC channel closes. */
class HostProcess {
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  readonly #pending = new Map<number, (response: Omit<HostResponse, "id">) => void>();
  readonly #stopped = new AbortController();
  #nextId = 0;

  constructor(dataDir: string) {
    // Each loop of `endedMatches` listens.
    setMaxListeners(0, this.#stopped.signal);
    const program = import.meta.url.endsWith(".ts") ? "./host-process.ts" : "./host-process.mjs";
    // The caller's loaders and debugger flags are not meant for the cluster.
    const { NODE_OPTIONS: _, ...env } = process.env;
    this.#child = spawn(process.execPath, [fileURLToPath(new URL(program, import.meta.url)), dataDir], {
      env,
      // In its own process group, it can still clean up after the caller's group is killed.
      detached: true,
      windowsHide: true,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    this.#child.on("message", (text: string) => {
      const response = decode<HostResponse>(text);
      this.#pending.get(response.id)?.(response);
    });
    this.#exited = new Promise<string>((resolve) => {
      this.#child.on("error", (error) => resolve(error.message));
      this.#child.once("exit", (code, signal) => resolve(signal ?? `exit code ${code}`));
    }).then((reason) => {
      this.#stopped.abort();
      for (const settle of this.#pending.values())
        settle({ error: { code: "NotRunning", message: `the cluster has stopped (${reason})` } });
    });
  }

  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  async call<T>(method: HostRequest["method"], params: HostRequest["params"]): Promise<T> {
    if (!this.#child.connected) throw new StadionError("NotRunning", "the cluster has stopped");
    const id = this.#nextId++;
    try {
      checkValueLimits(params, MAX_FILE_VALUES);
      // A failed send means that the host has exited, which settles the call.
      this.#child.send(encode({ id, method, params }), () => {});
    } catch (cause) {
      const why = cause instanceof InputLimitError ? `one ${cause.message}` : messageOf(cause);
      throw new StadionError("Usage", `the arguments of ${method}() must be JSON values: ${why}`, { cause });
    }
    this.#keepAlive("ref");
    const { result, error } = await new Promise<Omit<HostResponse, "id">>((settle) => this.#pending.set(id, settle));
    this.#pending.delete(id);
    if (this.#pending.size === 0 && this.#child.connected) this.#keepAlive("unref");
    if (error) throw new StadionError(error.code, error.message, error);
    return result as T;
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    this.#keepAlive("ref");
    if (this.#child.connected) this.#child.disconnect();
    return this.#exited;
  }

  #keepAlive(action: "ref" | "unref"): void {
    this.#child[action]();
    this.#child.channel?.[action]();
  }
}

/** Runs the SDK server without a cluster, for local development and client testing. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { Page } from "#net/grpc/rest.ts";
import { type AllowedHosts, isLoopbackName } from "#net/http/allowed-hosts.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import { aborted } from "#runtime/runnable.ts";
import { GameServerSession } from "../game-server-session.ts";
import { levelLogger } from "../level-logger.ts";
import { type ListenerPair, SdkListeners } from "../listeners.ts";
import { initialState } from "../writes/stored-changes.ts";
import { callLog } from "./call-log.ts";
import { exampleGameServer } from "./example-game-server.ts";
import { type FileListener, GameServerFile } from "./game-server-file.ts";
import { holdSeatsRoute } from "./hold-seats-route.ts";
import { LocalGameServer } from "./local-game-server.ts";
import { type CallListener, observedMethods } from "./observed-methods.ts";
import { servePage } from "./page.ts";
import { readableLog } from "./readable-log.ts";
import { checkNames, RequestRecord } from "./request-record.ts";

export interface LocalModeOptions {
  /** Path of the GameServer file. Empty for the default GameServer. */
  readonly file: string;
  /** The requests that the client must make. Absent outside test mode. */
  readonly expected?: readonly string[];
  /** The client name for log lines, or empty. */
  readonly sdkName: string;
  /** Exits after this long, or never if 0. */
  readonly timeoutMs: number;
  readonly gates: FeatureGates;
  readonly host: string;
  /** Names besides loopback to accept as `Host` and `Origin`. By default they are checked only if `host` is loopback. */
  readonly allowedHosts?: AllowedHosts;
  readonly grpcPort: number;
  readonly httpPort: number;
  /** Minimum log level. The file's `spec.sdkServer.logLevel` overrides it. */
  readonly logLevel: string;
  readonly clock: Clock;
  /** Writes a log line. */
  readonly write: (line: string) => void;
  readonly random?: () => number;
}

/** The client under test did not make the expected requests. The log has the details. */
export class ConformanceError extends Error {
  override readonly name = "ConformanceError";
  readonly code = "UnexpectedRequests";
}

/**
 * Serves until `signal` aborts or the timeout expires. Rejects with `GameServerFileError` or `PortInUseError`. In test
 * mode, also rejects with `ConformanceError`, or `ConfigError` for an unknown request name.
 */
export async function runLocalMode(options: LocalModeOptions, signal: AbortSignal): Promise<void> {
  const { clock, gates, expected, random = Math.random } = options;
  if (expected) checkNames(expected);
  const all = readableLog({ ...options, fields: { sdkName: options.sdkName || undefined } });
  const uid = expected && String(Math.floor(random() * 2 ** 53));
  const file = options.file && !expected ? new GameServerFile(options.file, options) : undefined;
  const content = await file?.read();
  const world = new LocalGameServer(content?.gameServer ?? exampleGameServer({ uid, now: clock.now(), gates }));
  const log = followingLog(world, all, options.logLevel);
  const record = expected && new RequestRecord({ gameServer: () => world.current, log });
  logStateChanges(world, log, () => record?.ready());

  const session = openSession(world, options, log);
  const holdSeats = holdSeatsRoute(world, clock);
  const page: Page = (request, response) => servePage(request, response) || holdSeats(request, response);
  const pair = await openListeners(session, options, log, [callLog(log), ...(record ? [record] : [])], page);
  const stop = new AbortController();
  const following = file?.follow(followed(file, world, log), stop.signal);
  log.info(
    { gameServer: nameOf(world.current), state: world.current.status?.state || "none", file: file?.path },
    "Starting the SDK server in local mode",
  );
  for (const warning of content?.warnings ?? []) log.warn({}, warning);
  log.info({ grpcPort: pair.grpcPort, httpPort: pair.httpPort }, "SDK server is listening");
  if (!expected) log.info({}, `View and edit the GameServer at http://${hostOf(options.host)}:${pair.httpPort}/`);

  const { promise: timedOut, resolve } = Promise.withResolvers<void>();
  const cancel = options.timeoutMs > 0 ? clock.after(options.timeoutMs, resolve) : () => {};
  await Promise.race([aborted(signal), timedOut]);
  cancel();
  stop.abort();
  await following;
  await session.stop(0);
  await pair.close();
  if (record && expected && !record.matches(expected))
    throw new ConformanceError("the received requests do not match the expected requests");
}

function openSession(world: LocalGameServer, options: LocalModeOptions, log: Logger): GameServerSession {
  const { clock, random = Math.random } = options;
  const { name = "", namespace = "" } = world.current.metadata;
  const session = new GameServerSession({
    name,
    namespace,
    source: world,
    writer: world,
    recorder: {
      event: (_object, type, reason, message) =>
        log[type === "Warning" ? "warn" : "debug"]({ reason }, `Event: ${message}`),
    },
    clock,
    log,
    intervalMs: 0,
    resumed: false,
    kept: initialState(),
    // Nothing is persisted, but this makes calls wait until their change is applied.
    keep: async () => {},
    random,
    endless: true,
  });
  session.start();
  return session;
}

function openListeners(
  session: GameServerSession,
  { host, allowedHosts, clock, gates, expected, random = Math.random, grpcPort, httpPort }: LocalModeOptions,
  log: Logger,
  listeners: readonly CallListener[],
  page: Page,
): Promise<ListenerPair> {
  const sdkListeners = new SdkListeners({ host, portRange: { first: 0, last: 0 }, clock, random });
  return sdkListeners.open({
    session,
    gates,
    log,
    allowedHosts: allowedHosts ?? (isLoopbackName(host) && !isWildcard(host) ? new Set() : undefined),
    ports: { grpcPort, httpPort },
    around: (methods) => observedMethods(methods, listeners),
    ...(!expected && { page }),
  });
}

function followed(file: GameServerFile, world: LocalGameServer, log: Logger): FileListener {
  return {
    changed: () => reload(file, world, log),
    gone: () => log.error({ file: file.path }, "file removed: keeping the current GameServer"),
  };
}

async function reload(file: GameServerFile, world: LocalGameServer, log: Logger): Promise<void> {
  try {
    const { gameServer, warnings } = await file.read();
    world.replace(gameServer);
    log.info({ file: file.path }, "file changed: reloaded the GameServer");
    for (const warning of warnings) log.warn({}, warning);
  } catch (error) {
    log.error({ error }, "failed to reload the file: keeping the current GameServer");
  }
}

/** A logger that follows the current log level in the GameServer's spec. */
function followingLog(world: LocalGameServer, all: Logger, level: string): Logger {
  const levels = new Map<string, Logger>();
  const now = (): Logger => {
    const wanted = world.current.spec.sdkServer?.logLevel ?? level;
    const known = levels.get(wanted) ?? levelLogger(all, wanted);
    levels.set(wanted, known);
    return known;
  };
  const from = (child: (log: Logger) => Logger): Logger => ({
    trace: (fields, message) => child(now()).trace(fields, message),
    debug: (fields, message) => child(now()).debug(fields, message),
    info: (fields, message) => child(now()).info(fields, message),
    warn: (fields, message) => child(now()).warn(fields, message),
    error: (fields, message) => child(now()).error(fields, message),
    child: (fields) => from((log) => child(log).child(fields)),
  });
  return from((log) => log);
}

function logStateChanges(world: LocalGameServer, log: Logger, onReady: () => void): void {
  let before = world.current.status?.state || undefined;
  world.subscribe("", "", (gameServer) => {
    const state = gameServer?.status?.state || undefined;
    if (state !== before)
      log.info(
        {},
        `GameServer ${state ? `is ${state}` : "has no state"}, ${before ? `was ${before}` : "had no state"}`,
      );
    if (state === "Ready" && before !== state) onReady();
    before = state;
  });
}

const nameOf = ({ metadata: { namespace, name = "" } }: GameServer): string =>
  namespace ? `${namespace}/${name}` : name;

const isWildcard = (host: string): boolean => host === "" || host === "0.0.0.0" || host === "::";

/** Formats the listen address for a local URL. */
const hostOf = (host: string): string => (isWildcard(host) ? "localhost" : host);

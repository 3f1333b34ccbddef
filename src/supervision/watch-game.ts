/** Notices that a game has exited below a script that lives on. `runner/watch.go` has the same rules. */
import type { Clock } from "#runtime/clock.ts";
import { listeningSockets } from "#runtime/listening-ports.ts";
import { type ProcessIdentity, ticksSinceBoot } from "#runtime/proc-files.ts";
import { holdsAny } from "#runtime/socket-owner.ts";
import {
  ancestorsOf,
  idlesForever,
  isBelowScript,
  isIdle,
  isRelay,
  isShell,
  loggersOf,
  type Member,
  mainAmong,
  mayPrompt,
  startsGroup,
} from "./decide-roles.ts";
import { isGone, listenersAmong, membersOf, type ProcessTree } from "./process-tree.ts";

export const GAME_LOST = "the game has exited, but the command that started it is still running";
/** The game's own code is known only to its parent. */
export const GAME_LOST_CODE = 1;

/** How long the remaining processes then get to stop. Their server may still be taking players. */
export const GAME_LOST_GRACE_MS = 10_000;

const POLL_MS = 1000;
/** For how many checks in a row a script must have done nothing. It may be about to exit, or to start the game again. */
const IDLE_CHECKS = 5;
/** A loop that sleeps no longer than this may be polling for the game's exit. */
const MAX_POLL_SECONDS = 60;
/** For how many checks in all a program that follows the game, such as an upload, does not use up the grace period. */
const WORK_CHECKS = 600;

/** The processes at a time when the game was listening. */
export interface Sighting {
  readonly games: readonly ProcessIdentity[];
  /** What they listened on, such as `UDP/7000`. */
  readonly ports?: readonly string[];
  readonly isBelowScript?: boolean;
  readonly launchers?: readonly number[];
  readonly loggers?: readonly number[];
  /** The processes that neither started the game nor read its output, and so do nothing about its exit. */
  readonly helpers: readonly number[];
  /** A sleep that also ran during the game keeps a script alive. Any other is a pause between two steps. */
  readonly routines?: readonly string[];
}

export interface WatchOptions {
  readonly tree: ProcessTree;
  readonly port: number;
  /** How long the launcher of an idle server may work after its game. */
  readonly graceMs: number;
  /** Whether the server is Allocated. Undefined if that cannot be told now. */
  readonly isInMatch: () => Promise<boolean | undefined>;
  /** Called each second while a launcher works on after its game. */
  readonly onGameExited?: (() => void) | undefined;
  /** Called with the game's processes, at first and whenever a script has started it again. */
  readonly onGameSeen?: (games: readonly ProcessIdentity[]) => void;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Writes to the game's standard input. */
  readonly write: (text: string) => void;
}

const routineOf = ({ parent, args }: Member): string => [parent, ...args].join(" ").trim();

/** Undefined if there is nothing to watch: the game is the first process, or none is seen to listen. */
export async function sightGame({ tree, port }: Pick<WatchOptions, "tree" | "port">): Promise<Sighting | undefined> {
  const pid = tree.first();
  if (!pid || (await listenersAmong([{ pid }], port)).length > 0) return undefined;
  const all = await membersOf(tree);
  const games = mainAmong(await listenersAmong(all, port), all);
  if (games.length === 0) return undefined;
  const launchers = games.flatMap((each) => ancestorsOf(each, all)).filter((each) => !isIdle(each));
  const loggers = games.flatMap((each) => loggersOf(each, all));
  const ports = new Set<string>();
  for (const socket of (await listeningSockets()) ?? [])
    for (const each of socket.port.endsWith(`/${port}`) ? all : [])
      if (await holdsAny(each.pid, [socket.inode])) ports.add(socket.port);
  return {
    ports: [...ports],
    isBelowScript: isBelowScript(games, all, pid),
    launchers: launchers.map(({ pid }) => pid),
    loggers: loggers.map(({ pid }) => pid),
    games: games.map(({ pid, startTime }) => ({ pid, startTime })),
    helpers: all.flatMap((each) => (launchers.includes(each) || loggers.includes(each) ? [] : each.pid)),
    routines: all.filter(isIdle).map(routineOf),
  };
}

/** Follows the process and not its socket, which a game may close when it is full. Rejects when the signal aborts. */
export async function untilGameIsLost(
  { games, ports, launchers = [], loggers = [], helpers, routines = [] }: Sighting,
  options: WatchOptions,
): Promise<void> {
  const { tree, port, graceMs, clock, signal, write } = options;
  const staysAlive = (each: Member, all: readonly Member[]): boolean =>
    idlesForever(each, all) || (isIdle(each) && routines.includes(routineOf(each)));
  const periods = routines.map((each) => Number(/^\d+ ([\d.]+)[sm]?$/.exec(each)?.[1]) * (each.endsWith("m") ? 60 : 1));
  const patience = IDLE_CHECKS + Math.max(0, ...periods.filter((each) => each <= MAX_POLL_SECONDS));
  let [missing, idle, worked] = [0, 0, 0];
  let aliveAt = Math.max(...games.map(({ startTime }) => Number(startTime) + 1));
  const follows = (each: Member): boolean =>
    !isIdle(each) && (Number(each.startTime) >= aliveAt || loggers.includes(each.pid));
  // The holder of an open port may be hidden, as after a change of user. A stored sighting can lack the protocol.
  const isOpen = async (): Promise<boolean> =>
    ((await listeningSockets()) ?? []).some((each) => ports?.includes(each.port) ?? each.port.endsWith(`/${port}`));
  // A launcher's own work counts only during a match. An idle server without a game must not stay Ready.
  let wasIdle = false;
  const launcherWorks = async (all: readonly Member[]): Promise<boolean> => {
    const innermost = all.filter(({ pid }) => launchers.includes(pid)).at(-1);
    if (wasIdle || !innermost || isShell(innermost) || isRelay(innermost) || staysAlive(innermost, all)) return false;
    const isInMatch = await options.isInMatch();
    wasIdle = isInMatch === false;
    return isInMatch === true;
  };
  options.onGameSeen?.(games);
  while (idle < patience && (missing - patience) * POLL_MS < graceMs) {
    await clock.sleep(POLL_MS, signal);
    const now = ticksSinceBoot();
    if (!games.every(isGone)) {
      aliveAt = Math.max(aliveAt, now);
      continue;
    }
    const all = await membersOf(tree);
    games = mainAmong(await listenersAmong(all, port), all);
    if (games.length > 0) options.onGameSeen?.(games);
    const working = all.filter(
      (each) => !(helpers.includes(each.pid) || isShell(each) || startsGroup(each) || staysAlive(each, all)),
    );
    const isAlive = games.length > 0 || (await isOpen());
    if (isAlive) [missing, worked, wasIdle] = [0, 0, false];
    else if (worked < WORK_CHECKS && (working.some(follows) || (await launcherWorks(all)))) {
      worked++;
      options.onGameExited?.();
    } else missing++;
    idle = isAlive || working.length > 0 ? 0 : idle + 1;
    if (idle > 0 && all.some(mayPrompt)) write("\n");
  }
  signal.throwIfAborted();
}

/** The delays before each look at the game's port. A game may say that it is ready before it opens its port. */
const SIGHTING_DELAYS_MS = [1000, 2000, 4000, 8000, 16_000];

/**
 * For a port that is only a guess. Its listener could be a proxy, so the game is lost only when no other program runs either.
 * Resolves with false if nothing is seen to listen.
 */
export async function untilOnlyScriptsRun(first: Sighting | undefined, options: WatchOptions): Promise<boolean> {
  let sighting = first;
  for (const ms of SIGHTING_DELAYS_MS)
    sighting ??= await options.clock.sleep(ms, options.signal).then(() => sightGame(options));
  if (sighting) await untilGameIsLost({ ...sighting, helpers: [] }, { ...options, graceMs: Infinity });
  return sighting !== undefined;
}

/** Plans the stop of a game that has a stop target. It uses no script text. `runner/stop.go` has the same rules. */
import type { StopTarget } from "#api/core/supervision.ts";
import {
  ancestorsOf,
  canPause,
  handlesAnyStop,
  has,
  idlesForever,
  isIdle,
  isPassive,
  isRelay,
  isShell,
  type Member,
  mainAmong,
  type Snapshot,
  scriptAboveConsole,
} from "./decide-roles.ts";

/** The processes that the run had when the stop began, oldest first. */
export interface Roles {
  readonly all: readonly Member[];
  readonly games: readonly Member[];
  readonly launchers: readonly Member[];
}

export const isBusy = (member: Member): boolean => !isIdle(member);

/** `holders` have the other declared ports, such as a second shard. A game's launchers and children keep their roles. */
export function decideRoles(
  { all, listeners, first }: Snapshot,
  holders: readonly Member[],
  {
    target,
    signal = "SIGTERM",
  }: { readonly target?: StopTarget | undefined; readonly signal?: NodeJS.Signals | undefined },
): Roles {
  const main = listeners.length > 0 ? mainAmong(listeners, all) : likelyGames(all, target);
  const isRelated = (member: Member): boolean =>
    main.some(
      (game) => game === member || ancestorsOf(game, all).includes(member) || ancestorsOf(member, all).includes(game),
    );
  const games = [...main, ...mainAmong(holders, all).filter((each) => !each.ignores(signal) && !isRelated(each))];
  const above = games.flatMap((each) => ancestorsOf(each, all));
  // A daemon has lost its parent, so the command counts as a launcher in any case.
  const launchers = all.filter((each) => !games.includes(each) && (above.includes(each) || each.pid === first));
  return { all, games, launchers };
}

function likelyGames(all: readonly Member[], target: StopTarget | undefined): Member[] {
  // Any program could be the game.
  if (target === "Command") return all.filter((each) => isBusy(each) && !isShell(each));
  const handlers = all.filter((each) => !isShell(each) && handlesAnyStop(each));
  return mainAmong(handlers.length > 0 ? handlers : all.filter(isBusy), all);
}

/** The launchers to pause while the games save. `inherited` has the supervisor's own files. */
export function decidePauses(
  { all, games, launchers }: Roles,
  hasCommand: boolean,
  inherited: Member["files"],
): Member[] {
  if (hasCommand) return games.flatMap((each) => scriptAboveConsole(each, all) ?? []);
  return launchers.filter((each) => (isShell(each) || onlyWaits(each, inherited)) && canPause(each, games, all));
}

/** True for a program that has no handler, and no file through which it could serve its game. */
function onlyWaits(member: Member, inherited: Member["files"]): boolean {
  if (isRelay(member) || !isPassive(member, "SIGTERM") || member.ignores("SIGTERM")) return false;
  const files = Object.entries(member.files);
  return (
    files.length > 0 && files.every(([descriptor, link]) => Number(descriptor) <= 2 || link === inherited[descriptor])
  );
}

/** The processes that keep a launcher from exiting after its game, and do no work for it. */
export function decideObstacles(launcher: Member, now: readonly Member[], { all, launchers }: Roles): Member[] {
  const children = now.filter(({ pid, parent }) => parent === launcher.pid && !has(launchers, pid));
  // A script that starts nothing is waiting for its helpers.
  const isWaiting = isShell(launcher) && children.every(({ pid }) => has(all, pid));
  return now.filter((each) => idlesForever(each, now) || (isWaiting && children.includes(each)));
}

/** Stops a game as its stop target declares, and then stops what is left. `runner/stop.go` takes the same steps. */
import { decideObstacles, decidePauses, decideRoles, isBusy, type Roles } from "./decide-declared-stop.ts";
import { entryOf, has, idlesForever, isIdle, isShell, type Member, mainAmong } from "./decide-roles.ts";
import { holdOutput } from "./hold-output.ts";
import { filesOf, listenersAmong, membersOf } from "./process-tree.ts";
import type { Stopper } from "./stopper.ts";

export async function stopThroughCommand(stop: Stopper): Promise<void> {
  const roles = await findRoles(stop);
  const command = roles.all.filter(({ pid }) => pid === stop.options.tree.first());
  stop.wake(roles.all, roles.games, []);
  await requestStop(command, roles, stop);
  while (!(await stop.exitSoon(command))) stop.pressEnter();
  await stopLeftovers(roles, stop);
}

export async function stopGameDirectly(stop: Stopper): Promise<void> {
  let roles = await findRoles(stop);
  await stopGamesThenLaunchers(roles, stop);
  // A loop has started the game again. The steps are repeated once, and a script that has survived SIGTERM gets SIGHUP.
  if (!stop.request.command?.length && addedTo(roles, (await stop.snapshot(roles.all)).listeners).length > 0) {
    roles = await findRoles(stop, new Set());
    await stopGamesThenLaunchers(
      roles,
      stop,
      roles.launchers.filter((each) => isShell(each) && stop.hasAsked(each)),
    );
  }
  await stopLeftovers(roles, stop);
}

/**
 * Each role is noted, because a node agent that restarts during the stop must resume the same launchers, and must not take
 * a backup for the game.
 */
async function findRoles(stop: Stopper, notes: Stopper["notes"] = stop.notes): Promise<Roles> {
  const { request, options, steps } = stop;
  const snapshot = await stop.snapshot();
  if (!notes.has("planned")) {
    const ports = new Set(request.target === "Game" && !request.command?.length ? request.declaredPorts : []);
    const holders = await Promise.all(
      [...ports].map((each) => (each === request.port ? [] : listenersAmong(snapshot.all, each))),
    );
    const { all, games, launchers } = decideRoles(snapshot, [...new Set(holders.flat())], request);
    for (const each of all)
      notes.add(`${games.includes(each) ? "game" : launchers.includes(each) ? "launcher" : "helper"} ${entryOf(each)}`);
    notes.add("planned");
  }
  const withRole = (...roles: string[]): Member[] =>
    snapshot.all.filter((each) => roles.some((role) => notes.has(`${role} ${entryOf(each)}`)));
  const [all, games] = [withRole("game", "launcher", "helper"), withRole("game")];
  for (const each of games) holdOutput(each, all, options.clock, options.log);
  steps.begin(all);
  steps.follow(games);
  return { all, games, launchers: withRole("launcher") };
}

/** `loops` are the scripts that have run their trap on TERM, and carried on. */
async function stopGamesThenLaunchers(roles: Roles, stop: Stopper, loops: readonly Member[] = []): Promise<void> {
  const { all, games, launchers } = roles;
  const hasCommand = Boolean(stop.request.command?.length);
  const paused = decidePauses(roles, hasCommand, filesOf(process.pid));
  stop.wake(all, games, paused);
  for (const each of paused) await stop.pause(each);
  await requestStop(games, roles, stop);
  for (const each of games) if (has(paused, each.parent)) stop.noteExit(each);
  if (hasCommand) for (const each of paused) stop.resume(each);
  const end = (launcher: Member): void => {
    stop.noteEnd(launcher, [...games, ...launchers]);
    stop.terminate(launcher);
  };
  // The innermost goes first, so that an init or su outlasts a script's backup.
  for (const each of [...launchers].reverse()) {
    if (loops.includes(each)) stop.steps.send(each, "SIGHUP");
    if (!hasCommand && paused.includes(each)) end(each);
    else if (!hasCommand && !(await stop.exitSoon([each]))) {
      // The launcher may read the output of a game that it has just started.
      const now = await stop.snapshot(all);
      for (const game of addedTo(roles, now.listeners)) holdOutput(game, now.all, stop.options.clock, stop.options.log);
      end(each);
    }
    if (!(await outlastLauncher(each, roles, stop))) break;
  }
}

const addedTo = ({ all }: Roles, members: readonly Member[]): Member[] => members.filter(({ pid }) => !has(all, pid));

/** Writes the stop command, or else signals the targets. Resolves when the games have exited. */
async function requestStop(targets: readonly Member[], { all, games }: Roles, stop: Stopper): Promise<void> {
  const { command = [], signal = "SIGTERM" } = stop.request;
  if (command.length > 0) stop.writeCommand();
  else for (const each of targets) stop.ask(each, signal);
  while (!(await stop.exitSoon(games))) {
    // A console such as OpenTTD's leaves the other lines in its buffer until more input comes.
    if (command.length > 1) stop.pressEnter();
    // A script that has outlived its game cannot run its trap during a tail.
    for (const each of all)
      if (idlesForever(each, all) && has(games.filter(isShell), each.parent)) stop.terminate(each);
  }
}

/** Lets a launcher work after its game. Resolves with false if the game has been started again. */
async function outlastLauncher(launcher: Member, roles: Roles, stop: Stopper): Promise<boolean> {
  while (!(await stop.exitSoon([launcher]))) {
    const { all, listeners } = await stop.snapshot(roles.all);
    if (addedTo(roles, listeners).length > 0) return false;
    stop.pressEnter();
    for (const each of decideObstacles(launcher, all, roles)) stop.terminate(each);
  }
  return true;
}

/** Signals each process once its parent has exited, so that none gets the signal from both. */
async function stopLeftovers(roles: Roles, stop: Stopper): Promise<void> {
  const { tree } = stop.options;
  await stop.exitSoon(roles.all.filter(isBusy));
  for (let all = await membersOf(tree, roles.all); all.length > 0; all = await membersOf(tree, all)) {
    const roots = all.filter(({ parent }) => !has(all, parent));
    for (const each of roots) stop.terminate(each);
    if (await stop.exitSoon(roots)) continue;
    // A foreground command keeps a script from its trap, and so does a pause.
    for (const each of [...all.filter(isIdle), ...mainAmong(await listenersAmong(all, stop.request.port), all)])
      stop.terminate(each);
    for (const each of all) stop.resume(each);
    for (const each of roots) if (each.ignores("SIGTERM") && has(roles.all, each.pid)) stop.steps.send(each, "SIGKILL");
  }
}

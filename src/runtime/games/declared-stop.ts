/**
 * Stops a game as its stop target declares, and then stops what is left. It uses no script text.
 * `runner/stop.go` has the same rules, and `tests/game-table/` compares the two.
 */
import { sendSignal } from "../processes.ts";
import { holdOutput } from "./hold-output.ts";
import {
  descriptorsOf,
  inputPipesOf,
  isGone,
  isShell,
  linkOf,
  listenersAmong,
  type Member,
  membersOf,
} from "./process-tree.ts";
import { ancestorsOf, handlesAnyStop, idlesForever, isIdle, isInit, isPassive, isRelay, mainAmong } from "./roles.ts";
import { ask, entryOf, pollUntil, REACTION_MS, type Stop, type StopRequest, writeCommand } from "./stop-request.ts";

/** The processes that the run had when the stop began, oldest first. */
interface Plan extends Stop, StopRequest {
  readonly all: readonly Member[];
  readonly games: readonly Member[];
  readonly launchers: readonly Member[];
}

const isBusy = (member: Member): boolean => !isIdle(member);
const has = (members: readonly Member[], pid: number): boolean => members.some((each) => each.pid === pid);

export async function stopThroughCommand(request: StopRequest, stop: Stop): Promise<void> {
  // Without a listener, any program could be the game.
  const plan = await planStop(request, stop, (all) => all.filter((each) => isBusy(each) && !isShell(each)));
  const first = stop.tree.first();
  const command = plan.all.filter(({ pid }) => pid === first);
  await requestStop(command, plan);
  while (!(await exitSoon(command, plan))) stop.write?.("\n");
  await stopLeftovers(plan);
}

export async function stopGameDirectly(request: StopRequest, stop: Stop): Promise<void> {
  let plan = await planStop(request, stop, likelyGames);
  await stopGamesThenLaunchers(plan);
  // A loop has started the game again. The steps are repeated once, and a script that has survived SIGTERM gets SIGHUP.
  if (!request.command?.length && (await restartedGames(plan)).length > 0) {
    plan = await planStop(request, stop, likelyGames, new Set());
    await stopGamesThenLaunchers(
      plan,
      plan.launchers.filter((each) => isShell(each) && stop.asked.has(entryOf(each))),
    );
  }
  await stopLeftovers(plan);
}

async function restartedGames({ tree, all, port }: Plan): Promise<Member[]> {
  const added = (await membersOf(tree, all)).filter(({ pid }) => !has(all, pid));
  return added.length > 0 ? listenersAmong(added, port) : [];
}

function likelyGames(all: Member[]): Member[] {
  const handlers = all.filter((each) => !isShell(each) && handlesAnyStop(each));
  return mainAmong(handlers.length > 0 ? handlers : all.filter(isBusy), all);
}

/** `loops` are the scripts that have run their trap on TERM, and carried on. */
async function stopGamesThenLaunchers(plan: Plan, loops: readonly Member[] = []): Promise<void> {
  const bySignal = !plan.command?.length;
  // A paused loop cannot start the game again. A stop command may need its script to pass it on.
  const paused = plan.launchers.filter((each) => bySignal && canPause(each, plan));
  for (const each of paused) plan.steps.send(each, "SIGSTOP");
  await requestStop(plan.games, plan);
  // The innermost goes first, so that an init or su outlasts a script's backup.
  for (const each of [...plan.launchers].reverse()) {
    if (loops.includes(each)) plan.steps.send(each, "SIGHUP");
    if (paused.includes(each)) terminate(each, plan);
    else if (bySignal && !(await exitSoon([each], plan))) {
      // The launcher may read the output of a game that it has just started.
      for (const game of await restartedGames(plan)) holdOutput(game, plan.all, plan.clock, plan.log);
      terminate(each, plan);
    }
    if (!(await outlastLauncher(each, plan))) break;
  }
}

/**
 * The games are the holders of the port, or else the fallback. Each role is noted in `asked`, because a node agent that
 * restarts during the stop must resume the same launchers, and must not take a backup for the game.
 */
async function planStop(
  request: StopRequest,
  stop: Stop,
  fallback: (all: Member[]) => Member[],
  asked: Stop["asked"] = stop.asked,
): Promise<Plan> {
  const { tree, steps, clock, log } = stop;
  const members = await membersOf(tree);
  if (!asked.has("planned")) {
    const listeners = mainAmong(await listenersAmong(members, request.port), members);
    const games = listeners.length > 0 ? listeners : fallback(members);
    if (request.target === "Game" && !request.command?.length)
      games.push(...(await gamesBeside(games, members, request)));
    const above = games.flatMap((each) => ancestorsOf(each, members));
    for (const each of members) {
      // A daemon has lost its parent, so the command counts as a launcher in any case.
      const isLauncher = above.includes(each) || each.pid === tree.first();
      asked.add(`${games.includes(each) ? "game" : isLauncher ? "launcher" : "helper"} ${entryOf(each)}`);
    }
    asked.add("planned");
  }
  const withRole = (...roles: string[]): Member[] =>
    members.filter((each) => roles.some((role) => asked.has(`${role} ${entryOf(each)}`)));
  const [all, games] = [withRole("game", "launcher", "helper"), withRole("game")];
  for (const each of games) holdOutput(each, all, clock, log);
  steps.begin(all);
  steps.follow(games);
  return { ...stop, ...request, all, games, launchers: withRole("launcher") };
}

/** The holders of the other declared ports, such as a second shard. A game's launchers and children keep their roles. */
async function gamesBeside(games: readonly Member[], all: readonly Member[], request: StopRequest): Promise<Member[]> {
  const { port, declaredPorts = [], signal = "SIGTERM" } = request;
  const ports = [...new Set(declaredPorts)].filter((each) => each !== port);
  const holders = new Set((await Promise.all(ports.map((each) => listenersAmong(all, each)))).flat());
  const isRelated = (member: Member): boolean =>
    games.some(
      (game) => game === member || ancestorsOf(game, all).includes(member) || ancestorsOf(member, all).includes(game),
    );
  return mainAmong([...holders], all).filter((each) => !each.ignores(signal) && !isRelated(each));
}

/** True for a program that has no handler, and no file through which it could serve its game. */
function onlyWaits(member: Member): boolean {
  if (isRelay(member) || !isPassive(member, "SIGTERM") || member.ignores("SIGTERM")) return false;
  const descriptors = descriptorsOf(member);
  const isInherited = (each: string): boolean => Number(each) <= 2 || linkOf(member, each) === linkOf(process, each);
  return descriptors.length > 0 && descriptors.every(isInherited);
}

/** True for a launcher that the game does not need while it saves. */
function canPause(member: Member, { all, games }: Plan): boolean {
  const parent = all.find(({ pid }) => pid === member.parent);
  // Parents such as sudo and script would suspend themselves too.
  if (!(isShell(member) || onlyWaits(member)) || (parent && !isShell(parent) && !isInit(parent))) return false;
  // Any pipe but the game's input may carry its output, and would fill up.
  const outputs = all.flatMap((each) => [each.output, linkOf(each, "2")]);
  return !inputPipesOf(member).some((link) => outputs.includes(link) && !games.some(({ input }) => input === link));
}

/** Writes the stop command, or else signals the targets. Resolves when the games have exited. */
async function requestStop(targets: readonly Member[], plan: Plan): Promise<void> {
  const { all, games, command = [], signal = "SIGTERM" } = plan;
  if (command.length > 0) writeCommand(command, plan);
  else for (const each of targets) ask(each, signal, plan);
  while (!(await exitSoon(games, plan))) {
    // A console such as OpenTTD's leaves the other lines in its buffer until more input comes.
    if (command.length > 1) plan.write?.("\n");
    // A script that has outlived its game cannot run its trap during a tail.
    for (const each of all.filter(idlesForever)) if (has(games.filter(isShell), each.parent)) terminate(each, plan);
  }
}

/** Lets a launcher work after its game. Resolves with false if the game has been started again. */
async function outlastLauncher(launcher: Member, plan: Plan): Promise<boolean> {
  const isNew = ({ pid }: Member): boolean => !has(plan.all, pid);
  while (!(await exitSoon([launcher], plan))) {
    const all = await membersOf(plan.tree, plan.all);
    if ((await listenersAmong(all.filter(isNew), plan.port)).length > 0) return false;
    plan.write?.("\n");
    const children = all.filter(({ pid, parent }) => parent === launcher.pid && !has(plan.launchers, pid));
    // A script that starts nothing is waiting for its helpers.
    const isWaiting = isShell(launcher) && !children.some(isNew);
    for (const each of all) if (idlesForever(each) || (isWaiting && children.includes(each))) terminate(each, plan);
  }
  return true;
}

/** Signals each process once its parent has exited, so that none gets the signal from both. */
async function stopLeftovers(plan: Plan): Promise<void> {
  await exitSoon(plan.all.filter(isBusy), plan);
  for (let all = await membersOf(plan.tree, plan.all); all.length > 0; all = await membersOf(plan.tree, all)) {
    const roots = all.filter(({ parent }) => !has(all, parent));
    for (const each of roots) terminate(each, plan);
    if (await exitSoon(roots, plan)) continue;
    // A foreground command keeps a script from its trap, and so does a pause.
    for (const each of [...all.filter(isIdle), ...mainAmong(await listenersAmong(all, plan.port), all)])
      terminate(each, plan);
    all.forEach(resume);
    for (const each of roots) if (each.ignores("SIGTERM") && has(plan.all, each.pid)) plan.steps.send(each, "SIGKILL");
  }
}

const exitSoon = (members: readonly Member[], { clock }: Stop): Promise<boolean> =>
  pollUntil(() => members.every(isGone), clock, REACTION_MS);

function terminate(member: Member, stop: Stop): void {
  ask(member, "SIGTERM", stop);
  resume(member);
}

function resume(member: Member): void {
  if (!isGone(member)) sendSignal(member.pid, "SIGCONT");
}

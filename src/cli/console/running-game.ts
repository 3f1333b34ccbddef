/** The game that `console`, `send` and `exec` act on. */
import type { Command } from "commander";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import {
  isActive,
  isBeforeReady,
  isBeingDeleted,
  isDevelopment,
  isTerminal,
} from "#api/agones/gameserver/predicates.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Container } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { oneLine } from "#api/meta/printable.ts";
import { isRejected, isThrottled, unlessNotFound } from "#api/meta/status.ts";
import { describeMatchName } from "#diagnosis/ends/find-match.ts";
import { createClient } from "#kube/api-client.ts";
import type { Reader } from "#kube/client.ts";
import { openRemoteCommand, type RemoteCommand, type RemoteRequest } from "#kube/remote-command.ts";
import type { Transport } from "#kube/transport/transport.ts";
import { StadionError } from "#operations/errors.ts";
import { callMatches } from "#operations/match-calls.ts";
import { isLaunching, launchesOnAllocation, needsRunner } from "#rules/gameserver/launch.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { goesOn, namesOf } from "#rules/match/decide-match.ts";
import { isInMatch } from "#rules/match/read.ts";
import { systemClock } from "#runtime/clock.ts";
import { FLEET_KINDS, GAME_SERVER_KINDS, withoutKind } from "../arguments.ts";
import { type MatchOptions, namesMatch, withMatchOptions } from "../match/match-options.ts";
import type { Session } from "../session.ts";

const CHECK_MS = 1000;

export interface GameCluster {
  readonly transport: Transport;
  readonly isLocal: boolean;
}

export const clusterOf = (session: Session, { transport }: Pick<GameCluster, "transport">): GameCluster => ({
  transport,
  isLocal: !session.kubernetes,
});

export const withGameOptions = (command: Command, session: Session): Command =>
  withMatchOptions(command, "the running match with this ID, in place of a server's name").addOption(
    session.namespaceOption(),
  );

const readerUntil = (transport: Transport, signal: AbortSignal): Reader =>
  createClient({ ...transport, exchange: (request) => transport.exchange({ ...request, signal }) });

/** The name of the server, or undefined if the options name a match. Throws `StadionError` unless exactly one of them is given. */
export function serverNameIn(words: readonly string[], options: MatchOptions): string | undefined {
  const [word] = words;
  if (words.length !== (namesMatch(options) ? 0 : 1) || word === "")
    throw new StadionError(
      "Usage",
      `specify one game server, --match-id or --world, found ${JSON.stringify(words.join(" "))}`,
    );
  if (word && withoutKind(word, FLEET_KINDS) !== word)
    throw new StadionError(
      "Usage",
      `${word} is a fleet: specify one game server. Only "send --all" and "exec --all" reach several`,
    );
  return word && withoutKind(word, GAME_SERVER_KINDS);
}

/** The server with this name, or else the one that runs the match. */
export async function findServer(
  { transport }: GameCluster,
  name: string | undefined,
  { namespace, matchId, world, fleet = "" }: MatchOptions,
  signal: AbortSignal,
): Promise<GameServer> {
  const client = readerUntil(transport, signal);
  if (name) return client.get(GAMESERVERS, namespace, name);
  const query = { namespace, matchId, world, fleet: withoutKind(fleet, FLEET_KINDS) };
  const { state, gameServerName, matchUid, region } = await callMatches(transport, "getMatch", query, signal);
  const refusal = (why: string) => new StadionError("Refused", `${describeMatchName({ matchId, world })} ${why}`);
  if (state === "Ended") throw refusal("has ended");
  const server = await unlessNotFound(client.get(GAMESERVERS, namespace, String(gameServerName)));
  if (server && isInMatch(server) && namesOf(server).matchUids.includes(String(matchUid))) return server;
  throw refusal(server || !region ? "has ended" : `is not in this cluster: its region is ${oneLine(String(region))}`);
}

/** Why no game would read a line now. Undefined if one would. */
export function whyNoGame(server: GameServer): string | undefined {
  if (isBeingDeleted(server) || isTerminal(server)) return "it is stopping";
  if (launchesOnAllocation(server.spec) && !isInMatch(server)) return "its game starts only with a match";
  // The runner drops the lines that arrive before it has started the game.
  return needsRunner(server.spec) && (isBeforeReady(server) || isLaunching(server)) ? "it is starting" : undefined;
}

/** One run of a server's game, and its match. A game without a match takes on the next one. */
export class RunningGame {
  readonly namespace: string;
  readonly name: string;
  readonly container: Container;
  readonly #cluster: GameCluster;
  #server: GameServer;

  /** Throws `StadionError` if the server has no running container. */
  static async of(cluster: GameCluster, server: GameServer, signal: AbortSignal): Promise<RunningGame> {
    const { namespace = "", name = "" } = server.metadata;
    if (isDevelopment(server))
      throw new StadionError("Refused", `game server ${name} was started manually: use the terminal where it runs`);
    const pod = await unlessNotFound(readerUntil(cluster.transport, signal).get(PODS, namespace, name));
    // Admission fills in the name, also under Agones.
    const isGame = (each: { readonly name: string }): boolean => each.name === server.spec.container;
    const container = pod?.spec?.containers?.find(isGame);
    // A game can be Ready before the kubelet has reported its start.
    if (!container || !(isActive(server) || pod?.status?.containerStatuses?.find(isGame)?.state?.running))
      throw new StadionError("Refused", `game server ${name} has no process (state ${server.status?.state ?? "none"})`);
    return new RunningGame(cluster, server, container);
  }

  private constructor(cluster: GameCluster, server: GameServer, container: Container) {
    this.namespace = server.metadata.namespace ?? "";
    this.name = server.metadata.name ?? "";
    this.container = container;
    this.#cluster = cluster;
    this.#server = server;
  }

  /** For a message, once `isOver` is true. */
  get ending(): string {
    return `the ${isInMatch(this.#server) ? "match" : "game"} on ${this.name} has ended`;
  }

  open(request: Omit<RemoteRequest, "namespace" | "pod" | "container" | "isLocal">): Promise<RemoteCommand> {
    const { namespace, name: pod, container } = this;
    const { transport, isLocal } = this.#cluster;
    return openRemoteCommand(transport, { ...request, isLocal, namespace, pod, container: container.name });
  }

  /** Reads the server again. */
  async isOver(signal: AbortSignal): Promise<boolean> {
    const now = await this.#read(signal);
    if (!now || whyNoGame(now) || this.#hasLeft(now)) return true;
    // Checks can overlap, and one that began before the allocation must not undo it.
    if (isInMatch(now)) this.#server = now;
    return false;
  }

  /** Whether the server has gone on without this game or its match, so that a command may have seen the next one. */
  async wasReused(signal: AbortSignal): Promise<boolean> {
    const now = await this.#read(signal);
    return now !== undefined && !isBeingDeleted(now) && !isTerminal(now) && this.#hasLeft(now);
  }

  /** Resolves once `isOver` is true. It waits out an outage. */
  async ended(signal: AbortSignal): Promise<void> {
    const unlessOutage = (error: unknown): boolean => {
      if (isRejected(error) && !isThrottled(error)) throw error;
      return false;
    };
    do await systemClock.sleep(CHECK_MS, signal);
    while (!(await this.isOver(signal).catch(unlessOutage)));
  }

  #read(signal: AbortSignal): Promise<GameServer | undefined> {
    return unlessNotFound(readerUntil(this.#cluster.transport, signal).get(GAMESERVERS, this.namespace, this.name));
  }

  #hasLeft(now: GameServer): boolean {
    const server = this.#server;
    if (now.metadata.uid !== server.metadata.uid || runOf(now) !== runOf(server)) return true;
    return isInMatch(server) && !goesOn({ names: namesOf(server), server }, now);
  }
}

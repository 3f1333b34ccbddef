/** What `send --all` and `exec --all` share. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { isStarting } from "#api/agones/gameserver/predicates.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { StadionError } from "#operations/errors.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { Semaphore } from "#runtime/semaphore.ts";
import { FLEET_KINDS, withoutKind } from "../arguments.ts";
import { type MatchOptions, namesMatch } from "../match/match-options.ts";
import type { Terminal } from "../output.ts";
import { whyNoGame } from "./running-game.ts";

const CONCURRENT_GAMES = 50;

export interface FleetName {
  readonly namespace: string;
  readonly name: string;
}

/** Throws `StadionError` unless the words are one `fleet/NAME`. */
export function fleetIn(words: readonly string[], options: MatchOptions): FleetName {
  const [word = ""] = words;
  const name = withoutKind(word, FLEET_KINDS);
  if (words.length !== 1 || namesMatch(options) || name === word || !name)
    throw new StadionError("Usage", "--all needs fleet/NAME");
  return { namespace: options.namespace, name };
}

/** Prints each failure, and goes on. A server without a running game is only listed, because a healthy fleet usually has some. */
export async function forEachGame(
  client: Reader,
  { namespace, name: fleet }: FleetName,
  terminal: Terminal,
  act: (server: GameServer) => Promise<void>,
): Promise<{ readonly succeeded: number; readonly failed: number }> {
  await client.get(FLEETS, namespace, fleet);
  const { items } = await listAll(client, GAMESERVERS, { namespace, labelSelector: `${FLEET_LABEL}=${fleet}` });
  const counts = { succeeded: 0, failed: 0 };
  const visit = async (server: GameServer): Promise<void> => {
    const { name } = server.metadata;
    const why = whyNoGame(server) ?? (isStarting(server) && "it is starting");
    if (why) return terminal.err(`Skipped ${name}: ${why}.`);
    try {
      await act(server);
      counts.succeeded++;
    } catch (error) {
      counts.failed++;
      terminal.err(`error: ${name}: ${messageOf(error)}`);
    }
  };
  const slots = new Semaphore(CONCURRENT_GAMES);
  await Promise.all(items.map((server) => slots.run(() => visit(server))));
  return counts;
}

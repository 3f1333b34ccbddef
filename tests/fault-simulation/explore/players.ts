/** A party's way to its game, once it has a server. */
import { AwkwardGame, type Party } from "./awkward-game.ts";
import type { Context } from "./context.ts";

interface Trip {
  readonly server: string;
  /** The start of the call that gave the party its server. */
  readonly since: number;
  /** How long the players try to connect. */
  readonly connectMs: number;
}

export interface Connection {
  /** True once the party has lost its game, or has left it. */
  isOver(): boolean;
  /** Resolves when the game could store the party's departure, or is lost. */
  untilReachable(): Promise<unknown>;
  leave(): void;
}

/** Resolves with undefined if the party is stranded. */
export async function connect(
  context: Context,
  players: Omit<Party, "drop">,
  { server, since, connectMs }: Trip,
): Promise<Connection | undefined> {
  const names = { match: players.match, server };
  let isOver = false;
  const finish = (type: "cut" | "finished"): void => {
    if (!isOver) context.record({ type, ...names });
    isOver = true;
  };
  const party = { ...players, drop: () => finish("cut") };
  let joined: AwkwardGame | undefined;
  await context.waitUntil(connectMs, () => {
    const game = context.podOf(server)?.game;
    if (game instanceof AwkwardGame && game.join(party)) joined = game;
    return joined;
  });
  if (!joined) {
    context.record({ type: "stranded", ...names, since });
    return undefined;
  }
  return {
    isOver: () => isOver,
    untilReachable: () => context.waitUntil(Infinity, () => isOver || !context.partitioned.has(server)),
    leave: () => {
      finish("finished");
      void joined?.leave(party);
    },
  };
}

/** Connects, plays for a while, and leaves. */
export async function visit(
  context: Context,
  players: Omit<Party, "drop">,
  trip: Trip & { readonly stayMs: number },
): Promise<void> {
  const connection = await connect(context, players, trip);
  if (!connection) return;
  await context.timeline.sleep(trip.stayMs);
  await connection.untilReachable();
  if (!connection.isOver()) connection.leave();
}

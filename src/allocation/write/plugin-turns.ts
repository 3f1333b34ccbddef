import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { deleteFrom } from "#api/meta/set-map.ts";
import { Tally } from "../admit/counts.ts";
import type { Entry } from "../select/allocation-cache.ts";
import type { Ticket } from "../select/ticket.ts";

/** A request's turn on a server, from the start of its plugin until its write starts. */
export interface PluginTurn {
  readonly entry: Entry;
  /** The version that the plugin runs on. */
  readonly server: GameServer;
  /** That version with the request's other changes. */
  readonly projected: GameServer;
}

/**
 * Requests with the same plugin take turns on a server, because only one of their results could be written.
 * No other request waits for a turn. If it changes the server, the plugin runs again.
 */
export class PluginTurns {
  readonly #byTicket = new Map<Ticket, PluginTurn & { readonly uncount: readonly (() => void)[] }>();
  readonly #byPlugin = new Map<string, Set<PluginTurn>>();
  readonly #byEntry = new Tally<Entry>();
  readonly #byPluginAndServer = new Tally<string>();

  start(ticket: Ticket, entry: Entry, projected: GameServer): PluginTurn {
    const uncount = [this.#byEntry.add(entry), this.#byPluginAndServer.add(keyOf(ticket, entry))];
    const turn = { entry, server: entry.server, projected, uncount };
    this.#byTicket.set(ticket, turn);
    this.#byPlugin.getOrInsertComputed(idOf(ticket), () => new Set()).add(turn);
    return turn;
  }

  end(ticket: Ticket): void {
    const turn = this.#byTicket.get(ticket);
    if (!turn) return;
    this.#byTicket.delete(ticket);
    deleteFrom(this.#byPlugin, idOf(ticket), turn);
    for (const uncount of turn.uncount) uncount();
  }

  of(ticket: Ticket): PluginTurn | undefined {
    return this.#byTicket.get(ticket);
  }

  /** Whether any request has a turn on the server. */
  has(entry: Entry): boolean {
    return this.#byEntry.total > 0 && this.#byEntry.of(entry) > 0;
  }

  /** Whether a request that has no turn must wait for the server. */
  blocks(ticket: Ticket, entry: Entry): boolean {
    return ticket.plugin !== undefined && this.#byPluginAndServer.of(keyOf(ticket, entry)) > 0;
  }

  /** The turns that such a request waits for. */
  before(ticket: Ticket): ReadonlySet<PluginTurn> {
    return this.#byPlugin.get(idOf(ticket)) ?? NONE;
  }
}

const NONE: ReadonlySet<PluginTurn> = new Set();
const idOf = ({ plugin }: Ticket): string => plugin?.id ?? "";
const keyOf = (ticket: Ticket, { server }: Entry): string => `${server.metadata.uid}/${idOf(ticket)}`;

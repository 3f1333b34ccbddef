import type { Entry } from "../select/allocation-cache.ts";
import { mayReach, type Selected } from "../select/precedence.ts";
import type { Matcher } from "../select/ranking.ts";
import { applyTicket, matchesTicket, type Plugin, type Ticket } from "../select/ticket.ts";
import type { CommitterOptions } from "./committer.ts";
import type { PluginTurns } from "./plugin-turns.ts";
import { type CallPlugin, runPlugin } from "./run-plugin.ts";
import { hostOf } from "./server-finder.ts";

export interface PluginRunnerOptions extends CommitterOptions {
  readonly isLiving: Matcher;
  readonly callPlugin: CallPlugin;
}

/** What a plugin's turn needs from the dispatcher. */
interface Dispatching {
  /** True while the server is being written. */
  isBusy(entry: Entry): boolean;
  /** Dispatches a request that is not in the queue. */
  enter(ticket: Ticket): void;
  /** Lets the queued requests that wait for a server's write or turn try again at the next `advance`. */
  wakeWaiting(): void;
  advance(): void;
}

/** Takes a request through its turn: runs its Wasm plugin on the selected server, and checks that the result can still be written. */
export class PluginRunner {
  readonly #options: PluginRunnerOptions;
  readonly #turns: PluginTurns;
  readonly #dispatcher: Dispatching;

  constructor(options: PluginRunnerOptions, turns: PluginTurns, dispatcher: Dispatching) {
    this.#options = options;
    this.#turns = turns;
    this.#dispatcher = dispatcher;
  }

  /** The plugin takes no slot, and leaves the server to other requests. Its request is then dispatched again. */
  async run(ticket: Ticket, plugin: Plugin, entry: Entry): Promise<void> {
    plugin.result = undefined;
    const turn = this.#turns.start(ticket, entry, applyTicket(ticket, entry.server, this.#options).gameServer);
    const onSettled = (): void => {
      if (this.#turns.of(ticket) !== turn) return;
      this.#endTurn(ticket);
      this.#dispatcher.advance();
    };
    ticket.outcome.promise.then(onSettled, onSettled);
    try {
      plugin.result = { base: turn.server, changes: await runPlugin(ticket, plugin, turn.projected, this.#options) };
    } catch (error) {
      return ticket.outcome.reject(error);
    }
    this.#dispatcher.enter(ticket);
  }

  /** The server that the request's plugin has run on, if its result can still be written. Otherwise the turn ends. */
  preparedServer(ticket: Ticket): Selected | undefined {
    const { cache, clock, isLiving } = this.#options;
    const turn = this.#turns.of(ticket);
    if (!turn) return undefined;
    const { entry, server } = turn;
    const host = hostOf(ticket, cache);
    if (ticket.world) ticket.world.opens = !host;
    const isUnchanged =
      cache.entryOf(server)?.server === server && !this.#dispatcher.isBusy(entry) && (host ?? entry) === entry;
    if (
      isUnchanged &&
      isLiving(server) &&
      matchesTicket(ticket, server, clock.now()) &&
      mayReach(ticket, server, cache)
    )
      return { server, busy: false };
    ticket.lostRace = true;
    this.#endTurn(ticket);
    return undefined;
  }

  #endTurn(ticket: Ticket): void {
    this.#turns.end(ticket);
    this.#dispatcher.wakeWaiting();
  }
}

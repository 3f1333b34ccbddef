import type { Ticket } from "../select/ticket.ts";

export const MAX_MERGED = 1000;

/** The requests that one write of a server commits. */
export class Batch {
  readonly tickets: Ticket[] = [];
  readonly #values = { labels: new Map<string, string>(), annotations: new Map<string, string>() };

  /**
   * False if the request sets a label or annotation to a different value than the batch does: the game would see only one.
   * A request with a plugin shares no write, because the plugin must see the stored server.
   */
  accepts({ spec, alone, plugin }: Ticket): boolean {
    if (plugin) return false;
    const [first] = this.tickets;
    if (!first) return true;
    if (alone || first.alone || first.plugin || this.tickets.length >= MAX_MERGED) return false;
    return KINDS.every((kind) =>
      Object.entries(spec.metadata?.[kind] ?? {}).every(
        ([key, value]) => (this.#values[kind].get(key) ?? value) === value,
      ),
    );
  }

  add(ticket: Ticket): void {
    this.tickets.push(ticket);
    for (const kind of KINDS)
      for (const [key, value] of Object.entries(ticket.spec.metadata?.[kind] ?? {})) this.#values[kind].set(key, value);
  }
}

const KINDS = ["labels", "annotations"] as const;

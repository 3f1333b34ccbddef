/** Finds the searches that passed a running match only because they lacked a private value, for `stadion status`. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { missingPrivateValues } from "#rules/allocation/parameters.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import type { CandidateIndex, CompiledSelector } from "./candidate-index.ts";
import { select } from "./select.ts";
import type { Ticket } from "./ticket.ts";

export interface PrivateSkip {
  readonly namespace: string;
  readonly fleet: string;
  /** The parameters' names. */
  readonly parameters: readonly string[];
}

export class PrivateSkips {
  readonly #index: CandidateIndex;
  /** Searches elsewhere cost nothing. */
  readonly #namespacesWithParameters = new Set<string | undefined>();
  #listener: ((skip: PrivateSkip) => void) | undefined;

  constructor(index: CandidateIndex) {
    this.#index = index;
  }

  subscribe(listener: (skip: PrivateSkip) => void): void {
    this.#listener = listener;
  }

  observe({ metadata, spec }: GameServer): void {
    if (spec.launch?.parameters) this.#namespacesWithParameters.add(metadata.namespace);
  }

  /** Call for a request that got no server, or started a match. It repeats the searches that came before its server. */
  check(ticket: Ticket): void {
    const { namespace, selectors, spec, taken, world } = ticket;
    if (!this.#listener || !this.#namespacesWithParameters.has(namespace) || (world && !world.opens)) return;
    for (const selector of selectors) {
      if (taken && selector.matches(taken.server)) return;
      const server = selector.state === "Allocated" ? this.#skippedBy(selector, ticket) : undefined;
      if (!server) continue;
      const parameters = missingPrivateValues(spec, selector.source)(server);
      this.#listener({ namespace, fleet: fleetOf(server), parameters });
      return;
    }
  }

  #skippedBy(selector: CompiledSelector, { accepted }: Ticket): GameServer | undefined {
    const skipping: CompiledSelector = {
      ...selector,
      matches: (server) => selector.matchesIfPublic(server) && !selector.matches(server),
      selectorKey: `${selector.selectorKey} skipped`,
    };
    const any = (): boolean => true;
    const first = (): number => 0;
    return accepted
      .values()
      .map((eligibility) => select(skipping, this.#index, any, first, eligibility))
      .find(Boolean);
  }
}

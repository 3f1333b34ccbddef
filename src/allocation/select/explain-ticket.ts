import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import { clausesFor, explainSelectors, joinClauses } from "#rules/allocation/explain.ts";
import type { Clause } from "#rules/allocation/selectors.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import type { AllocationCache } from "./allocation-cache.ts";
import type { Selected } from "./precedence.ts";
import type { Matcher } from "./ranking.ts";
import { fits, type Ticket } from "./ticket.ts";

interface ExplainContext {
  readonly cache: AllocationCache;
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  readonly isLiving: Matcher;
}

/** Explains a request's selectors, followed by the conditions that only the engine knows. */
export function explainTicket(
  ticket: Ticket,
  selected: Selected | undefined,
  { cache, gates, maxListItems, isLiving }: ExplainContext,
): SelectorExplanation[] {
  const { world, namespace, spec, accepted } = ticket;
  const servers = cache.serversIn(namespace);
  const host = world && cache.hosts.of(world.id);
  if (host) return explainSelectors([joinClauses(world.key, host.server, !!selected)], servers);
  const { eligibilityOf } = cache;
  const chosen = selected && eligibilityOf(selected.server);
  const extra: Clause[] = [
    { clause: "process is running", matches: isLiving },
    { clause: "accepts the update", matches: (server) => fits(ticket, server) },
  ];
  const turn = selected?.turn;
  if (turn)
    extra.push({
      clause: `canary weight chose the ${turn.isCanary ? "new" : "stable"} version`,
      matches: (server) => fleetOf(server) !== turn.fleet || turn.matches(server),
    });
  const peers = cache.peersIn(namespace);
  const context = { gates, maxListItems, peers, eligibilityOf, accepted, chosen, extra };
  const explanation = explainSelectors(clausesFor(spec, context), servers);
  if (!selected || chosen?.rank !== "LastResort") return explanation;
  const note = { clause: `last resort: ${chosen.reason}`, removed: 0 };
  return explanation.map((each, position) =>
    ticket.selectors[position]?.matches(selected.server) ? { ...each, clauses: [...each.clauses, note] } : each,
  );
}

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import { type Clause, eligibilityClauses, explainSelectors } from "#rules/allocation/explain.ts";
import { seatClauses } from "#rules/allocation/hold-seats.ts";
import { fleetOf } from "#rules/fleet/children.ts";
import { canOpen, fits, type Ticket } from "../write/ticket.ts";
import type { AllocationCache } from "./allocation-cache.ts";
import { type Selected, usableSelectors } from "./precedence.ts";
import type { Matcher } from "./ranking.ts";

interface ExplainContext {
  readonly cache: AllocationCache;
  readonly gates: FeatureGates;
  readonly maxListItems?: number | undefined;
  readonly isLiving: Matcher;
}

/** Explains a request's selectors, followed by the engine's own conditions. */
export function explainTicket(
  ticket: Ticket,
  selected: Selected | undefined,
  { cache, gates, maxListItems, isLiving }: ExplainContext,
): SelectorExplanation[] {
  const { world, namespace, spec } = ticket;
  const host = world && cache.hosts.of(world.id);
  if (host) {
    const candidates = cache.serversIn(namespace).length;
    const clauses = [
      { clause: `hosts the world ${world.key}`, removed: candidates - 1 },
      { clause: "takes the request's players", removed: selected ? 0 : 1 },
    ];
    return [{ candidates, clauses, matched: selected ? 1 : 0 }];
  }
  const chosen = selected && cache.eligibilityOf(selected.server);
  const isAllowed: Matcher = ({ metadata }) => !spec.excludeServers?.includes(metadata.name ?? "");
  const usable = usableSelectors(ticket, cache.index);
  const isFree: Matcher = (server) => usable.some(({ matches }) => matches(server));
  const extra: Clause[] = [
    ...seatClauses(ticket.spec, maxListItems),
    ...(spec.excludeServers?.length ? [{ clause: "is not in excludeServers", matches: isAllowed }] : []),
    ...eligibilityClauses(cache.eligibilityOf, chosen),
    { clause: "process is running", matches: isLiving },
    { clause: "has room, and hosts no other world", matches: (server) => canOpen(ticket, server) },
    ...(world ? [{ clause: "has no match, or one that the request names", matches: isFree }] : []),
    { clause: "accepts the update", matches: (server) => fits(ticket, server) },
  ];
  const turn = selected?.turn;
  if (turn)
    extra.push({
      clause: `canary weight chose the ${turn.isCanary ? "new" : "stable"} version`,
      matches: (server) => fleetOf(server) !== turn.fleet || turn.matches(server),
    });
  const explanation = explainSelectors(spec.selectors ?? [], cache.serversIn(namespace), gates, extra);
  if (!selected || chosen?.rank !== "LastResort") return explanation;
  const note = { clause: `last resort: ${chosen.reason}`, removed: 0 };
  return explanation.map((each, position) =>
    ticket.selectors[position]?.matches(selected.server) ? { ...each, clauses: [...each.clauses, note] } : each,
  );
}

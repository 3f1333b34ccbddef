import type { FeatureGates } from "#api/agones/feature-gates.ts";
import { fleetOf } from "#api/agones/fleet/children.ts";
import { ALLOCATABLE, ELIGIBILITY, type Eligibility } from "#api/agones/gameserver/eligibility.ts";
import { type Clause, explainSelectors } from "#api/allocation/explain.ts";
import type { SelectorExplanation } from "#api/allocation/gameserverallocation.ts";
import type { AllocationCache } from "./allocation-cache.ts";
import type { Selected } from "./precedence.ts";
import type { Matcher } from "./ranking.ts";
import { fits, type Ticket } from "./ticket.ts";

interface ExplainContext {
  readonly cache: AllocationCache;
  readonly gates: FeatureGates;
  readonly isLiving: Matcher;
}

/** The condition that each eligibility fails, from worst to best. */
const CONDITIONS: ReadonlyMap<Eligibility, string> = new Map<Eligibility, string>([
  [ELIGIBILITY.deleting, "not being deleted"],
  [ELIGIBILITY.nodeUnavailable, "node is not terminating or unreachable"],
  [ELIGIBILITY.expiring, "lifetime is not ending"],
  [ELIGIBILITY.rejected, "version is not rejected"],
  [ELIGIBILITY.nodeNotReady, "node is Ready"],
  [ELIGIBILITY.nodeLeaving, "node is not leaving"],
]);

/** Explains a request's selectors, followed by the engine's own conditions. A last resort is removed if a better server was selected. */
export function explainTicket(
  ticket: Ticket,
  selected: Selected | undefined,
  { cache, gates, isLiving }: ExplainContext,
): SelectorExplanation[] {
  const chosen = selected && cache.eligibilityOf(selected.server);
  const accepted = chosen ? ALLOCATABLE.slice(0, ALLOCATABLE.indexOf(chosen) + 1) : ALLOCATABLE;
  const extra: Clause[] = [];
  for (const [eligibility, clause] of CONDITIONS)
    if (!accepted.includes(eligibility))
      extra.push({ clause, matches: (server) => cache.eligibilityOf(server) !== eligibility });
  extra.push(
    { clause: "process is running", matches: isLiving },
    { clause: "accepts the update", matches: (server) => fits(ticket, server) },
  );
  const turn = selected?.turn;
  if (turn)
    extra.push({
      clause: `canary weight chose the ${turn.isCanary ? "new" : "stable"} version`,
      matches: (server) => fleetOf(server) !== turn.fleet || turn.matches(server),
    });
  const explanation = explainSelectors(ticket.spec.selectors ?? [], cache.serversIn(ticket.namespace), gates, extra);
  if (!selected || chosen?.rank !== "LastResort") return explanation;
  const note = { clause: `last resort: ${chosen.reason}`, removed: 0 };
  return explanation.map((each, position) =>
    ticket.selectors[position]?.matches(selected.server) ? { ...each, clauses: [...each.clauses, note] } : each,
  );
}

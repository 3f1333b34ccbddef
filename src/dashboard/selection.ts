/** Applies the engine's rules to a list of servers. It leaves out what only an allocator knows, such as a canary's turn. */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import type { EligibilityOf } from "#operations/eligibility.ts";
import { clausesFor, joinClauses, type SelectorTrace, traceSelectors } from "#rules/allocation/explain.ts";
import { byWorldClaim, joinRefusal, worldNotFound, worldRequest } from "#rules/allocation/join-world.ts";
import { nameTests, type Peers } from "#rules/allocation/named-match.ts";
import { acceptedBy, findByPrecedence } from "#rules/allocation/precedence.ts";
import { ELIGIBILITY, type Eligibility, isTerminatingMatch } from "#rules/gameserver/eligibility.ts";
import { readMatch } from "#rules/match/read.ts";

export interface Selection {
  readonly selectors: readonly SelectorTrace[];
  /** The position of the selector that gives the server. Undefined if none does. */
  readonly used?: number | undefined;
  readonly eligibility?: Eligibility | undefined;
  /** Why the request cannot get its world. */
  readonly refusal?: string | undefined;
}

/** `spec` must be defaulted, valid and converted to `selectors`. `servers` are those of its namespace. */
export function explainSelection(
  spec: GameServerAllocationSpec,
  servers: readonly GameServer[],
  gates: FeatureGates,
  eligibilityOf: EligibilityOf,
): Selection {
  const { exclusiveKey: key, selectors = [] } = spec;
  const [host] = key ? servers.filter((server) => readMatch(server).world === key).sort(byWorldClaim) : [];
  if (key && host) {
    const eligibility = eligibilityOf(host);
    const refusal = joinRefusal(spec, worldRequest(key, spec, gates), { server: host, eligibility, isLiving: true });
    const traces = traceSelectors([joinClauses(key, host, !refusal)], servers);
    return { selectors: traces, ...(refusal ? { refusal: refusal.metadata?.message } : { used: 0, eligibility }) };
  }
  const peers = peersAmong(servers, eligibilityOf);
  const accepted = acceptedBy(spec, !!spec.waitSeconds);
  const trace = (chosen?: Eligibility): SelectorTrace[] =>
    traceSelectors(clausesFor(spec, { gates, peers, eligibilityOf, accepted, chosen }), servers);
  const unranked = trace();
  const ranked = selectors.map((selector, position) => ({ position, ...nameTests(selector, spec) }));
  const found = findByPrecedence(ranked, peers, accepted, ({ position }, eligibility) =>
    unranked[position]?.matched.some((server) => eligibilityOf(server) === eligibility)
      ? { used: position, eligibility }
      : undefined,
  );
  if (found) return { ...found, selectors: trace(found.eligibility) };
  return { selectors: unranked, refusal: key && worldNotFound(spec, key)?.metadata?.message };
}

function peersAmong(servers: readonly GameServer[], eligibilityOf: EligibilityOf): Peers {
  const inState = (state: string): GameServer[] =>
    servers.filter((server) => server.status?.state === state && eligibilityOf(server).rank !== "Never");
  const ready = inState("Ready");
  const running = [...ready, ...inState("Allocated")];
  const idle = ready.filter((server) => eligibilityOf(server) === ELIGIBILITY.normal);
  const terminating = servers.filter((server) => isTerminatingMatch(server, eligibilityOf(server)));
  return {
    withLabel: (key, value) => running.values().filter(({ metadata }) => metadata.labels?.[key] === value),
    idle: () => idle,
    terminating: () => terminating.values(),
  };
}

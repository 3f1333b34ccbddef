/**
 * Selector cases for a Ready server with the label `mode: ranked`, 3 of 10 players, a counter `rooms` at 4 of 10, and
 * a list `players` with 2 of 5 values.
 */
import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { CounterSelector, GameServerSelector, ListSelector } from "#api/allocation/gameserverallocation.ts";
import type { ContractCase } from "#api/meta/testing/contract-case.ts";

interface MatchCase extends ContractCase {
  readonly selector: GameServerSelector;
  readonly gates?: Partial<FeatureGates>;
  readonly matches: boolean;
}

const row = (
  name: string,
  selector: GameServerSelector,
  matches: boolean,
  gates?: Partial<FeatureGates>,
): MatchCase => ({ name: `${matches ? "matches" : "does not match"} ${name}`, selector, matches, gates });
const rooms = (rooms: CounterSelector): GameServerSelector => ({ counters: { rooms } });
const players = (players: ListSelector): GameServerSelector => ({ lists: { players } });
const filtered = { PlayerAllocationFilter: true };
const off = { CountsAndLists: false };
const mode = (operator: string, ...values: readonly string[]): GameServerSelector => ({
  matchExpressions: [{ key: "mode", operator, ...(values.length > 0 && { values }) }],
});

export const matching: readonly MatchCase[] = [
  row("an empty selector", {}, true),
  row("an equal label", { matchLabels: { mode: "ranked" } }, true),
  row("another value of the label", { matchLabels: { mode: "casual" } }, false),
  row("In with the label's value", mode("In", "casual", "ranked"), true),
  row("NotIn with the label's value", mode("NotIn", "ranked"), false),
  row("Exists for an existing label", mode("Exists"), true),
  row("DoesNotExist for an existing label", mode("DoesNotExist"), false),
  row("an equal label with a failing expression", { matchLabels: { mode: "ranked" }, ...mode("DoesNotExist") }, false),
  row("the same state", { gameServerState: "Ready" }, true),
  row("another state", { gameServerState: "Allocated" }, false),
  row("an existing counter", rooms({}), true),
  row("a missing counter", { counters: { kills: {} } }, false),
  row("two counters when one is missing", { counters: { rooms: {}, kills: {} } }, false),
  row("a counter named after an Object.prototype property", { counters: { toString: {} } }, false),
  row("a counter at minAvailable", rooms({ minAvailable: 6n }), true),
  row("a counter below minAvailable", rooms({ minAvailable: 7n }), false),
  row("a counter at maxAvailable", rooms({ maxAvailable: 6n }), true),
  row("a counter above maxAvailable", rooms({ maxAvailable: 5n }), false),
  row("a counter at minCount", rooms({ minCount: 4n }), true),
  row("a counter below minCount", rooms({ minCount: 5n }), false),
  row("a counter above maxCount", rooms({ maxCount: 3n }), false),
  row("a maximum of 0, which means unlimited", rooms({ maxCount: 0n, maxAvailable: 0n }), true),
  row("a missing list", { lists: { bans: {} } }, false),
  row("a list at minAvailable", players({ minAvailable: 3n }), true),
  row("a list below minAvailable", players({ minAvailable: 4n }), false),
  row("a list above maxAvailable", players({ maxAvailable: 2n }), false),
  row("a list that contains the value", players({ containsValue: "ann" }), true),
  row("a list that lacks the value", players({ containsValue: "cy" }), false),
  row("an empty containsValue", players({ containsValue: "" }), true),
  row(
    "missing counters and lists when CountsAndLists is off",
    { counters: { kills: {} }, lists: { bans: {} } },
    true,
    off,
  ),
  row("player capacity within the bounds", { players: { minAvailable: 7n, maxAvailable: 7n } }, true, filtered),
  row("player capacity below minAvailable", { players: { minAvailable: 8n, maxAvailable: 9n } }, false, filtered),
  row("player capacity above maxAvailable", { players: { minAvailable: 1n, maxAvailable: 6n } }, false, filtered),
  row("any player capacity when maxAvailable is unset", { players: { minAvailable: 8n } }, true, filtered),
  row(
    "any player capacity when PlayerAllocationFilter is off",
    { players: { minAvailable: 8n, maxAvailable: 9n } },
    true,
  ),
];

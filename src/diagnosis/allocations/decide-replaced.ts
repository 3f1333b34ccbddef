/** Servers whose matches have all been replaced. A caller's report may be wrong, so nothing ends them. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { listed, namespaceFlag } from "#api/meta/wording.ts";
import { isWhollyReplaced } from "#rules/match/marks.ts";
import { isInMatch } from "#rules/match/read.ts";
import { autoscalerLimit, type Finding, type FleetFacts } from "./decide-fleet-cause.ts";

export interface ReplacedServers extends Required<Pick<Finding, "message" | "advice" | "command">> {
  readonly names: readonly string[];
  /** True if they are the main reason why their fleet has no server for a request. */
  readonly isCause: boolean;
}

const isReplacedButRunning = (server: GameServer): boolean => isInMatch(server) && isWhollyReplaced(server);

/** Takes servers of one namespace. Undefined if none is replaced. */
export function describeReplaced(servers: readonly GameServer[]): ReplacedServers | undefined {
  const replaced = servers.filter(isReplacedButRunning);
  const names = replaced.map(({ metadata }) => metadata.name ?? "").sort();
  if (names.length === 0) return undefined;
  const [subject, it] = names.length === 1 ? [`Server ${names[0]} is`, "it"] : [`Servers ${listed(names)} are`, "them"];
  return {
    names,
    isCause: false,
    message: `${subject} still Allocated, but backfills skip ${it}, because a caller reported ${it} as lost with replaces or excludeServers.`,
    advice: `Check whether anyone still plays there: deleting a server ends its game and disconnects its players. To delete ${names.length === 1 ? "it" : "one"}, and make room for a new server`,
    command: `delete gameserver ${names[0]}${namespaceFlag(replaced[0]?.metadata.namespace)}`,
  };
}

type Facts = Pick<FleetFacts, "fleet" | "autoscaler" | "servers" | "inUse">;

/** Those that keep a full fleet from starting a server. They are the cause if it cannot grow, and they are at least half of it. */
export function decideReplaced(facts: Facts): ReplacedServers | undefined {
  const { fleet, autoscaler, servers, inUse } = facts;
  const size = fleet.spec.replicas ?? 0;
  const replaced = inUse >= size ? describeReplaced(servers) : undefined;
  if (!replaced || inUse - replaced.names.length >= size) return undefined;
  const isFixed = !autoscaler || autoscalerLimit(facts)?.reason === "AutoscalerAtMaximum";
  return {
    ...replaced,
    isCause: isFixed && 2 * replaced.names.length >= inUse,
    message: `Fleet ${fleet.metadata.name} is full. ${replaced.message}`,
  };
}

const findingOf = ({ fleet: { metadata } }: Facts, { message, advice, command }: ReplacedServers): Finding => ({
  reason: "ReplacedServer",
  subject: `${metadata.namespace}/${metadata.name}`,
  message,
  advice,
  command,
});

export function replacedWarning(facts: FleetFacts): Finding | undefined {
  const replaced = facts.allocatable.length === 0 ? decideReplaced(facts) : undefined;
  return replaced && findingOf(facts, replaced);
}

export const replacedCause = (facts: FleetFacts): Finding | undefined =>
  decideReplaced(facts)?.isCause ? replacedWarning(facts) : undefined;

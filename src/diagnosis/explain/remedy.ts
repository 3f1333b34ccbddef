/** What to do about a failure: take a node out, undo a release, delete a replaced server, or look at the game. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { NODES } from "#api/core/resources.ts";
import { type Ending, GAMESERVERRECORDS } from "#api/endings/record.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { systemClock } from "#runtime/clock.ts";
import {
  type BadNode,
  decideBadNodes,
  mayHaveBadNode,
  type NodeVerdict,
  nodeToBlame,
} from "../allocations/decide-bad-nodes.ts";
import type { FleetFacts } from "../allocations/decide-fleet-cause.ts";
import { undoMayHelp } from "../allocations/decide-match-cause.ts";
import { decideReplaced, type ReplacedServers } from "../allocations/decide-replaced.ts";
import { adviceFor } from "./advice.ts";

export interface Remedy {
  readonly advice?: string | undefined;
  /** The fleet, if its current revision has failed and can be undone. */
  readonly undoFleet?: string | undefined;
  /** The nodes on which the servers fail, although their build works elsewhere. */
  readonly badNodes?: readonly BadNode[] | undefined;
  /** A node that has all of a fleet's latest failures, but may not be their cause. */
  readonly suspectNode?: string | undefined;
  /** The servers that still run, although a caller has reported them as lost. */
  readonly replaced?: ReplacedServers | undefined;
}

const NODE_ADVICE = "Compare the node with the others: its events, disk, network, kernel and processor.";

/** These reads only add hints, so a user who may not make them needs no warning. */
const itemsOf = async <T>(list: Promise<{ items: readonly T[] }>): Promise<readonly T[]> =>
  (await list.catch(() => undefined))?.items ?? [];

const childrenOf = ({ metadata: { namespace, name } }: Fleet) => ({
  namespace,
  labelSelector: `${FLEET_LABEL}=${name}`,
});

export async function serverRemedy(client: Reader, namespace: string, ending: Ending): Promise<Remedy> {
  const fleet = ending.fleetName && (await client.get(FLEETS, namespace, ending.fleetName).catch(() => undefined));
  if (!fleet) return buildRemedy(undefined, [ending]);
  const endings = (await itemsOf(listAll(client, GAMESERVERRECORDS, childrenOf(fleet)))).map(({ spec }) => spec);
  const verdict = await judgeNodes(client, fleet, endings);
  const own = verdict.failures.filter(({ gameServerUID }) => gameServerUID === ending.gameServerUID);
  const node = nodeToBlame(verdict, own);
  return node ? { advice: NODE_ADVICE, badNodes: [node] } : buildRemedy(fleet, [ending]);
}

/** `failures` are all of the fleet's, the most important first. Without `facts`, the fleet has been deleted. */
export function fleetRemedy(facts: FleetFacts | undefined, failures: readonly Ending[]): Remedy {
  if (!facts) return buildRemedy(undefined, failures);
  const { fleet, nodeVerdict: verdict, allocatable } = facts;
  return {
    replaced: allocatable.length === 0 ? decideReplaced(facts) : undefined,
    ...(nodeToBlame(verdict, verdict.failures) ? { advice: NODE_ADVICE } : buildRemedy(fleet, failures)),
    ...(verdict.bad.length > 0 ? { badNodes: verdict.bad } : { suspectNode: verdict.suspect }),
  };
}

const buildRemedy = (fleet: Fleet | undefined, endings: readonly Ending[]): Remedy => ({
  advice: endings[0] && adviceFor(endings[0], fleet),
  undoFleet: fleet && endings.some((ending) => undoMayHelp(fleet, ending)) ? fleet.metadata.name : undefined,
});

async function judgeNodes(client: Reader, fleet: Fleet, endings: readonly Ending[]): Promise<NodeVerdict> {
  const now = systemClock.now();
  const [servers, nodes] = mayHaveBadNode(endings, now)
    ? await Promise.all([itemsOf(listAll(client, GAMESERVERS, childrenOf(fleet))), itemsOf(listAll(client, NODES, {}))])
    : [[], []];
  return decideBadNodes({ endings, servers, nodes, now });
}

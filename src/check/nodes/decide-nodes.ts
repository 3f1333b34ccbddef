/** Decides which nodes are for games, and how the check's Pods get onto them. */
import { isDeepStrictEqual } from "node:util";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { type Node, OS_LABEL } from "#api/core/node.ts";
import { nodeMatches, tolerates } from "#api/core/node-affinity.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { nodeAvailability, nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import { type Placement, placementOf, podFields } from "../decide-placement.ts";
import { decidePool, HOSTNAME_LABEL, lastingTaints, type Pool, selectedLabels } from "./decide-pools.ts";

/** Running servers that have the same fleet and scheduling rules. */
export interface Workload {
  readonly namespace: string;
  readonly fleet: string | undefined;
  /** From their template. */
  readonly placement: Placement;
  readonly servers: { readonly name: string; readonly node: string; readonly created: string }[];
  /** One of their Pods, with what admission has added. Undefined if none could be read. */
  readonly pod?: PodSpec | undefined;
}

export interface Cluster {
  /** Undefined if the user may not list nodes. */
  readonly nodes: readonly Node[] | undefined;
  readonly fleets: readonly Fleet[];
  readonly workloads: readonly Workload[];
}

export interface GameNode extends Pool {
  readonly name: string;
  readonly hostname: string | undefined;
  readonly placement: Placement;
  /** Why the check's game cannot run there. */
  readonly obstacle: string | undefined;
  /** Its servers' Pods could not be read, and their templates lack a toleration. It is leaving unless admission adds one. */
  readonly mayBeLeaving: boolean;
}

export interface GameNodes {
  /** Those with the fewest servers come first, because they most likely have room. */
  readonly nodes: readonly GameNode[];
  /** Where fleets start new servers, with Windows last. Without fleets, where any Pod starts. */
  readonly placements: readonly Placement[];
}

/** A game node holds a server, or a fleet may start one there. A node that is leaving, or would refuse its own servers, is none. */
export function decideGameNodes(cluster: Cluster, isLocal: boolean): GameNodes {
  const placements = fleetPlacements(cluster);
  const running = cluster.workloads.map((workload) => ({ ...workload, placement: livePlacement(workload) }));
  const selected = selectedLabels([...placements, ...running.map(({ placement }) => placement)]);
  const held = new Map<string, Workload[]>();
  for (const workload of running) for (const { node } of workload.servers) held.getOrInsert(node, []).push(workload);
  const nodes = (cluster.nodes ?? []).flatMap((node): GameNode | [] => {
    const { name = "", labels } = node.metadata;
    const own = held.get(name) ?? [];
    const obstacle = obstacleOn(node, isLocal);
    const allowed = [...placements, ...own.map(({ placement }) => placement)].find((each) => allows(each, node));
    const unread = obstacle ? undefined : own.find(({ pod, placement }) => !pod && selects(placement, node));
    const placement = allowed ?? unread?.placement;
    if (!placement || nodeDeparture(node)) return [];
    const hostname = labels?.[HOSTNAME_LABEL];
    return { name, hostname, placement, obstacle, mayBeLeaving: !allowed, ...decidePool(node, selected) };
  });
  const load = ({ name }: GameNode): number => held.get(name)?.length ?? 0;
  return { nodes: nodes.sort((a, b) => load(a) - load(b)), placements };
}

/** The placement of most nodes that work. A fleet's is preferred, because another may allow nodes that are not for games. */
export function decideFleetPlacement(working: readonly GameNode[], { placements }: GameNodes): Placement {
  const ranked = [...Map.groupBy(working, ({ placement }) => placement)]
    .sort((a, b) => b[1].length - a[1].length)
    .map(([placement]) => placement);
  return ranked.find((each) => placements.includes(each)) ?? ranked[0] ?? placements[0] ?? {};
}

/** Takes the node selector and tolerations from the live Pod, because admission can add to them. */
export function livePlacement({ placement, pod }: Workload): Placement {
  const { nodeSelector, tolerations } = pod ?? placement;
  return { ...placement, nodeSelector, tolerations };
}

function fleetPlacements({ fleets, workloads }: Cluster): Placement[] {
  const placements = fleets.map(({ metadata, spec }): Placement => {
    const template = placementOf(spec.template.spec.template.spec);
    const live = workloads.find(
      ({ namespace, fleet, placement }) =>
        namespace === metadata.namespace && fleet === metadata.name && isDeepStrictEqual(placement, template),
    );
    return live ? livePlacement(live) : template;
  });
  const rank = ({ nodeSelector }: Placement): number => Number(nodeSelector?.[OS_LABEL] === "windows");
  return placements.length > 0 ? placements.sort((a, b) => rank(a) - rank(b)) : [{}];
}

const selects = (placement: Placement, node: Node): boolean =>
  nodeMatches({ spec: { containers: [], ...podFields(placement) } }, node);

export const allows = (placement: Placement, node: Node): boolean =>
  selects(placement, node) && lastingTaints(node).every((taint) => tolerates(placement.tolerations ?? [], taint));

function obstacleOn(node: Node, isLocal: boolean): string | undefined {
  if (nodeAvailability(node) !== "Available") return "the node is not Ready";
  const isWindows = !isLocal && node.metadata.labels?.[OS_LABEL] === "windows";
  return isWindows ? "the check's game does not run on Windows nodes" : undefined;
}

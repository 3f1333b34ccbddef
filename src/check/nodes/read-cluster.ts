/** Reads the nodes, and which game servers run on them. */
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import type { Node } from "#api/core/node.ts";
import type { PodSpec } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { ignoring, isForbidden } from "#api/meta/status.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import { listAll } from "#kube/list-all.ts";
import { nodeDeparture } from "#rules/gameserver/leaving-node.ts";
import type { Context } from "../context.ts";
import { placementOf } from "../decide-placement.ts";
import { allows, type Cluster, livePlacement, type Workload } from "./decide-nodes.ts";

const OTHERS = `!${CHECK_LABEL}`;
/** A server can end before its Pod is read. */
const MAX_POD_READS = 5;

const ignoreForbidden = ignoring(isForbidden);

export async function readCluster(context: Context): Promise<Cluster> {
  const { client, namespace, isLocal, signal, progress } = context;
  const trim = ({ metadata: { name, labels, deletionTimestamp }, status, ...rest }: Node): Node => {
    signal.throwIfAborted();
    return { ...rest, metadata: { name, labels, deletionTimestamp }, status: { conditions: status?.conditions } };
  };
  const nodes = (await listAll(client, NODES, {}, trim).catch(ignoreForbidden))?.items;
  if (isLocal) return { nodes, fleets: [], workloads: [] };
  const { items: fleets } =
    (await listAll(client, FLEETS, { labelSelector: OTHERS }).catch(ignoreForbidden)) ??
    (await listAll(client, FLEETS, { labelSelector: OTHERS, namespace }));
  const everywhere = await listWorkloads(context).catch(ignoreForbidden);
  if (!everywhere) progress("You may not list the GameServers of other namespaces, so their nodes may be left out");
  const staying = new Map(nodes?.filter((node) => !nodeDeparture(node)).map((node) => [node.metadata.name, node]));
  const workloads: Workload[] = [];
  for (const workload of everywhere ?? (await listWorkloads(context, namespace)))
    workloads.push(...(await withPods(context, workload, staying)));
  return { nodes, fleets, workloads };
}

/** Reads one Pod, and another on each node that would refuse it, because admission may not treat all Pods alike. */
async function withPods(
  context: Context,
  workload: Workload,
  nodes: ReadonlyMap<string | undefined, Node>,
): Promise<Workload[]> {
  const pod = await readPod(context, workload).catch(ignoreForbidden);
  if (!pod) return [workload];
  const placement = livePlacement({ ...workload, pod });
  const alike: Workload = { ...workload, pod, servers: [] };
  const others: Workload[] = [];
  for (const [name, servers] of Map.groupBy(workload.servers, ({ node }) => node)) {
    const node = nodes.get(name);
    if (!node || allows(placement, node)) alike.servers.push(...servers);
    else others.push({ ...workload, servers, pod: (await readPod(context, { ...workload, servers })) ?? pod });
  }
  return [alike, ...others];
}

/** Keeps only a few fields of each page, because a cluster can have tens of thousands of servers. */
async function listWorkloads({ client, signal }: Context, scope?: string): Promise<Workload[]> {
  const workloads = new Map<string, Workload>();
  const add = ({ metadata, spec, status }: GameServer): void => {
    const { name = "", namespace = "", labels, creationTimestamp } = metadata;
    const pod = spec.template?.spec;
    if (!status?.nodeName) return;
    const common = { namespace, fleet: labels?.[FLEET_LABEL], placement: placementOf(pod) };
    const key = JSON.stringify([common, pod?.priorityClassName]);
    const { servers } = workloads.getOrInsert(key, { ...common, servers: [] });
    servers.push({ name, node: status.nodeName, created: creationTimestamp ?? "" });
  };
  let next: string | undefined;
  do {
    signal.throwIfAborted();
    const page = await client.list(GAMESERVERS, {
      namespace: scope,
      labelSelector: OTHERS,
      limit: 500,
      continue: next,
    });
    page.items.forEach(add);
    next = page.metadata.continue;
  } while (next);
  return [...workloads.values()];
}

/** Reads the oldest Pod, which may predate the default PriorityClass. It lists, because the user may lack `get`. */
async function readPod({ client, signal }: Context, { namespace, servers }: Workload): Promise<PodSpec | undefined> {
  for (const { name } of servers.toSorted((a, b) => a.created.localeCompare(b.created)).slice(0, MAX_POD_READS)) {
    signal.throwIfAborted();
    const [pod] = (await client.list(PODS, { namespace, fieldSelector: `metadata.name=${name}` })).items;
    if (pod) return pod.spec;
  }
  return undefined;
}

/** True if the node was removed or is leaving. False if it cannot be read. */
export const hasLeft = ({ client }: Context, name: string): Promise<boolean> =>
  client.list(NODES, { fieldSelector: `metadata.name=${name}` }).then(
    ({ items }) => items.every((node) => nodeDeparture(node)),
    () => false,
  );

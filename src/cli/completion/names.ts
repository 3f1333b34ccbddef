/** Reads resource types and object names for completion. */

import { homedir } from "node:os";
import { GAMESERVER_LABEL } from "#api/agones/constants.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { objectsOf, valueAt } from "#api/meta/json.ts";
import type { KubeObject, ResourceType } from "#api/meta/object.ts";
import { METADATA_ONLY } from "#kube/list-all.ts";
import { pathOf } from "#kube/resource.ts";
import type { Transport } from "#kube/transport/transport.ts";
import type { AgentPort } from "#local/agent.ts";
import { connect } from "#local/connection.ts";
import { Resources } from "#operations/resources.ts";
import { systemClock } from "#runtime/clock.ts";
import { aborted } from "#runtime/runnable.ts";
import { loadKubernetesCluster } from "../kubernetes-cluster.ts";
import type { Session } from "../session.ts";
import type { NameQuery } from "./complete.ts";

/** The shell is blocked meanwhile. */
export const TIMEOUT_MS = 2000;
export const MAX_NAMES = 2000;

/** The kinds that are offered when no cluster responds. */
const USUAL_KINDS = [
  "events",
  "fleetautoscalers",
  "fleets",
  "gameservers",
  "gameserversets",
  "namespaces",
  "nodes",
  "pods",
];

/** Asks the cluster that the typed options select. Errors give no names. */
export async function clusterNames(
  session: Session,
  { kind, withEnded, options }: NameQuery,
): Promise<readonly string[]> {
  const late = new AbortController();
  const cancel = systemClock.after(TIMEOUT_MS, () => late.abort());
  const signal = AbortSignal.any([session.interrupted, late.signal]);
  // The shell has not expanded the words yet.
  const path = (word: string | undefined): string | undefined => word?.replace(/^~(?=\/)/, homedir);
  const flags = { kubeconfig: path(options.kubeconfig), context: options.context };
  try {
    const kubernetes =
      (flags.kubeconfig ?? flags.context) === undefined ? undefined : await loadKubernetesCluster(flags, signal);
    const dataDir = path(options.dataDir) ?? session.dataDir;
    const connection = kubernetes?.connect() ?? connect(dataDir, systemClock);
    const transport: Transport = {
      ...connection.transport,
      exchange: (request) => connection.transport.exchange({ ...request, signal }),
    };
    const namespace = options.namespace ?? kubernetes?.namespace ?? "default";
    const lists = [readNames(transport, kind, namespace)];
    if (withEnded) lists.push(recordedNames(transport, namespace).catch(() => []));
    if (withEnded && !kubernetes) lists.push(loggedNames(session.agentOf(dataDir), namespace, signal).catch(() => []));
    return [...new Set((await Promise.all(lists).finally(connection.close)).flat())];
  } catch {
    return kind === undefined ? USUAL_KINDS : [];
  } finally {
    cancel();
  }
}

async function readNames(
  transport: Transport,
  kind: string | undefined,
  namespace: string,
): Promise<readonly string[]> {
  const resources = new Resources(transport);
  if (kind === undefined) return resources.listable();
  const listed = await listMetadata(transport, await resources.named(kind), namespace);
  return listed.map(({ name = "" }) => name);
}

async function recordedNames(transport: Transport, namespace: string): Promise<readonly string[]> {
  const records = await listMetadata(transport, GAMESERVERRECORDS, namespace);
  return records.flatMap(({ labels }) => labels?.[GAMESERVER_LABEL] ?? []);
}

async function loggedNames(agent: AgentPort, namespace: string, signal: AbortSignal): Promise<readonly string[]> {
  const pods = await Promise.race([agent.endedPods(), aborted(signal).then(() => [])]);
  return pods.filter((pod) => pod.namespace === namespace).map(({ name }) => name);
}

async function listMetadata(
  transport: Transport,
  type: ResourceType<KubeObject>,
  namespace: string,
): Promise<readonly KubeObject["metadata"][]> {
  const list = await transport.exchange({
    method: "GET",
    path: pathOf(type, namespace),
    query: { limit: String(MAX_NAMES) },
    accept: METADATA_ONLY,
  });
  return objectsOf(valueAt(list, "items")).map((item) => (item as unknown as KubeObject).metadata);
}

/** The group `metrics.k8s.io`. Pods come from the node agent's last sample, and the node is measured on request. */

import { cpus, freemem, totalmem } from "node:os";
import type { Pod } from "#api/core/pod.ts";
import { NODES, PODS } from "#api/core/resources.ts";
import { type ContainerUsage, type NodeUsage, POD_METRICS } from "#api/core/usage.ts";
import type { ApiGroup } from "#api/meta/admission.ts";
import type { ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { notFound, statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { ListOptions, Reader } from "#kube/client.ts";
import { parsePath } from "#local-kube/apiserver/request/path.ts";
import type { AgentClient } from "#local-kube/node/agent-client.ts";
import { pageNotFound } from "#net/http/respond.ts";
import type { Clock } from "#runtime/clock.ts";

const { group, version } = POD_METRICS;
const apiVersion = `${group}/${version}`;
const NODE_KIND = "NodeMetrics";
const NODE_WINDOW_MS = 500;

interface Sources {
  readonly agent: Pick<AgentClient, "usage">;
  readonly client: Reader;
  readonly clock: Clock;
}

export const metricsGroup = (sources: Sources): ApiGroup => ({
  group,
  version,
  resources: [
    { name: NODES.plural, singularName: "", namespaced: false, kind: NODE_KIND, verbs: ["get", "list"] },
    { name: POD_METRICS.plural, singularName: "", namespaced: true, kind: POD_METRICS.kind, verbs: ["get", "list"] },
  ],
  openApi: () => ({
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: "unversioned" },
    paths: {},
    components: { schemas: {} },
  }),
  handle: (request) => serve(request, sources),
});

type Selectors = Pick<ListOptions, "labelSelector" | "fieldSelector">;

async function serve({ method, path, query }: ApiRequest, sources: Sources): Promise<ApiResponse> {
  const { resource: plural, namespace, name, subresource } = parsePath(path)?.resource ?? {};
  const isNode = plural === NODES.plural;
  const isMisplaced = isNode ? namespace !== undefined : name !== undefined && namespace === undefined;
  if (subresource !== undefined || isMisplaced) return pageNotFound;
  if (method !== "GET" || /^(true|1)$/.test(query.get("watch") ?? ""))
    throw statusError("MethodNotAllowed", `${plural}.${group} supports only get and list`);
  const [labelSelector, fieldSelector] = ["labelSelector", "fieldSelector"].map((key) => query.get(key) ?? undefined);
  const selectors = { labelSelector, fieldSelector };
  const [kind, items] = isNode
    ? [NODE_KIND, await ofNodes(sources, name, selectors)]
    : [POD_METRICS.kind, await ofPods(sources, namespace, name, selectors)];
  if (name === undefined)
    return { type: "json", status: 200, value: { kind: `${kind}List`, apiVersion, metadata: {}, items } };
  if (!items[0]) throw notFound(group, "podmetrics", `${namespace}/${name}`);
  return { type: "json", status: 200, value: { kind, apiVersion, ...items[0] } };
}

async function ofPods(
  { agent, client }: Sources,
  namespace: string | undefined,
  name: string | undefined,
  selectors: Selectors,
): Promise<JsonObject[]> {
  const pods =
    name === undefined
      ? (await client.list(PODS, { namespace, ...selectors })).items
      : [await client.get(PODS, namespace ?? "", name)];
  const usage = await agent.usage();
  const byUid = Map.groupBy(usage.containers, ({ podUid }) => podUid);
  return pods.flatMap((pod): JsonObject[] => {
    const containers = byUid.get(pod.metadata.uid ?? "");
    return containers ? [podMetrics(pod, containers, usage)] : [];
  });
}

/** As on Kubernetes, a node's usage includes programs other than its Pods. */
async function ofNodes(
  { client, clock }: Sources,
  name: string | undefined,
  selectors: Selectors,
): Promise<JsonObject[]> {
  const nodes = name === undefined ? (await client.list(NODES, selectors)).items : [await client.get(NODES, "", name)];
  const [busyBefore, started] = [busyMs(), clock.monotonic()];
  await clock.sleep(NODE_WINDOW_MS);
  const windowMs = Math.round(clock.monotonic() - started);
  const usage = quantities(Math.max(0, busyMs() - busyBefore) / windowMs, totalmem() - freemem());
  const timestamp = timeText(clock.now());
  return nodes.map(({ metadata: { name = "", labels = {} } }) => ({
    metadata: { name, labels, creationTimestamp: timestamp },
    timestamp,
    window: `${windowMs / 1000}s`,
    usage,
  }));
}

const busyMs = (): number =>
  cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);

const quantities = (cpuCores: number, memoryBytes: number): JsonObject => ({
  cpu: `${Math.round(cpuCores * 1e9)}n`,
  memory: `${Math.ceil(memoryBytes / 1024)}Ki`,
});

function podMetrics({ metadata }: Pod, containers: readonly ContainerUsage[], usage: NodeUsage): JsonObject {
  const { name = "", namespace = "", labels = {} } = metadata;
  const timestamp = timeText(usage.sampledAt);
  return {
    metadata: { name, namespace, labels, creationTimestamp: timestamp },
    timestamp,
    window: `${usage.windowMs / 1000}s`,
    containers: containers.map(({ container, cpuCores, memoryBytes }) => ({
      name: container,
      usage: quantities(cpuCores, memoryBytes),
    })),
  };
}

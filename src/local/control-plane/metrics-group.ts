/** The group `metrics.k8s.io`, served from the node agent's last sample. Nothing is stored. */

import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { type ContainerUsage, type NodeUsage, POD_METRICS } from "#api/core/usage.ts";
import type { ApiGroup } from "#api/meta/admission.ts";
import type { ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { notFound, statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Reader } from "#kube/client.ts";
import { parsePath } from "#local-kube/apiserver/request/path.ts";
import type { AgentClient } from "#local-kube/node/agent-client.ts";
import { pageNotFound } from "#net/http/respond.ts";

const { group, version, kind, plural } = POD_METRICS;
const apiVersion = `${group}/${version}`;

interface Sources {
  readonly agent: Pick<AgentClient, "usage">;
  readonly client: Reader;
}

export const metricsGroup = (sources: Sources): ApiGroup => ({
  group,
  version,
  resources: [{ name: plural, singularName: "", namespaced: true, kind, verbs: ["get", "list"] }],
  openApi: () => ({
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: "unversioned" },
    paths: {},
    components: { schemas: {} },
  }),
  handle: (request) => serve(request, sources),
});

async function serve({ method, path, query }: ApiRequest, { agent, client }: Sources): Promise<ApiResponse> {
  const { namespace, name, subresource } = parsePath(path)?.resource ?? {};
  if (subresource !== undefined || (name !== undefined && namespace === undefined)) return pageNotFound;
  if (method !== "GET" || /^(true|1)$/.test(query.get("watch") ?? ""))
    throw statusError("MethodNotAllowed", `${plural}.${group} supports only get and list`);
  const [labelSelector, fieldSelector] = ["labelSelector", "fieldSelector"].map((key) => query.get(key) ?? undefined);
  const pods =
    name === undefined
      ? (await client.list(PODS, { namespace, labelSelector, fieldSelector })).items
      : [await client.get(PODS, namespace ?? "", name)];
  const usage = await agent.usage();
  const byUid = Map.groupBy(usage.containers, ({ podUid }) => podUid);
  const items = pods.flatMap((pod): JsonObject[] => {
    const containers = byUid.get(pod.metadata.uid ?? "");
    return containers ? [podMetrics(pod, containers, usage)] : [];
  });
  if (name === undefined)
    return { type: "json", status: 200, value: { kind: `${kind}List`, apiVersion, metadata: {}, items } };
  if (!items[0]) throw notFound(group, "podmetrics", `${namespace}/${name}`);
  return { type: "json", status: 200, value: { kind, apiVersion, ...items[0] } };
}

function podMetrics({ metadata }: Pod, containers: readonly ContainerUsage[], usage: NodeUsage): JsonObject {
  const { name = "", namespace = "", labels = {} } = metadata;
  const timestamp = timeText(usage.sampledAt);
  return {
    metadata: { name, namespace, labels, creationTimestamp: timestamp },
    timestamp,
    window: `${usage.windowMs / 1000}s`,
    containers: containers.map(({ container, cpuCores, memoryBytes }) => ({
      name: container,
      usage: { cpu: `${Math.round(cpuCores * 1e9)}n`, memory: `${Math.ceil(memoryBytes / 1024)}Ki` },
    })),
  };
}

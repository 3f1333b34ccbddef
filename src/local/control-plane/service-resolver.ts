/** Takes the place of cluster DNS and kube-proxy for FleetAutoscalers that name a Service. */
import { isPodHealthy } from "#api/core/disruption-budget.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS, SERVICES } from "#api/core/resources.ts";
import type { IntOrString } from "#api/meta/int-or-string.ts";
import type { Reader } from "#kube/client.ts";
import type { ResolveService } from "#plugins/policy-server.ts";

export function localServiceResolver(client: Pick<Reader, "get" | "list">): ResolveService {
  return async (namespace, name, port) => {
    const { selector = {}, ports = [] } = (await client.get(SERVICES, namespace, name)).spec ?? {};
    const entry = ports.find((each) => each.port === port && isTcp(each));
    if (!entry) throw new Error(`Service ${namespace}/${name} has no TCP port ${port}`);
    const labelSelector = Object.entries(selector)
      .map(([key, value]) => `${key}=${value}`)
      .join(",");
    const pods = labelSelector ? (await client.list(PODS, { namespace, labelSelector })).items : [];
    const target = entry.targetPort || port;
    for (const pod of pods.filter(isPodHealthy)) {
      const listening = portOf(pod, target);
      if (listening) return `${pod.status?.podIP}:${listening}`;
    }
    throw new Error(
      `Service ${namespace}/${name} selects no ready Pod with port ${target}. Deployments do not run on the local cluster: run the webhook as a Pod, or name a url`,
    );
  };
}

const isTcp = ({ protocol = "TCP" }: { readonly protocol?: string }): boolean => protocol === "TCP";

/** A process listens on the host port if its container port has one. */
function portOf({ spec }: Pod, target: IntOrString): number | undefined {
  const ports = [...spec.containers, ...(spec.initContainers ?? [])].flatMap((each) => each.ports ?? []).filter(isTcp);
  const number = typeof target === "number" ? target : ports.find(({ name }) => name === target)?.containerPort;
  return ports.find(({ containerPort, hostPort }) => containerPort === number && hostPort)?.hostPort ?? number;
}

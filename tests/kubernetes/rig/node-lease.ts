import { LEASES } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { NODE_LEASE_NAMESPACE } from "#local-kube/gc/node-lifecycle.ts";

/** The heartbeat of a simulated node. The first one creates the Lease, with `labels`. */
export async function renewLease(
  client: Client,
  name: string,
  now: number,
  labels: Readonly<Record<string, string>> = {},
): Promise<void> {
  const renewTime = new Date(now).toISOString().replace("Z", "000Z");
  const spec = { holderIdentity: name, leaseDurationSeconds: 40, renewTime };
  if (await unlessNotFound(client.patch(LEASES, NODE_LEASE_NAMESPACE, name, { type: "merge", patch: { spec } })))
    return;
  const metadata = { name, namespace: NODE_LEASE_NAMESPACE, labels };
  await client.create(LEASES, { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec });
}

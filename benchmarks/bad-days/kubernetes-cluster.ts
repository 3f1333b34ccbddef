/** A Kubernetes cluster with Agones or Stadion. Disposing of it removes everything that the days created. */
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { builtIn, LEASES, NODES, PODS, SERVICE_ACCOUNTS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { type KubeObject, objectKey, type ResourceType } from "#api/meta/object.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import type { ClusterAccess } from "#kube/config/cluster-access.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { objectPath } from "#tests/kubernetes/agreement/api-server.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { ALLOCATIONS_PATH } from "#tests/kubernetes/rig/installation.ts";
import { renewLease } from "#tests/kubernetes/rig/node-lease.ts";
import { matchmakerAccount } from "#tests/kubernetes/rig/objects.ts";
import { msPerOperation } from "../allocation/allocator-load.ts";
import { BenchmarkSkipped } from "../figure.ts";
import { DAY_LABEL, NAMESPACE } from "./objects.ts";
import type { Cluster } from "./play.ts";

const ACCOUNT = "bad-days-matchmaker";
const SHARED_LABELS = { [DAY_LABEL]: "all" };
const RBAC = "rbac.authorization.k8s.io";
const DELETE_WORKERS = 8;
/** Owners come first, so that nothing is replaced. */
const CREATED_KINDS: readonly ResourceType<KubeObject>[] = [
  FLEETAUTOSCALERS,
  FLEETS,
  GAMESERVERSETS,
  GAMESERVERS,
  PODS,
  NODES,
  LEASES,
  builtIn(RBAC, "RoleBinding", "rolebindings", true),
  builtIn(RBAC, "Role", "roles", true),
  SERVICE_ACCOUNTS,
];

export interface KubernetesCluster extends Cluster, AsyncDisposable {
  /** The messages of allocations that failed with an error. They count as refused. */
  readonly errors: readonly string[];
}

/** Throws before its first write if the cluster has other game servers. */
export async function openCluster(kubeconfig: string): Promise<KubernetesCluster> {
  await using opening = new AsyncDisposableStack();
  const connect = (access: ClusterAccess): Client =>
    createClient(opening.adopt(httpsTransport(access, { connections: 64 }), (each) => each.close()));
  const access = await kubeconfigAccess(kubeconfig, { clock });
  const client = connect(access);
  await requireUnused(client, access.server);
  // A run that was killed leaves its objects behind.
  await removeObjects(client);
  opening.defer(() => removeObjects(client));

  const token = await createMatchmaker(client);
  // A client certificate would take precedence over the token.
  const { client: _, certificates, ...address } = access;
  const authority = (await certificates?.())?.authority ?? address.authority;
  const matchmaker = connect({ ...address, authority, token: async () => token });
  const errors: string[] = [];
  const cleanup = opening.move();
  return {
    client,
    clock,
    errors,
    allocate: (allocation) =>
      matchmaker.raw("POST", ALLOCATIONS_PATH, allocation).then(
        (response) => {
          const { state, gameServerName } = (response as JsonObject).status as Record<string, string>;
          return state === "Allocated" ? gameServerName : undefined;
        },
        (error: Error) => void errors.push(error.message),
      ),
    heartbeat: (node) => renewLease(client, node, clock.now(), SHARED_LABELS),
    [Symbol.asyncDispose]: () => cleanup.disposeAsync(),
  };
}

async function requireUnused(client: Client, server: string): Promise<void> {
  const others = await unlessNotFound(client.list(GAMESERVERS, { labelSelector: `!${DAY_LABEL}` }));
  if (!others)
    throw new BenchmarkSkipped(`--kubeconfig must name a cluster with Agones or Stadion, but ${server} has neither`);
  const [first] = others.items;
  if (first)
    throw new BenchmarkSkipped(
      `--kubeconfig must name a throwaway cluster without game servers, but ${server} has ${others.items.length}, such as ${objectKey(first)}`,
    );
}

/** Returns the token of a new service account that may only allocate. */
async function createMatchmaker(client: Client): Promise<string> {
  for (const object of matchmakerAccount(ACCOUNT, SHARED_LABELS)) await client.raw("POST", objectPath(object), object);
  const response = await client.raw("POST", `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/${ACCOUNT}/token`, {
    apiVersion: "authentication.k8s.io/v1",
    kind: "TokenRequest",
    spec: { expirationSeconds: 3600 },
  });
  return (response as { status: { token: string } }).status.token;
}

/** Deletes the benchmark's objects until none is left. Pods get no grace period, because their kubelets have stopped. */
function removeObjects(client: Client): Promise<void> {
  return retry(async () => {
    const left: string[] = [];
    for (const type of CREATED_KINDS) {
      const { items } = await client.list(type, { labelSelector: DAY_LABEL });
      await msPerOperation(items.length, DELETE_WORKERS, (index) => {
        const { namespace = "", name = "" } = items[index]?.metadata ?? {};
        return unlessNotFound(client.delete(type, namespace, name, { gracePeriodSeconds: 0 }));
      });
      if (items.length > 0) left.push(type.kind);
    }
    if (left.length > 0) throw new Error(`could not remove every ${left.join(", ")} with the label ${DAY_LABEL}`);
  });
}

/** What the endurance soak does to its cluster. None of it may end a match. */
import { setTimeout as sleep } from "node:timers/promises";
import { SIDECAR_NAME } from "#api/agones/constants.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { type PodCluster, SYSTEM } from "#tests/kubernetes/pod-cluster/cluster.ts";
import { retry } from "#tests/kubernetes/pod-cluster/commands.ts";
import { workersOf } from "#tests/kubernetes/pod-cluster/worker.ts";
import { log } from "./output.ts";

export interface Target {
  readonly cluster: PodCluster;
  /** The command line of `stadion` for the cluster. */
  readonly stadion: readonly string[];
  /** Throws if there is nothing to choose from. */
  pick<T>(values: readonly T[]): T;
}

export interface Fault {
  readonly name: string;
  /** It can restart one of Stadion's components, which would hide a leak. */
  readonly restarts?: boolean;
  inject(target: Target): Promise<unknown>;
}

const ETCD_FREEZE_MS = 20_000;

const killComponent = (prefix: string): Fault => ({
  name: `kill ${prefix}`,
  restarts: true,
  inject: ({ cluster, pick }) =>
    retry(async () => {
      const { items } = await cluster.client.list(PODS, { namespace: SYSTEM });
      cluster.killContainer(pick(items.filter(({ metadata }) => metadata.name?.startsWith(prefix))));
    }),
});

export const FAULTS: readonly Fault[] = [
  {
    name: "kill the API server",
    restarts: true,
    inject: async ({ cluster }) => cluster.sandbox.signalDaemon("kube-apiserver", "KILL"),
  },
  {
    name: "freeze etcd",
    restarts: true,
    inject: async ({ cluster: { sandbox } }) => {
      sandbox.signalDaemon("etcd", "STOP");
      await sleep(ETCD_FREEZE_MS);
      sandbox.signalDaemon("etcd", "CONT");
    },
  },
  ...["agones-controller", "agones-extensions", "agones-allocator", "stadion-node-sdk-server"].map(killComponent),
  {
    name: "kill a sidecar",
    // A Pod without a running sidecar throws, so another is picked.
    inject: ({ cluster, pick }) =>
      retry(async () => {
        const { items } = await cluster.client.list(PODS, { namespace: "default" });
        cluster.killContainer(pick(items), SIDECAR_NAME);
      }),
  },
  {
    name: "drain a node",
    inject: async ({ cluster, pick }) => {
      const { nodeName } = pick(workersOf(cluster.sandbox));
      await cluster
        .kubectl("drain", nodeName, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=5m")
        .finally(() => retry(() => cluster.kubectl("uncordon", nodeName)));
    },
  },
  {
    name: "ship a release",
    inject: ({ cluster, stadion, pick }) =>
      retry(async () => {
        const { name = "" } = pick((await cluster.client.list(FLEETS)).items).metadata;
        await cluster.run([...stadion, "rollout", "restart", name]).catch((error: Error) => {
          log(`Retrying a release: ${error.message.trim()}`);
          throw error;
        });
      }),
  },
];

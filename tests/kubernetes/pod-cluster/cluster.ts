/** Operations on a running test cluster. The process must be in the cluster's network; see `Sandbox.inNetwork`. */
import { join } from "node:path";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS, SECRETS } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { retry, run } from "./commands.ts";
import { fleet } from "./games.ts";
import { Sandbox } from "./sandbox.ts";
import { removeWorkers } from "./start.ts";
import { workersOf } from "./worker.ts";

export const RELEASE = "stadion";
export const SYSTEM = "agones-system";
export const TEST_VALUES: string = join(import.meta.dirname, "values.yaml");
export const INSTALL_COMMAND = [
  "helm",
  "upgrade",
  RELEASE,
  CHART,
  "--install",
  "--create-namespace",
  `--namespace=${SYSTEM}`,
  `--values=${TEST_VALUES}`,
];

export class PodCluster {
  readonly sandbox: Sandbox;
  readonly client: Client;
  readonly #helm: string;

  private constructor(sandbox: Sandbox, client: Client, helm: string) {
    this.sandbox = sandbox;
    this.client = client;
    this.#helm = helm;
  }

  static async connect(helm: "helm" | "helm3" = "helm"): Promise<PodCluster> {
    const name = process.env.STADION_CLUSTER;
    if (!name) throw new Error("No test cluster: use `npm run test:kubernetes` or `npm run cluster -- exec`");
    return PodCluster.of(new Sandbox(name), helm);
  }

  /** This process needs a route to the sandbox's node. */
  static async of(sandbox: Sandbox, helm: "helm" | "helm3" = "helm"): Promise<PodCluster> {
    const access = await kubeconfigAccess(sandbox.path("kubeconfig"), { clock });
    return new PodCluster(sandbox, createClient(httpsTransport(access, { connections: 8 })), helm);
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.run(["kubectl", ...args]);
  }

  helm(...args: readonly string[]): Promise<string> {
    return this.run([this.#helm, `--namespace=${SYSTEM}`, ...args]);
  }

  run(command: readonly string[], input?: string): Promise<string> {
    return run(this.sandbox.inNetwork(command), input);
  }

  async apply(...items: readonly object[]): Promise<void> {
    await this.run(["kubectl", "apply", "--filename=-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  }

  /** Installs or upgrades the chart with the test values and the given `--set` expressions. */
  async install(...settings: readonly string[]): Promise<void> {
    await this.helm(...INSTALL_COMMAND.slice(1), ...settings.map((setting) => `--set=${setting}`));
    await this.untilServing();
  }

  /** Waits until every Deployment is rolled out and the API server reaches the webhooks and the allocation API. */
  async untilServing(): Promise<void> {
    await this.kubectl("rollout", "status", "deployment", `--namespace=${SYSTEM}`, "--timeout=240s").catch(
      async (error: Error) => {
        throw new Error(`${error.message}\n${await this.kubectl("describe", "pods", `--namespace=${SYSTEM}`)}`);
      },
    );
    await retry(async () => {
      await this.client.raw("POST", "/apis/agones.dev/v1/namespaces/default/fleets?dryRun=All", fleet("probe", 0));
      await this.client.raw("GET", "/apis/allocation.agones.dev/v1");
    });
  }

  /** Removes any workers, installation and game servers, whatever state a test left them in. */
  async reset(): Promise<void> {
    await removeWorkers(this.sandbox);
    const remove = (...args: readonly string[]): Promise<string> =>
      this.kubectl("delete", "--ignore-not-found", ...args);
    await remove(
      "apiservices,validatingadmissionpolicies,validatingadmissionpolicybindings,validatingwebhookconfigurations,mutatingwebhookconfigurations,clusterroles,clusterrolebindings,priorityclasses,flowschemas,prioritylevelconfigurations,roles,rolebindings,serviceaccounts,services,configmaps",
      "--all-namespaces",
      "--selector=app=agones",
      "--wait=false",
    );
    await remove(
      "deployments,replicasets,daemonsets,jobs,secrets,poddisruptionbudgets,networkpolicies",
      "--all-namespaces",
      "--all",
      "--wait=false",
    );
    await remove("pods", "--all-namespaces", "--all", "--grace-period=1");
    await remove("leases,configmaps", `--namespace=${SYSTEM}`, "--all", "--wait=false");
    if (await this.kubectl("get", "crd/gameservers.agones.dev", "--ignore-not-found")) {
      for (const { metadata } of (await this.client.list(GAMESERVERS)).items) {
        await unlessNotFound(
          this.client.patch(GAMESERVERS, metadata.namespace ?? "", metadata.name ?? "", {
            type: "merge",
            patch: { metadata: { finalizers: null } },
          }),
        );
      }
    }
    await remove("crds", "--all");
  }

  /** The Pods of a component such as "controller", without those that are terminating. */
  async podsOf(component: string): Promise<readonly Pod[]> {
    const { items } = await this.client.list(PODS, { namespace: SYSTEM });
    return items.filter(
      ({ metadata }) => metadata.name?.startsWith(`agones-${component}-`) && !metadata.deletionTimestamp,
    );
  }

  /** The log of a component's first Pod. */
  async logsOf(component: string): Promise<string> {
    const [pod] = await this.podsOf(component);
    return this.kubectl("logs", `--namespace=${SYSTEM}`, pod?.metadata.name ?? "");
  }

  serviceAddress(name: string): Promise<string> {
    return this.kubectl("get", "service", name, `--namespace=${SYSTEM}`, "--output=jsonpath={.spec.clusterIP}");
  }

  /** The decoded data of a Secret. */
  async secret(name: string, namespace = SYSTEM): Promise<Readonly<Record<string, string>>> {
    const { data = {} } = await this.client.get(SECRETS, namespace, name);
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
  }

  /** Signals a container, by default the first. After SIGKILL, kubelet restarts it according to the Pod's policy. */
  killContainer({ spec, status }: Pod, name = spec.containers[0]?.name, signal = "KILL"): void {
    const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
    const id = statuses.find((container) => container.name === name)?.containerID ?? "";
    const machine = workersOf(this.sandbox).find(({ nodeName }) => nodeName === spec.nodeName) ?? this.sandbox;
    machine.ctr("tasks", "kill", `--signal=${signal}`, id.replace("containerd://", ""));
  }
}

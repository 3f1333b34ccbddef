/**
 * A checkout's chart, with default values, on a real kube-apiserver and etcd. Its Deployments run as local processes, from the checkout's
 * bundles, with the chart's replica counts, environment, service accounts and certificates.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import type { PodSpec } from "#api/core/pod.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import type { IMAGES } from "../../../tools/images/images.ts";
import { installEtcd, installTools, tool } from "../../../tools/kubernetes-tools.ts";
import { ApiServer, objectPath } from "../agreement/api-server.ts";
import { KNOWN_CLUSTER } from "../chart/render.ts";
import { retry, run } from "../pod-cluster/commands.ts";
import { Child, waitFor } from "./child.ts";
import { type ControlPlane, startControlPlane } from "./control-plane.ts";
import { matchmakerAccount } from "./objects.ts";
import { accountKubeconfig } from "./permissions.ts";
import { RigService } from "./service.ts";

export type Component = "controller" | "extensions" | "allocator";

export interface Replica {
  readonly component: Component;
  readonly process: Child;
  /** A port from the replica's log, such as `grpcPort`. Undefined until it listens, and on a standby controller. */
  port(name: string): number | undefined;
}

interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly replicas: number; readonly template: { readonly spec: PodSpec } };
}

const SYSTEM = "agones-system";
const START_TIMEOUT_MS = 300_000;
export const ALLOCATIONS_PATH = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";

const FLAGS: Readonly<Record<Component, readonly string[]>> = {
  controller: [],
  extensions: ["--webhook-port=0", "--cert-file=webhook/server.crt", "--key-file=webhook/server.key"],
  allocator: [
    "--grpc-port=0",
    "--health-http-port=0",
    "--cert-file=tls/tls.crt",
    "--key-file=tls/tls.key",
    "--client-ca-dir=client-ca",
  ],
};

/** The Node.js arguments and environment of a component's image, for running it from a checkout's bundles. */
export async function imageCommand(
  checkout: string,
  component: Component,
): Promise<{ readonly args: readonly string[]; readonly env: Readonly<Record<string, string>> }> {
  const images = (await import(join(checkout, "tools", "images", "images.ts"))).IMAGES as typeof IMAGES;
  const { entrypoint = [], env = [] } = images[component] ?? {};
  return {
    args: entrypoint.slice(1).map((arg) => arg.replace(/^\/app/, join(checkout, "dist"))),
    env: Object.fromEntries(env.map((entry) => entry.split(/=(.*)/, 2))),
  };
}

export class Installation implements AsyncDisposable {
  readonly replicas: Replica[] = [];
  /** Set by `open`. The client is an administrator's, without a rate limit. */
  client!: Client;
  controlPlane!: ControlPlane;
  #server!: ApiServer;
  #manifests: readonly Manifest[] = [];
  readonly #kubernetesPrograms: Child[] = [];
  readonly #checkout: string;
  readonly #folder: string;
  readonly #cleanup = new AsyncDisposableStack();

  private constructor(checkout: string, folder: string) {
    this.#checkout = checkout;
    this.#folder = folder;
  }

  /**
   * Starts Kubernetes and installs the CRDs, RBAC rules and priority levels. No Stadion program runs yet, so there is no admission.
   * `settings` are `--set` expressions for the chart, and `apiServerFlags` go to `startControlPlane`.
   */
  static async open(
    checkout: string,
    folder: string,
    settings: readonly string[] = [],
    apiServerFlags?: readonly string[],
    helmFlags: readonly string[] = [KNOWN_CLUSTER],
  ): Promise<Installation> {
    const installation = new Installation(checkout, folder);
    try {
      await installation.#open(settings, helmFlags, apiServerFlags);
      return installation;
    } catch (error) {
      await installation[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #open(
    settings: readonly string[],
    helmFlags: readonly string[],
    apiServerFlags?: readonly string[],
  ): Promise<void> {
    installTools();
    installEtcd();
    const chart = join(this.#checkout, "deploy", "helm", "stadion");
    const values = ["stadion.certificates.provider=helm", ...settings];
    const flags = [`--namespace=${SYSTEM}`, "--no-hooks", ...helmFlags, ...values.map((value) => `--set=${value}`)];
    const yaml = await run([tool("helm"), "template", "stadion", chart, ...flags]);
    // The warnings are a document of comments.
    this.#manifests = parseAllDocuments(yaml).flatMap((document) => document.toJS() ?? []);
    this.controlPlane = this.#cleanup.adopt(await startControlPlane(this.#folder, apiServerFlags), async (each) => {
      // A graceful shutdown would wait for open watches.
      await each.apiServer.kill();
      await each.stop();
    });
    const { kubeconfig, apiServer, etcd } = this.controlPlane;
    const onExit = (): void => {
      for (const child of [
        ...this.replicas.map(({ process }) => process),
        ...this.#kubernetesPrograms,
        apiServer,
        etcd,
      ])
        void child.kill();
      rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 });
    };
    process.once("exit", onExit);
    this.#cleanup.defer(() => void process.off("exit", onExit));
    this.#server = this.#cleanup.adopt(new ApiServer("Kubernetes", kubeconfig), (each) => each.close());
    const transport = httpsTransport(await kubeconfigAccess(kubeconfig, { clock }), { connections: 64 });
    this.client = createClient(this.#cleanup.adopt(transport, (each) => each.close()));
    await this.create({ apiVersion: "v1", kind: "Namespace", metadata: { name: SYSTEM } });
    for (const manifest of this.#manifests)
      if (
        /^(CustomResourceDefinition|ServiceAccount|FlowSchema|PriorityLevelConfiguration)$|Role|Budget/.test(
          manifest.kind,
        )
      )
        await this.create(manifest);
    await retry(() => this.client.raw("GET", "/apis/agones.dev/v1/gameservers"));
    const folders = { webhook: "stadion-agones-cert", tls: "allocator-tls", "client-ca": "allocator-client-ca" };
    for (const [folder, secret] of Object.entries(folders)) {
      mkdirSync(join(this.#folder, folder));
      for (const [file, text] of Object.entries(this.secret(secret)))
        writeFileSync(join(this.#folder, folder, file), text);
    }
  }

  /** The decoded data of one of the chart's Secrets. */
  secret(name: string): Readonly<Record<string, string>> {
    const entries = Object.entries(this.#manifest("Secret", name).data ?? {});
    return Object.fromEntries(entries.map(([key, value]) => [key, Buffer.from(value, "base64").toString()]));
  }

  /** Starts the extensions behind their Service, and registers the webhooks and the allocation API. */
  async startExtensions({ isProbed = true } = {}): Promise<void> {
    const service = this.#cleanup.use(await RigService.open());
    for (const { port } of await this.start("extensions"))
      service.add({ port: port("webhookPort") ?? 0, httpPort: port("httpPort") ?? 0 }, isProbed);
    const metadata = { name: "agones-controller-service", namespace: SYSTEM };
    const spec = { type: "ExternalName", externalName: "localhost" };
    await this.create({ apiVersion: "v1", kind: "Service", metadata, spec });
    const withPort = (key: string, value: object) => (key === "service" ? { ...value, port: service.port } : value);
    for (const manifest of this.#manifests)
      if (/^APIService$|WebhookConfiguration$/.test(manifest.kind))
        await this.create(JSON.parse(JSON.stringify(manifest, withPort)));
    await retry(() =>
      this.client.raw("POST", ALLOCATIONS_PATH, { spec: { selectors: [{ matchLabels: { no: "ne" } }] } }),
    );
  }

  /** Starts a Deployment's replicas, and waits until all serve or, for the controller, until one leads. A single controller takes no lease. */
  async start(component: Component, count?: number): Promise<readonly Replica[]> {
    const { replicas = 1, template } = this.#manifest("Deployment", `agones-${component}`).spec ?? {};
    const { serviceAccountName = "", containers } = template?.spec ?? { containers: [] };
    const image = await imageCommand(this.#checkout, component);
    const args = [
      ...image.args,
      `--kubeconfig=${await accountKubeconfig(this.#server, SYSTEM, serviceAccountName, this.#folder)}`,
      "--listen-address=127.0.0.1",
      "--http-port=0",
      ...FLAGS[component],
    ];
    const started = Array.from({ length: count ?? replicas }, (): Replica => {
      const name = `${component}-${this.replicas.length}`;
      const env = {
        ...image.env,
        ...Object.fromEntries((containers[0]?.env ?? []).map(({ name, value }) => [name, value])),
        POD_NAME: name,
        POD_NAMESPACE: SYSTEM,
        CLOUD_PRODUCT: "generic",
        ...(component === "controller" && count === 1 && { LEADER_ELECTION: "false" }),
      };
      const child = this.#cleanup.adopt(new Child(name, process.execPath, args, this.#folder, env), (each) =>
        each.kill(),
      );
      const ports = new Map<string, number | undefined>();
      const port = (key: string): number | undefined => {
        // The first log line lists the configured ports, which are 0 here.
        const found = ports.get(key) ?? new RegExp(`^(?!.*ctlConf).*"${key}":(\\d+)`, "m").exec(child.output)?.[1];
        return ports.set(key, Number(found) || undefined).get(key);
      };
      const replica = { component, process: child, port };
      this.replicas.push(replica);
      return replica;
    });
    const serving = () => started[component === "controller" ? "some" : "every"](({ port }) => port("httpPort"));
    await waitFor(() => serving() || undefined, {
      children: started.map(({ process }) => process),
      within: START_TIMEOUT_MS,
    });
    return started;
  }

  /** Starts another part of Kubernetes' control plane, as an administrator. */
  startKubernetes(name: "kube-scheduler" | "kube-controller-manager", ...flags: readonly string[]): Child {
    const common = [`--kubeconfig=${this.controlPlane.kubeconfig}`, "--leader-elect=false", "--secure-port=0"];
    const child = new Child(name, tool(name), [...common, ...flags], this.#folder);
    this.#kubernetesPrograms.push(child);
    return this.#cleanup.adopt(child, (each) => each.kill());
  }

  /** The kubeconfig of an existing service account. */
  accountKubeconfig(namespace: string, name: string): Promise<string> {
    return accountKubeconfig(this.#server, namespace, name, this.#folder);
  }

  /** Creates a service account that may allocate, and returns its kubeconfig. Unlike an administrator, it is subject to API fairness. */
  async matchmakerKubeconfig(name = "matchmaker"): Promise<string> {
    for (const object of matchmakerAccount(name)) await this.create(object);
    return this.accountKubeconfig("default", name);
  }

  /** The last log lines of each replica, to explain a failure. */
  describeReplicas(): string {
    const describe = ({ process: { name, hasEnded, output } }: Replica): string =>
      [`${name} ${hasEnded ? "has exited" : "is running"}:`, ...output.trimEnd().split("\n").slice(-3)]
        .map((line) => line.slice(0, 400))
        .join("\n  ");
    return this.replicas.map(describe).join("\n");
  }

  #manifest(kind: string, name: string): Manifest {
    const found = this.#manifests.find((each) => each.kind === kind && each.metadata.name === name);
    if (!found) throw new Error(`the chart has no ${kind} ${name}`);
    return found;
  }

  async create(manifest: object): Promise<void> {
    const object = manifest as JsonObject;
    const path = objectPath(object).replace(/namespaces\/default\/(?=clusterrole)/, "");
    await this.client.raw("POST", path, object);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}

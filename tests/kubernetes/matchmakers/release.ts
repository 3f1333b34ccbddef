/**
 * A Helm release on a real API server without nodes. The certificate Job runs in this process, with its rendered arguments
 * and its service account, and so does the allocator's listener, on copies of the Secrets.
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, onTestFinished } from "vitest";
import { ensureCertificates } from "#hooks/certificates.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { loadClientAuthorities } from "#net/tls/client-authorities.ts";
import { loadCertificate } from "#net/tls/tls-reload.ts";
import type { ServerTls } from "#net/tls/tls-server.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { readConfig } from "#runtime/config.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { allocatedAs, openTestService, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { HOOKS } from "../../../src/bin/wiring/settings-hooks.ts";
import { CHART } from "../../../tools/chart/files.ts";
import { tool } from "../../../tools/kubernetes-tools.ts";
import { ApiServer } from "../agreement/api-server.ts";
import { run } from "../pod-cluster/commands.ts";
import { startControlPlane } from "../rig/control-plane.ts";
import { accountKubeconfig } from "../rig/permissions.ts";
import { type Credentials, SERVER_NAME } from "./clients.ts";

const SYSTEM = "agones-system";
export const NAMESPACES = ["red", "blue"];
/** Nothing serves the allocation API here, and nothing needs the CRDs. */
const SETTINGS = [
  "agones.registerApiService=false",
  "agones.crds.install=false",
  "stadion.certificates.allocatorHosts={127.0.0.1,localhost}",
  `gameservers.namespaces={${NAMESPACES}}`,
];

export async function serve(tls: ServerTls): Promise<number> {
  return (await openTestService(async (request) => allocatedAs(request, SERVER_NAME), { tls })).port;
}

export class Release {
  readonly #folder: string;
  readonly #server: ApiServer;
  readonly #helm: string;
  readonly #finishedJobs = new Set<string>();
  #mounted: ServerTls | undefined;

  private constructor(folder: string, server: ApiServer, helm: string) {
    this.#folder = folder;
    this.#server = server;
    this.#helm = helm;
  }

  /** Starts an API server for this test file. Resolves with a function that gives a test its release. */
  static async startCluster(apiServerFlags?: readonly string[]): Promise<(helm?: string) => Release> {
    const folder = mkdtempSync(join(tmpdir(), "stadion-certificates-"));
    const controlPlane = await startControlPlane(folder, apiServerFlags);
    const server = new ApiServer("Kubernetes", controlPlane.kubeconfig);
    afterAll(async () => {
      server.close();
      await controlPlane.stop();
      rmSync(folder, { recursive: true });
    });
    for (const name of NAMESPACES) await server.call("POST", "/api/v1/namespaces", { metadata: { name } });
    return (helm = "helm") => {
      const release = new Release(mkdtempSync(join(folder, "release-")), server, helm);
      onTestFinished(async () => {
        await release.helm("uninstall", "games", "--ignore-not-found");
        await release.kubectl("delete", "secrets,poddisruptionbudgets", "--all", "--all-namespaces");
      });
      return release;
    };
  }

  helm(...args: readonly string[]): Promise<string> {
    return run([tool(this.#helm), `--kubeconfig=${this.#server.kubeconfig}`, `--namespace=${SYSTEM}`, ...args]);
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.kubectlWithInput(args);
  }

  kubectlWithInput(args: readonly string[], input?: string): Promise<string> {
    const flags = [`--kubeconfig=${this.#server.kubeconfig}`, `--cache-dir=${join(this.#folder, "cache")}`];
    if (!args.includes("--filename") && !args.includes("--all-namespaces")) flags.push(`--namespace=${SYSTEM}`);
    return run([tool("kubectl"), ...flags, ...args], input);
  }

  /** Installs or upgrades, without running the Job. */
  async install(settings: readonly string[], chart = CHART): Promise<void> {
    const flags = [...SETTINGS, ...settings].map((setting) => `--set=${setting}`);
    await this.helm("upgrade", "games", chart, "--install", "--create-namespace", ...flags);
  }

  /** Installs or upgrades, and waits until the change has taken effect. */
  async upgrade(...settings: readonly string[]): Promise<void> {
    await this.install(settings);
    await this.settle();
  }

  /** What `helm template` renders. */
  template(...settings: readonly string[]): Promise<string> {
    return this.helm(
      "template",
      "games",
      CHART,
      "--skip-tests",
      ...[...SETTINGS, ...settings].map((each) => `--set=${each}`),
    );
  }

  /** The administrator's kubeconfig, or that of a service account given as `namespace/name`. */
  async kubeconfig(account?: string): Promise<string> {
    const [namespace = "", name = ""] = account?.split("/") ?? [];
    return account ? accountKubeconfig(this.#server, namespace, name, this.#folder) : this.#server.kubeconfig;
  }

  /** Runs each new Job once, and updates the allocator's files. */
  async settle(): Promise<void> {
    for (const { metadata, spec } of JSON.parse(await this.kubectl("get", "jobs", "--output=json")).items) {
      if (this.#finishedJobs.has(metadata.uid)) continue;
      this.#finishedJobs.add(metadata.uid);
      const { serviceAccountName, containers } = spec.template.spec;
      const kubeconfig = await accountKubeconfig(this.#server, SYSTEM, serviceAccountName, this.#folder);
      const transport = httpsTransport(await kubeconfigAccess(kubeconfig, { clock }), { connections: 1 });
      const config = readConfig(HOOKS.options, { argv: containers[0].args, env: {} });
      await ensureCertificates({ client: createClient(transport), clock, log, namespace: SYSTEM }, config);
      transport.close();
    }
    if (this.#mounted) await this.mount();
  }

  /** Starts the allocator's listener, and resolves with its port. */
  async serve(): Promise<number> {
    await this.mount();
    const files = { certFile: join(this.#folder, "tls/tls.crt"), keyFile: join(this.#folder, "tls/tls.key") };
    const certificate = await loadCertificate(files, { clock, log });
    const clientAuthorities = await loadClientAuthorities(join(this.#folder, "client-ca"), { clock, log });
    runDuringTest(certificate, clientAuthorities);
    this.#mounted = { certificate, clientAuthorities };
    return serve(this.#mounted);
  }

  /** Copies the Secrets as kubelet does, and waits until the listener has read them. */
  async mount(): Promise<void> {
    const [tls, trusted] = [await this.secret("allocator-tls"), await this.secret("allocator-client-ca")];
    for (const [name, data] of Object.entries({ tls, "client-ca": trusted })) {
      const folder = join(this.#folder, name);
      mkdirSync(folder, { recursive: true });
      for (const file of readdirSync(folder)) rmSync(join(folder, file));
      for (const [file, text] of Object.entries(data)) writeFileSync(join(folder, file), text);
    }
    const mounted = this.#mounted;
    if (!mounted) return;
    const { current } = await loadClientAuthorities(join(this.#folder, "client-ca"), { clock, log });
    await eventually(() => {
      const isTrustCurrent = mounted.clientAuthorities?.current.certificates.join() === current.certificates.join();
      if (!isTrustCurrent || mounted.certificate.current.key !== tls["tls.key"]) throw new Error("not reloaded");
    });
  }

  /** The decoded data of a Secret. Empty if it does not exist. */
  async secret(name: string, namespace = SYSTEM): Promise<Record<string, string>> {
    const { body } = await this.#server.call("GET", `/api/v1/namespaces/${namespace}/secrets/${name}`);
    const { data = {} } = body as { data?: Record<string, string> };
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
  }

  /** Sets one key of a Secret. */
  async store(name: string, namespace: string, key: string, text: string): Promise<void> {
    const path = `/api/v1/namespaces/${namespace}/secrets/${name}`;
    const { body } = await this.#server.call("GET", path);
    await this.#server.call("PUT", path, { ...(body as object), stringData: { [key]: text } });
  }

  /** What a matchmaker in this namespace would copy now. */
  async credentials(namespace: string): Promise<Credentials> {
    const { "tls.crt": certificate = "", "tls.key": key = "" } = await this.secret(
      "allocator-client.default",
      namespace,
    );
    const ca = (await this.secret("allocator-tls-ca"))["tls-ca.crt"] ?? (await this.secret("allocator-tls"))["ca.crt"];
    return { ca: ca ?? "", certificate, key };
  }
}
